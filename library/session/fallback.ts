/**
 * Decides when `ClientSession` turns to a node because its proxies fail, and when it returns to a proxy.
 *
 * It searches on a second connection, the *spare* link, and the session keeps its own until the search has found
 * something better. So nodes behind a firewall cost nothing, and a proxy that was only slow loses no client.
 *
 * A *round* tries addresses one after the other: it dials, checks the `Welcome`, and sends a ping.
 *
 * | the session is     | its peer  | a round tries                                              |
 * | ------------------ | --------- | ---------------------------------------------------------- |
 * | with its endpoints | serves    | nothing                                                    |
 * | with its endpoints | fails     | the endpoints, and the nodes only if none of those serves  |
 * | without a proxy    | serves    | the endpoints                                              |
 * | without a proxy    | fails     | the other nodes, and then the endpoints                    |
 *
 * The second row dials the proxy afresh, because a silent connection proves little: the ping may wait behind a large
 * write on a slow network. One address at a time keeps the load low, but each vanished host delays a round.
 *
 * All clients of a proxy search at the same moment, so their handshakes queue at the nodes. A client that gave up too
 * early would waste its handshake and queue another, and none might ever finish. `#stepTimeoutMs` prevents that.
 */
import { reasonOf } from '#core/api/messages.js';
import { emptyRequest, RequestKind, type Reply, type Welcome } from '#core/envelope/frames.js';
import { Stopwatch } from '#core/failure-detector/stopwatch.js';
import type { Addresses } from './addresses.js';
import { NO_ANSWER, type Dialer } from './dialer.js';
import { PING_ID, type Failover } from './failover.js';
import { Jitter } from './jitter.js';
import { Health, healthOf, isRejection } from './retry-policy.js';
import type { LinkEvent, SpareLink } from './session-types.js';

/** The timeout for each step of a dial. */
const STEP_TIMEOUT_MS_MIN = 500;
const STEP_TIMEOUT_MS_MAX = 4_000;
/** The pause between two rounds doubles up to its limit. A client whose node serves always has the longest. */
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_500;
/** How long a node may be without a leader. Otherwise all its clients would dial the other nodes in each election. */
const ELECTION_GRACE_MS = 1_500;

type Group = 'endpoints' | 'nodes';

/** A peer on the spare link that is better than the session's. */
export interface Found {
  readonly address: string;
  readonly welcome: Welcome;
  readonly foundAt: number;
}

interface Attempt {
  readonly address: string;
  stopwatch: Stopwatch;
  /** The events so far. The first may be TCP's handshake, which the host of a frozen process completes too. */
  steps: number;
  /** It is null until the greeting. */
  welcome: Welcome | null;
}

interface Round {
  group: Group;
  /** The addresses of `group` that are left, and the group that follows. */
  addresses: string[];
  nextGroup: Group | null;
  /** The best health of an endpoint in this round. A node must be better. */
  best: Health;
}

export class Fallback {
  readonly #spare: SpareLink;
  readonly #addresses: Addresses;
  readonly #dialer: Dialer;
  readonly #failover: Failover;
  readonly #jitter: Jitter;
  /** The node that the session uses, or has just lost. It is null from the next connection to an endpoint on. */
  #node: Found | null = null;
  #round: Round | null = null;
  #attempt: Attempt | null = null;
  #found: Found | null = null;
  /** The rounds of this search, and the dials of nodes that have timed out. */
  #rounds = 0;
  #slowNodes = 0;
  /** When the next round begins. It is Infinity during a round, and while there is no search. */
  #roundAt = Infinity;
  /** Whether the session's peer fails, so that the rounds include the nodes. */
  #needsNode = false;
  /** When the grace of a node without a leader ends, or Infinity. */
  #graceEndsAt = Infinity;

  constructor(
    spare: SpareLink,
    addresses: Addresses,
    dialer: Dialer,
    failover: Failover,
    seed: number,
  ) {
    this.#jitter = new Jitter(seed);
    this.#spare = spare;
    this.#addresses = addresses;
    this.#dialer = dialer;
    this.#failover = failover;
  }

  get found(): Found | null {
    return this.#found;
  }

  /**
   * Whether a node is in the middle of its handshake. The session does not dial meanwhile: in a busy program, the
   * refused dials of many clients would take the time that these handshakes need.
   */
  get isGreetingNode(): boolean {
    return this.#round?.group === 'nodes' && (this.#attempt?.steps ?? 0) > 0;
  }

