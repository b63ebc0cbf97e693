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

/** The timeout for each step of a dial, and the pause between two rounds. Both double with each round. */
const STEP_TIMEOUT_MS_MIN = 500;
const PAUSE_MS_MIN = 50;
/** The limit for both. So a client finds a proxy within 5 s of its return. */
const BACKOFF_MS_MAX = 2_000;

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
  #rounds = 0;
  /** When the next round begins. It is Infinity during a round, and while there is no search. */
  #roundAt = Infinity;
  /** The health of the session's peer at the previous event. */
  #lastHealth: Health = Health.serves;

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

  /** When `tick` or `advance` is due, or Infinity. */
  get dueAt(): number {
    if (this.#attempt === null) return this.#roundAt;
    return this.#found === null ? this.#attempt.stopwatch.nextStepAt : Infinity;
  }

  /** Why the session must leave its node, or null. A proxy may have rejected the client, or named another cluster. */
  get objection(): string | null {
    if (this.#node === null || !this.#dialer.isAtLastResort) return null;
    return this.#addresses.checkNode(this.#node.address, this.#node.welcome);
  }

  /** Runs after each event of the session. It begins, continues or ends the search. */
  advance(needsConnection: boolean, now: number): void {
    const health = this.#peerHealth();
    const hasWorsened = health < this.#lastHealth;
    this.#lastHealth = health;

    const hasReason = this.#node !== null || health !== Health.serves;
    if (!hasReason || !needsConnection || !this.#addresses.hasLastResort) {
      this.stop();
      return;
    }

    // A frozen proxy must not delay the change from a dead node to the next.
    const isAtEndpoints = this.#round?.group !== 'nodes' && this.#found === null;
    if (hasWorsened && this.#node !== null && isAtEndpoints) this.stop();
    if (this.#round === null && (this.#roundAt === Infinity || now >= this.#roundAt))
      this.#beginRound(health, now);
  }

  tick(now: number): void {
    if (this.#attempt === null || this.#found !== null) return;
    const { stopwatch } = this.#attempt;
    stopwatch.step(now);
    if (stopwatch.hasReached(this.#backoffMs(STEP_TIMEOUT_MS_MIN))) this.#fail(NO_ANSWER, now);
  }

  /** Handles an event of the spare link. */
  handle(event: LinkEvent, now: number): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    attempt.stopwatch = new Stopwatch(now);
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
    this.#lastHealth = Health.serves;
    this.#roundAt = now + this.#jitter.vary(PAUSE_MS_MIN);
  }

  onEndpointConnected(): void {
    this.#node = null;
  }

  stop(): void {
    if (this.#attempt !== null) this.#spare.hangUp();
    this.#round = this.#attempt = this.#found = null;
    this.#rounds = 0;
    this.#roundAt = Infinity;
  }

  #peerHealth(): Health {
    if (this.#dialer.phase === 'up') return this.#failover.health;
    return this.#node !== null || this.#dialer.isFailing ? Health.gone : Health.serves;
  }

  #beginRound(health: Health, now: number): void {
    const needsNode = health !== Health.serves;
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
    this.#attempt = { address, stopwatch: new Stopwatch(now), welcome: null };
    this.#spare.dial(address);
  }

  #endRound(now: number): void {
    this.#round = null;
    this.#roundAt = now + this.#jitter.vary(this.#backoffMs(PAUSE_MS_MIN));
    this.#rounds += 1;
  }

  #backoffMs(firstMs: number): number {
    return Math.min(BACKOFF_MS_MAX, firstMs * 2 ** this.#rounds);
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
      this.#hangUp();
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
    this.#spare.hangUp();
    this.#attempt = this.#found = null;
  }
}
