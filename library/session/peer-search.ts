/**
 * Finds the peer of a client: the proxy or node that gets its calls. The *endpoints* are the addresses that the program
 * has listed, usually proxies. The *nodes* behind them are the last resort (`addresses.ts`).
 *
 * The search judges connections, not addresses, because an address can outlive a process or a path: a load balancer has
 * a second proxy, a name moves, or a NAT forgets a connection. So it also dials the address that it already uses.
 *
 * 1. The client keeps its *link* until a new connection is better (`#isBetter`), however bad the link is. A new
 *    connection shows its `Health` by answering a ping. From worst to best, a connection is `gone` (silent, stopping or
 *    rejecting), `cutOff` (no leader), `slow` (it answers only pings), or it `serves`. A client without a link takes an
 *    endpoint untested, unless it was rejected.
 * 2. It dials the endpoints unless its link leads to one of them, and serves.
 * 3. It dials the nodes only while neither its link nor a new connection to any endpoint serves (`#needsNode`). It
 *    never does after a rejection, or if the nodes have lost writes.
 * 4. It sends nothing to a node, not even a ping, unless the node belongs to the proxy's cluster (`#objectionTo`).
 *
 * Endpoints and nodes have separate `Rounds`, so nodes behind a firewall never delay the return to a proxy.
 * The owner calls `change` when it is ready. A session first waits briefly for writes that it could not retry.
 */
import { reasonOf } from '#core/api/messages.js';
import { emptyRequest, RequestKind, type Reply, type Welcome } from '#core/envelope/frames.js';
import type { Addresses } from './addresses.js';
import { Jitter } from './jitter.js';
import { backoffMs, Health, healthOf, isRejection, type Backoff } from './retry-policy.js';
import {
  growingPatienceMs,
  patienceWithEndpointMs,
  PATIENT_MS,
  rotate,
  Rounds,
  type Attempt,
  type Pace,
} from './rounds.js';
import { PING_ID, type LinkEvent, type LinkPorts } from './session-types.js';
import { Verdicts } from './verdicts.js';

/** The longest pause between two rounds. A client whose node serves always waits this long. */
const PAUSE_MS_MAX = 1_500;
/** A peer that has writes in flight, but answers none, is dialled first at most this often in a row. */
const REDIALS_MAX = 5;

/** A connection whose peer has greeted. */
export interface Connection {
  readonly id: number;
  readonly address: string;
  readonly welcome: Welcome;
  /** Whether it leads to a node instead of an endpoint. */
  readonly isLastResort: boolean;
  /** The health and the round trip that the handshake has shown, and when that has ended. */
  readonly health: Health;
  readonly roundTripMs: number;
  readonly foundAt: number;
}

/** What the owner knows about the link. */
export interface LinkState {
  /** A link that moves bytes is never `gone`, even if a ping waits behind them. */
  readonly health: Health;
  /** Whether a large message is under way on a slow line. A change would send it again. */
  readonly isTransferring: boolean;
  /** It is false after a node has lost writes that the client has seen. */
  readonly mayUseNodes: boolean;
  /** Whether writes are in flight that only this peer can deduplicate. */
  isBoundToPeer(): boolean;
  /** The link is `slow`, but no other peer serves. So its calls simply take long. */
  excuseSlowness(now: number): void;
}

export class PeerSearch {
  readonly #backoff: Backoff;
  readonly #addresses: Addresses;
  readonly #ports: LinkPorts;
  readonly #state: LinkState;
  readonly #jitter: Jitter;
  readonly #verdicts = new Verdicts();
  readonly #endpointRounds: Rounds;
  readonly #nodeRounds: Rounds;

  /** It is false until `start`, and after `stop`. */
  #isWanted = false;
  #link: Connection | null = null;
  /** A connection that is better than the link. No round continues while there is one. */
  #found: Connection | null = null;
  /** The link, or else the last one. A round begins at the preferred address, or else after this one. */
  #last: Connection | null = null;
  #preferred: string | null = null;
  /** The changes of the link since a call has succeeded. Each delays the next search, so that no client spins. */
  #changes = 0;
  /** A rejection outlasts its proxy. Otherwise a revoked client would only have to wait for a restart. */
  #isRejected = false;

