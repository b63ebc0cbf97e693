/**
 * Decides when `ClientSession` leaves its peer. The session then hangs up and retries its calls, and `Dialer` chooses
 * the endpoint. A client without another endpoint keeps its connection. It only records the `health` of its peer, for
 * `fallback.ts`. If it knows no nodes either, it sends no pings.
 *
 * Usually any peer can deduplicate a retried write. But a proxy in front of etcd has local sessions:
 * 1. The client sends a write to proxy A.
 * 2. etcd begins an election, and A answers another call with `no-leader`.
 * 3. If the client moved to proxy B now, B would not know its session. The write's outcome would stay unknown.
 *
 * So while such a write is in flight, the client is *bound* to its peer, and gives it a grace (`BOUND_PEER_GRACE_MS`):
 *
 * | trigger                             | usually            | while bound                                      |
 * | ----------------------------------- | ------------------ | ------------------------------------------------ |
 * | a lost connection, or ping timeout  | dial the next peer | redial it a few times: the link may be the fault |
 * | a pong says "isolated"              | dial the next peer | stay until the isolation has lasted the grace    |
 * | a reply says "no leader" or similar | dial the next peer | send no calls, and await the writes or the grace |
 * | pongs arrive, but no replies        | dial the next peer | the same, after the grace: the link does work    |
 *
 * The last row's grace applies to each peer with local sessions, even if no write is in flight.
 */