  /** When `tick` or `advance` is due, or Infinity. */
  get dueAt(): number {
    if (this.#found !== null) return Infinity;
    const graceEndsAt = this.#needsNode ? Infinity : this.#graceEndsAt;
    return Math.min(graceEndsAt, this.#attempt?.stopwatch.nextStepAt ?? this.#roundAt);
  }

  /** Why the session must leave its node, or null. A proxy may have rejected the client, or named another cluster. */
  get objection(): string | null {
    if (this.#node === null || !this.#dialer.isAtLastResort) return null;
    return this.#addresses.checkNode(this.#node.address, this.#node.welcome);
  }

  /** Runs after each event of the session. It begins, continues or ends the search. */
  advance(needsConnection: boolean, now: number): void {
    const neededNode = this.#needsNode;
    this.#needsNode = this.#hasPeerFailed(now);

    const hasReason = this.#node !== null || this.#needsNode;
    if (!hasReason || !needsConnection || !this.#addresses.hasLastResort) {
      this.stop();
      return;
    }

    // A frozen proxy must not delay the change from a dead node to the next.
    if (this.#needsNode && !neededNode && this.#found === null) this.stop();
    if (this.#round === null && (this.#roundAt === Infinity || now >= this.#roundAt))
      this.#beginRound(now);
    if (this.#round?.group === 'nodes' && !this.#needsNode) {
      // The session's node has recovered, so only the endpoints are left to try.
      this.#round.addresses = [];
      this.#fail(null, now);
    }
  }

  tick(now: number): void {
    if (this.#attempt === null || this.#found !== null) return;
    const { stopwatch, steps } = this.#attempt;
    stopwatch.step(now);
    if (!stopwatch.hasReached(this.#stepTimeoutMs(steps))) return;
    if (this.#round?.group === 'nodes') this.#slowNodes += 1;
    this.#fail(NO_ANSWER, now);
  }

  /** Handles an event of the spare link. */
  handle(event: LinkEvent, now: number): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    attempt.stopwatch = new Stopwatch(now);
    attempt.steps += 1;
    const isEndpoint = this.#addresses.endpoints.includes(attempt.address);

    if (event.type === 'connected' || event.type === 'updated') {
      this.#onWelcome(attempt, event.welcome, now);
    } else if (event.type === 'lost') {
      if (event.rejected && isEndpoint) this.#addresses.onRejected();
      this.#fail(event.reason, now);
    } else if (event.type === 'replies' && attempt.welcome !== null) {
      const pong = event.replies.find(({ id }) => id === PING_ID);
      if (pong === undefined) return;
      const found = { address: attempt.address, welcome: attempt.welcome, foundAt: now };
      if (isEndpoint) this.#judgeEndpoint(found, pong, now);
      else this.#judgeNode(found, pong, now);
    }
  }

  /** Gives the spare link to the session, which must have hung up its own. */
  promote(found: Found, now: number): void {
    this.#spare.promote();
    this.#attempt = null;
    this.stop();
    this.#addresses.forgetFailure(found.address);
    this.#node = found;
    this.#needsNode = false;
    this.#graceEndsAt = Infinity;
    this.#roundAt = now + this.#jitter.vary(PAUSE_MS_MAX);
  }

  onEndpointConnected(): void {
    this.#node = null;
  }

  stop(): void {
    this.#hangUp();
    this.#round = null;
    this.#rounds = this.#slowNodes = 0;
    this.#roundAt = Infinity;
  }

  #peerHealth(): Health {
    if (this.#dialer.phase === 'up') return this.#failover.health;
    return this.#node !== null || this.#dialer.isFailing ? Health.gone : Health.serves;
  }

  #hasPeerFailed(now: number): boolean {
    const health = this.#peerHealth();
    // A proxy says that it is cut off only after such a grace.
    const isElecting = health === Health.cutOff && this.#node !== null;
    this.#graceEndsAt = isElecting
      ? Math.min(this.#graceEndsAt, now + ELECTION_GRACE_MS)
      : Infinity;
    return isElecting ? now >= this.#graceEndsAt : health !== Health.serves;
  }

  /** The client is patient if nothing waits for the search, or if the other process has shown that it runs. */
  #stepTimeoutMs(steps: number): number {
    if (!this.#needsNode || steps > 1) return STEP_TIMEOUT_MS_MAX;
    const doublings = this.#round?.group === 'nodes' ? this.#slowNodes : this.#rounds;
    return Math.min(STEP_TIMEOUT_MS_MAX, STEP_TIMEOUT_MS_MIN * 2 ** doublings);
  }

  #beginRound(now: number): void {
    const needsNode = this.#needsNode;
    const group = this.#node !== null && needsNode ? 'nodes' : 'endpoints';
    const otherGroup = group === 'nodes' ? 'endpoints' : 'nodes';
    const nextGroup = needsNode ? otherGroup : null;
    this.#round = { group, addresses: this.#list(group), nextGroup, best: Health.gone };
    this.#roundAt = Infinity;
    this.#dialNext(this.#round, now);
  }

  /** The nodes begin after the last one used, or else at random, so that the clients spread over them. */
  #list(group: Group): string[] {
    if (group === 'endpoints') return [...this.#addresses.endpoints];
    const { nodes } = this.#addresses;
    const last = this.#node?.address;
    const start = last === undefined ? this.#jitter.below(nodes.length) : nodes.indexOf(last) + 1;
    const rotated = [...nodes.slice(start), ...nodes.slice(0, start)];
    return this.#dialer.isAtLastResort ? rotated.filter((each) => each !== last) : rotated;
  }

  #dialNext(round: Round, now: number): void {
    if (round.addresses.length === 0 && round.nextGroup !== null) {
      round.group = round.nextGroup;
      round.addresses = this.#list(round.group);
      round.nextGroup = null;
    }

    const address = round.addresses.shift();
    if (address === undefined || !this.#addresses.hasLastResort) {
      this.#endRound(now);
      return;
    }
    this.#attempt = { address, stopwatch: new Stopwatch(now), steps: 0, welcome: null };
    this.#spare.dial(address);
  }

  #endRound(now: number): void {
    this.#hangUp();
    this.#round = null;
    const pauseMs = this.#needsNode ? PAUSE_MS_MIN * 2 ** this.#rounds : Infinity;
    this.#roundAt = now + this.#jitter.vary(Math.min(PAUSE_MS_MAX, pauseMs));
    this.#rounds += 1;
  }

  #onWelcome(attempt: Attempt, welcome: Welcome, now: number): void {
    const addresses = this.#addresses;
    const { address } = attempt;
    const isEndpoint = (): boolean => addresses.endpoints.includes(address);
    const problem = isEndpoint() ? null : addresses.checkNode(address, welcome);
    if (problem === null) addresses.learn(address, welcome);

    // An endpoint that has turned out to be a node must wait until all other endpoints have failed.
    const isEarly = this.#round?.group === 'endpoints' && !isEndpoint();
    if (problem !== null || isEarly) {
      this.#fail(problem, now);
      return;
    }
    attempt.welcome = welcome;
    this.#found = null;
    this.#spare.send([emptyRequest(PING_ID, RequestKind.ping)]);
  }

  #judgeEndpoint(found: Found, pong: Reply, now: number): void {
    if (isRejection(pong)) this.#addresses.onRejected();
    const health = healthOf(pong);

    // A proxy that has just started holds all requests for up to 2 s, until it has chosen its cluster.
    if (health === Health.serves && found.welcome.origin === 0) {
      this.#failAsEndpoint(Health.cutOff, 'it has not found its cluster yet', now);
    } else if (health !== Health.serves) {
      this.#failAsEndpoint(health, reasonOf(pong.message), now);
    } else if (this.#node !== null || this.#dialer.phase !== 'up') {
      this.#found = found;
    } else {
      this.#failover.onEndpointServes();
      this.#addresses.forgetFailures();
      this.#endRound(now);
    }
  }

  #failAsEndpoint(health: Health, reason: string, now: number): void {
    if (this.#round !== null && health > this.#round.best) this.#round.best = health;
    this.#fail(reason, now);
  }

  /** A node without a leader is better than no connection, but no better than a proxy without one. */
  #judgeNode(found: Found, pong: Reply, now: number): void {
    const toBeat = Math.max(this.#round?.best ?? Health.gone, this.#peerHealth());
    if (healthOf(pong) > toBeat) this.#found = found;
    else this.#fail(pong.message === '' ? null : reasonOf(pong.message), now);
  }

  /** Goes on to the next address. `reason` is null if this one was only not needed. */
  #fail(reason: string | null, now: number): void {
    if (this.#attempt === null || this.#round === null) return;
    if (reason !== null) this.#addresses.recordFailure(this.#attempt.address, reason);
    this.#hangUp();
    this.#dialNext(this.#round, now);
  }

  #hangUp(): void {
    if (this.#attempt !== null) this.#spare.hangUp();
    this.#attempt = this.#found = null;
  }
}