  constructor(
    config: Backoff & { readonly seed: number },
    addresses: Addresses,
    ports: LinkPorts,
    state: LinkState,
  ) {
    this.#backoff = config;
    this.#addresses = addresses;
    this.#ports = ports;
    this.#state = state;
    this.#jitter = new Jitter(config.seed);
    const shared = { ports, seed: config.seed, ids: { last: 0 } };
    this.#endpointRounds = new Rounds(shared, this.#endpointPace());
    this.#nodeRounds = new Rounds(shared, this.#nodePace());
  }

  get link(): Connection | null {
    return this.#link;
  }

  get found(): Connection | null {
    return this.#found;
  }

  get hasEverConnected(): boolean {
    return this.#last !== null;
  }

  /** The ids of all connections that are open or being dialled. */
  get openLinks(): number[] {
    const attempts = [...this.#endpointRounds.attempts, ...this.#nodeRounds.attempts];
    return [...(this.#link === null ? [] : [this.#link]), ...attempts].map(({ id }) => id);
  }

  /** The reason if each endpoint has rejected the last dial, and otherwise null. */
  get rejection(): string | null {
    return this.#verdicts.rejectionBy(this.#addresses.endpoints);
  }

  /** Why the owner must `drop` the link, or null. A proxy may have rejected the client, or named another cluster. */
  get objection(): string | null {
    const link = this.#link;
    return link?.isLastResort === true ? this.#objectionTo(link.address, link.welcome) : null;
  }

  /** When `tick` and `advance` are due, or Infinity. */
  get dueAt(): number {
    if (this.#found !== null || !this.#needsEndpoint()) return Infinity;
    const nodesAt = this.#needsNode() ? this.#nodeRounds.dueAt : Infinity;
    return Math.min(this.#endpointRounds.dueAt, nodesAt);
  }

  /** Says why the endpoints have failed, and with `withNodes` why the nodes have. It is empty if none has. */
  describeFailures(withNodes = true): string {
    const { endpoints, nodes } = this.#addresses;
    const isObvious = endpoints.length + nodes.length === 1;
    return this.#verdicts.describe(withNodes ? [...endpoints, ...nodes] : endpoints, isObvious);
  }

  start(): void {
    if (!this.#isWanted) this.#verdicts.forgetHealth();
    this.#isWanted = true;
  }

  /** Ends the search, but keeps the link. */
  stop(): void {
    this.#isWanted = false;
    this.#endRounds();
  }

  /** Runs after each event. It begins, continues or ends the rounds. */
  advance(now: number): void {
    if (!this.#needsEndpoint()) {
      if (this.#isWanted) this.#endSearch();
      return;
    }
    if (this.#found !== null && !this.#isBetter(this.#found)) this.#hangUp(this.#found.id, now);
    if (this.#found !== null) return;

    this.#endpointRounds.keepOnly(this.#addresses.endpoints, now);
    this.#nodeRounds.keepOnly(this.#addresses.nodes, now);
    this.#endpointRounds.advance(now);
    if (this.#needsNode()) this.#nodeRounds.advance(now);
    else this.#nodeRounds.stop();
  }

  /** Gives up waiting for silent addresses. Call it only when the sockets have just been read. */
  tick(now: number): void {
    for (const rounds of [this.#endpointRounds, this.#nodeRounds]) {
      const silent = rounds.tick(now);
      if (silent !== null) this.#verdicts.recordSilence(silent);
    }
  }

  /** Handles an event of any connection but the link. */
  handle(id: number, event: LinkEvent, now: number): void {
    const attempt = this.#endpointRounds.step(id, now) ?? this.#nodeRounds.step(id, now);
    if (attempt === undefined) return;

    if (event.type === 'connected' || event.type === 'updated') {
      this.#onWelcome(attempt, event.welcome, now);
    } else if (event.type === 'lost') {
      this.#recordLoss(attempt.address, event.reason, event.rejected);
      this.#hangUp(id, now);
    } else if (event.type === 'replies') {
      const pong = event.replies.find((reply) => reply.id === PING_ID);
      if (pong !== undefined) this.#onPong(attempt, pong, now);
    }
  }

  /** Hangs up the link, and makes `found` the new one. */
  change(found: Connection): void {
    if (this.#link !== null) this.#ports.hangUp(this.#link.id);
    if (this.#last !== null) this.#changes += 1;
    this.#link = this.#last = found;
    this.#found = null;
    this.#preferred = null;
    this.#endpointRounds.release(found.id, found.foundAt);
    this.#nodeRounds.release(found.id, found.foundAt);
    this.#verdicts.forgetProblem(found.address);
    this.learn(found.welcome);
    if (found.isLastResort) this.#nodeRounds.stop();
    else this.#endSearch();
  }

  /** Learns the nodes from a greeting on the link. */
  learn(welcome: Welcome): void {
    if (this.#link?.isLastResort === false) this.#addresses.learn(this.#link.address, welcome);
    else this.#addresses.learnFromNode(welcome);
  }

  /** Hangs up the link, which may have ended already. The owner must still have its calls in flight. */
  drop(reason: string, rejected = false): void {
    const link = this.#link;
    if (link === null) return;
    this.#ports.hangUp(link.id);
    this.#preferred = this.#boundAddress();
    this.#link = null;
    this.#recordLoss(link.address, reason, rejected);
    // A broken connection does not show that its endpoint is gone.
    if (!link.isLastResort && !rejected) this.#verdicts.forgetHealth();
  }

  /** Keeps the client away from the nodes until an endpoint accepts it again. */
  onRejected(): void {
    this.#isRejected = true;
  }

  onCallSucceeded(): void {
    this.#changes = 0;
    if (this.#link?.isLastResort === false) this.#isRejected = false;
  }

  #health(): Health {
    return this.#link === null ? Health.gone : this.#state.health;
  }

  #needsEndpoint(): boolean {
    return this.#isWanted && (this.#health() < Health.serves || this.#link?.isLastResort === true);
  }

  #needsNode(): boolean {
    const mayUseNodes = !this.#isRejected && this.#state.mayUseNodes;
    return mayUseNodes && this.#addresses.nodes.length > 0 && this.#bar() < Health.serves;
  }

  /** The health that a node must exceed. An endpoint counts as serving until a new connection to it has failed. */
  #bar(): number {
    return Math.max(this.#health(), this.#verdicts.bestOf(this.#addresses.endpoints));
  }

  #isBetter({ address, welcome, health, isLastResort }: Connection): boolean {
    if (isLastResort) return health > this.#bar() && this.#objectionTo(address, welcome) === null;
    const link = this.#link;
    if (link === null) return true;
    if (link.isLastResort) return health === Health.serves && !this.#state.isTransferring;
    // A peer that answers pings has a working path. On a new connection, it would only start the slow calls again.
    const isSamePeer = address === link.address && isSameProcess(welcome, link.welcome);
    return health > this.#health() && !(isSamePeer && this.#health() === Health.slow);
  }

  #objectionTo(node: string, welcome: Welcome): string | null {
    if (this.#isRejected) return 'it is not used, because a proxy has rejected this client';
    return this.#addresses.checkNode(node, welcome);
  }

  #onWelcome(attempt: Attempt, welcome: Welcome, now: number): void {
    const { id, address } = attempt;
    const wasEndpoint = this.#isEndpoint(address);
    const objection = wasEndpoint ? null : this.#objectionTo(address, welcome);
    if (objection === null) this.#addresses.learn(address, welcome);
    else this.#verdicts.record(address, Health.gone, objection);

    attempt.welcome = welcome;
    if (this.#found?.id === id) this.#found = null;
    // An endpoint that has turned out to be a node must wait until the other endpoints have failed.
    if (objection !== null || wasEndpoint !== this.#isEndpoint(address)) this.#hangUp(id, now);
    // A greeting does not end a rejection, because a proxy between two clusters greets too.
    else if (wasEndpoint && this.#link === null && !this.#isRejected)
      this.#judge(attempt, Health.serves, null, now);
    else this.#ports.send(id, [emptyRequest(PING_ID, RequestKind.ping)]);
  }

  #onPong(attempt: Attempt, pong: Reply, now: number): void {
    const isEndpoint = this.#isEndpoint(attempt.address);
    const health = healthOf(pong);
    if (isEndpoint && isRejection(pong)) this.onRejected();

    if (health !== Health.serves) this.#judge(attempt, health, reasonOf(pong.message), now);
    // A proxy that has just started holds all requests for up to 2 s, until it has chosen its cluster.
    else if (isEndpoint && attempt.welcome?.origin === 0)
      this.#judge(attempt, Health.cutOff, 'it has not found its cluster yet', now);
    else this.#judge(attempt, health, null, now);
  }

  #judge(attempt: Attempt, health: Health, problem: string | null, now: number): void {
    const { id, address, welcome, roundTripMs } = attempt;
    if (welcome === null) return;
    const isLastResort = !this.#isEndpoint(address);
    const connection = { id, address, welcome, isLastResort, health, roundTripMs, foundAt: now };
    this.#verdicts.record(address, health, problem);
    if (!isLastResort && health === Health.serves) this.#isRejected = false;

    if (this.#found === null && this.#isBetter(connection)) this.#found = connection;
    else if (this.#found?.id !== id) this.#hangUp(id, now);
    const isLinksAddress = this.#found === null && address === this.#link?.address;
    if (isLinksAddress && health === Health.serves) this.#state.excuseSlowness(now);
  }

  #recordLoss(address: string, reason: string, rejected: boolean): void {
    this.#verdicts.record(address, Health.gone, reason, rejected);
    if (rejected && this.#isEndpoint(address)) this.onRejected();
  }

  #endpointPace(): Pace {
    const endpoints = (): readonly string[] => this.#addresses.endpoints;
    return {
      order: () => {
        const preferred = this.#preferred ?? this.#boundAddress();
        const after = endpoints().indexOf(this.#last?.address ?? '') + 1;
        return rotate(endpoints(), preferred === null ? after : endpoints().indexOf(preferred));
      },
      beginsAt: () => this.#searchAt(),
      pauseMs: (rounds) => {
        // In a busy program, the refused dials of many clients would take the time that these handshakes need.
        if (this.#nodeRounds.isGreeting) return Infinity;
        if (this.#link === null) return backoffMs(this.#backoff, rounds - 1);
        return this.#health() === Health.serves ? PAUSE_MS_MAX : this.#pauseMs(rounds);
      },
      patienceMs: (silentDials) =>
        this.#health() === Health.serves
          ? PATIENT_MS
          : patienceWithEndpointMs(this.#addresses, silentDials, this.hasEverConnected),
    };
  }

  /** The nodes begin after the last one used, or else at random, so that the clients spread over them. */
  #nodePace(): Pace {
    return {
      order: () => {
        const { nodes } = this.#addresses;
        const at = nodes.indexOf(this.#last?.address ?? '');
        return rotate(nodes, at < 0 ? this.#jitter.below(nodes.length) : at + 1);
      },
      beginsAt: () => this.#searchAt(),
      pauseMs: (rounds) => this.#pauseMs(rounds),
      patienceMs: growingPatienceMs,
    };
  }

  /** The link's address if writes are bound to its peer, because only the connection may be at fault. */
  #boundAddress(): string | null {
    const isBound = this.#changes < REDIALS_MAX && this.#state.isBoundToPeer();
    return isBound ? (this.#link?.address ?? null) : null;
  }

  #searchAt(): number {
    if (this.#last === null || this.#changes === 0) return -Infinity;
    return this.#last.foundAt + backoffMs(this.#backoff, this.#changes - 1);
  }

  #pauseMs(rounds: number): number {
    return backoffMs({ ...this.#backoff, retryMsMax: PAUSE_MS_MAX }, rounds - 1);
  }

  #isEndpoint(address: string): boolean {
    return this.#addresses.endpoints.includes(address);
  }

  #hangUp(id: number, now: number): void {
    if (this.#found?.id === id) this.#found = null;
    this.#endpointRounds.hangUp(id, now);
    this.#nodeRounds.hangUp(id, now);
  }

  #endSearch(): void {
    this.#endRounds();
    this.#verdicts.clear();
  }

  #endRounds(): void {
    this.#found = null;
    this.#endpointRounds.stop();
    this.#nodeRounds.stop();
  }
}

/** All proxies on one port have the same default name. */
const isSameProcess = (a: Welcome, b: Welcome): boolean =>
  a.name === b.name && a.incarnation === b.incarnation;