import { reasonOf } from '#core/api/messages.js';
import { emptyRequest, Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import type { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import type { Addresses } from './addresses.js';
import type { Dialer } from './dialer.js';
import type { PendingCall } from './pending-call.js';
import type { UnsettledCalls } from './settlements.js';
import { Pings } from './pings.js';
import { Health, healthOf, isRejection, shouldFailOver } from './retry-policy.js';
import type { SessionConfig } from './session-types.js';

/** While pings run, events are closer together than this. A longer gap means that the event loop was blocked. */
const EVENT_GAP_MS_MAX = 250;
/**
 * How much longer the client waits for the only peer that can deduplicate its writes.
 * This covers a slow election of etcd.
 */
const BOUND_PEER_GRACE_MS = 5_000;
/** The id of a ping on the connection. The ids of calls begin at 1. */
export const PING_ID = 0;

/** A failover that a reply has requested. It waits at least for the rest of the reply's batch. */
interface PendingFailover {
  readonly reason: string;
  /** The shortest pause before the next dial. */
  readonly pauseMs: number;
  /** A bound client waits for the answers to its writes until this time. */
  dueAt: number;
}

export class Failover {
  readonly #config: SessionConfig;
  readonly #addresses: Addresses;
  readonly #dialer: Dialer;
  readonly #outgoing: OutgoingCalls<PendingCall>;
  readonly #calls: UnsettledCalls;
  readonly #pings = new Pings();
  /** The time since which the peer has been reporting that it has lost contact with the cluster, or null. */
  #isolatedSince: number | null = null;
  #pending: PendingFailover | null = null;
  /** What the peer has last said about itself. */
  #reportedHealth: Health = Health.serves;

  constructor(
    config: SessionConfig,
    addresses: Addresses,
    dialer: Dialer,
    outgoing: OutgoingCalls<PendingCall>,
    calls: UnsettledCalls,
  ) {
    this.#config = config;
    this.#addresses = addresses;
    this.#dialer = dialer;
    this.#outgoing = outgoing;
    this.#calls = calls;
  }

  /** While a failover is pending, the session sends no more calls. */
  get pending(): Readonly<PendingFailover> | null {
    return this.#pending;
  }

  get health(): Health {
    return this.#pings.isOverdue ? Health.gone : this.#reportedHealth;
  }

  /** Whether writes are in flight that would have an unknown outcome at any other peer. */
  isBoundToPeer(): boolean {
    if (!this.#dialer.peerHasLocalSessions) return false;
    return this.#outgoing.open.values().some((call) => call.mayBeApplied);
  }

  /** Runs before each event of the session. `gapMs` is the time since the previous event. */
  beforeEvent(gapMs: number, now: number): void {
    // While the program blocks its event loop, no reply can be received. That time must not count against the peer.
    this.#outgoing.quietSince += Math.max(0, gapMs - EVENT_GAP_MS_MAX);
    if (this.#outgoing.open.size === 0) this.#pings.restart(now);
  }

  onConnected(now: number): void {
    this.#isolatedSince = null;
    this.#reportedHealth = Health.serves;
    this.#pings.onConnected(this.#dialer.roundTripMs, now);
  }

  onLost(): void {
    this.#pending = null;
  }

  /** An endpoint has served on the spare link. An idle client would not notice that its peer has recovered. */
  onEndpointServes(): void {
    this.#reportedHealth = Health.serves;
  }

  /** Bytes arrive from the peer, so all timeouts start again. */
  onReceiving(now: number): void {
    this.#dialer.advanceHandshake(now);
    this.#pings.onProgress(now);
    this.#outgoing.quietSince = now;
  }

  /** Records a batch with replies to calls. `hasQuorum` says that one of them proves contact with a majority. */
  onCallReplies(hasQuorum: boolean, now: number): void {
    this.#outgoing.quietSince = now;
    this.#dialer.onCallAnswered();

    if (hasQuorum) {
      this.#isolatedSince = null;
      this.#addresses.onServed();
      // A peer that is stopping still answers the calls that it has accepted.
      if (this.#reportedHealth === Health.cutOff) this.#reportedHealth = Health.serves;
    }
    // A proxy without a majority still sends other replies. They must not postpone the next ping.
    if (hasQuorum || this.#pings.isPending) this.#pings.onReply(now);
  }

  /** Learns about the peer from a call or a ping that has failed. */
  onFailure(reply: Reply): void {
    // A proxy would use another node, instead of one with a full disk.
    const isUnfit = reply.code === 'disk-full' && this.#dialer.isAtLastResort;
    if (isRejection(reply)) this.#addresses.onRejected();
    else if (isUnfit || reply.code === 'stopping' || reply.code === 'no-leader')
      this.#reportedHealth = healthOf(reply);
  }

  onPong({ outcome, code, message }: Reply, now: number): void {
    this.#pings.onReply(now);

    // A peer answers a ping with "not done" if it has lost contact with the cluster.
    if (outcome !== Outcome.notDone) {
      this.#isolatedSince = null;
      this.#reportedHealth = Health.serves;
      return;
    }
    // A proxy that is stopping finishes its calls first, and then closes the connection.
    const isFinishing = code === 'stopping' && !this.#dialer.peerIsNode;
    if (isFinishing || !this.#dialer.hasOtherEndpoint) return;

    this.#isolatedSince ??= now;
    const isInGrace = now < this.#isolatedSince + BOUND_PEER_GRACE_MS;
    if (isInGrace && this.isBoundToPeer()) return;
    if (this.#dialer.tryLeaveIsolatedPeer(now))
      this.#pending = { reason: message, pauseMs: 0, dueAt: now };
  }

  /** Requests a failover if another peer may succeed where this one has failed. */
  onRetryableFailure(reply: Reply, now: number): void {
    if (!this.#dialer.hasOtherEndpoint || !shouldFailOver(reply.code)) return;

    const pauseMs = reply.code === 'stopping' ? 0 : this.#config.retryMsMin;
    const earlier = this.#pending;
    this.#pending = {
      // Other calls quote this text, and their outcomes may differ.
      reason: reasonOf(reply.message),
      pauseMs,
      dueAt: earlier?.dueAt ?? now + BOUND_PEER_GRACE_MS,
    };

    if (earlier === null) for (const call of this.#calls.values()) this.limitDelayFor(call, now);
  }

  /**
   * Leaves half of a call's remaining time for the next peer. The call may be the keep-alive of a lease that would
   * expire.
   */
  limitDelayFor(call: PendingCall, now: number): void {
    const failover = this.#pending;
    if (failover === null || call.mayBeApplied) return;
    failover.dueAt = Math.min(failover.dueAt, (now + call.deadline) / 2);
  }

  /** Removes and returns the pending failover, unless it must still wait. */
  takeIfDue(now: number): PendingFailover | null {
    const failover = this.#pending;
    if (failover === null) return null;
    if (now < failover.dueAt && this.isBoundToPeer()) return null;

    this.#pending = null;
    return failover;
  }

  /** Returns when to send or check a ping. It is Infinity if no call is open, or if there is no other peer. */
  pingAt(): number {
    const { open, unanswered } = this.#outgoing;
    const hasOtherPeer = this.#dialer.hasOtherEndpoint || this.#addresses.hasLastResort;
    return hasOtherPeer && open.size > 0 ? this.#pings.dueAt(unanswered > 0) : Infinity;
  }

  pingIfDue(now: number): void {
    if (this.#pings.isPending || now < this.pingAt()) return;
    this.#pings.onPingSent(this.#outgoing.unansweredBytes, now);
    this.#outgoing.batch.push(emptyRequest(PING_ID, RequestKind.ping));
  }

  /** Advances the stopwatch of the dial or the ping, and returns whether the session must hang up. */
  checkTimeout(now: number): boolean {
    if (this.#dialer.phase === 'dialing') return this.#dialer.checkDialTimeout(now);
    const hasTimedOut = this.pingAt() < Infinity && this.#pings.checkTimeout(now);
    return hasTimedOut && this.#dialer.hasOtherEndpoint;
  }

  /** Returns when to fail over from a peer that answers only pings; Infinity without calls or other peers. */
  replyDeadline(): number {
    const { unanswered, quietSince } = this.#outgoing;
    const { phase, replyTimeoutMs, peerHasLocalSessions } = this.#dialer;
    const mayLeave = this.#dialer.hasOtherEndpoint || this.#dialer.isAtLastResort;
    const isWaiting = phase === 'up' && mayLeave && unanswered > 0;
    // This grace applies to each peer with local sessions, even if no write is in flight.
    const graceMs = peerHasLocalSessions ? BOUND_PEER_GRACE_MS : 0;
    return isWaiting ? quietSince + replyTimeoutMs + graceMs : Infinity;
  }
}
