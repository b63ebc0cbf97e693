/**
 * Judges the link of `ClientSession` for `PeerSearch`, and says how long the calls in flight delay a change.
 *
 * | the link is | if                                                          |
 * | ----------- | ----------------------------------------------------------- |
 * | `gone`      | a ping is overdue, or the peer is stopping                  |
 * | `cutOff`    | the peer says that it has no leader                         |
 * | `slow`      | pongs arrive, but no replies                                |
 *
 * Usually any peer can deduplicate a retried write. But a proxy in front of etcd has local sessions:
 * 1. The client sends a write to proxy A.
 * 2. etcd begins an election, and A answers another call with `no-leader`.
 * 3. If the client moved to proxy B now, B would not know its session. The write's outcome would stay unknown.
 *
 * So while such a write is in flight, the client is *bound* to its peer, and gives it a grace.
 */
import { emptyRequest, Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import type { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import type { LostWrites } from './lost-writes.js';
import type { Connection, LinkState } from './peer-search.js';
import type { PendingCall } from './pending-call.js';
import { Pings } from './pings.js';
import { Health, healthOf, shouldFailOver } from './retry-policy.js';
import { PING_ID } from './session-types.js';
import type { UnsettledCalls } from './settlements.js';

/** While pings run, events are closer together than this. A longer gap means that the event loop was blocked. */
const EVENT_GAP_MS_MAX = 250;
/** This is longer than an election, so that a failover of the leader does not make clients change their proxy. */
const REPLY_TIMEOUT_MS_MIN = 2_500;
const REPLY_TIMEOUT_MS_MAX = 40_000;
/** How long a last resort may be without a leader. Otherwise its clients would dial all nodes in each election. */
const ELECTION_GRACE_MS = 1_500;
/** How much longer the client waits for the only peer that can deduplicate its writes. It covers an election. */
const BOUND_PEER_GRACE_MS = 5_000;
/** How long a change waits for the answers to writes that can't be retried. */
const CHANGE_DELAY_MS_MAX = 500;

export class LinkHealth implements LinkState {
  readonly #outgoing: OutgoingCalls<PendingCall>;
  readonly #lostWrites: LostWrites;
  readonly #pings = new Pings();
  #link: Connection | null = null;
  /** What the peer has last said about itself. A report of `cutOff` counts when `#graceEndsAt` is null. */
  #reported: Health = Health.serves;
  #graceEndsAt: number | null = null;
  /** How long the peer may leave all calls unanswered. It doubles when it is exceeded, because a call may be slow. */
  #replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
  #isSlow = false;
  #isTransferring = false;

  constructor(outgoing: OutgoingCalls<PendingCall>, lostWrites: LostWrites) {
    this.#outgoing = outgoing;
    this.#lostWrites = lostWrites;
  }

  get health(): Health {
    if (this.#pings.isOverdue) return Health.gone;
    if (this.#reported !== Health.serves && this.#graceEndsAt === null) return this.#reported;
    return this.#isSlow ? Health.slow : Health.serves;
  }

  get isTransferring(): boolean {
    return this.#isTransferring && this.#pings.isPending && this.health === Health.serves;
  }

  get mayUseNodes(): boolean {
    return !this.#lostWrites.isFound;
  }

  /** When to send a ping, or when `tick` is due. It is Infinity while no call is open. */
  get dueAt(): number {
    return Math.min(this.#pingAt(), this.#slowAt(), this.#graceEndsAt ?? Infinity);
  }

  isBoundToPeer(): boolean {
    if (this.#link?.welcome.hasLocalSessions !== true) return false;
    return this.#outgoing.open.some((call) => call.mayBeApplied);
  }

  excuseSlowness(now: number): void {
    if (this.#isSlow) this.#outgoing.quietSince = now;
    this.#isSlow = false;
  }

  /**
   * Returns when to change to a better connection. The session sends no calls until then. So each waiting call keeps
   * half of its time for the next peer: it may be the keep-alive of a lease that would expire.
   */
  changeAt({ foundAt }: Connection, calls: UnsettledCalls): number {
    const isAnswering = !this.#pings.isOverdue && !this.#isSlow;
    if (isAnswering && this.isBoundToPeer()) {
      let dueAt = foundAt + BOUND_PEER_GRACE_MS;
      for (const { mayBeApplied, deadline } of calls.values())
        if (!mayBeApplied) dueAt = Math.min(dueAt, (foundAt + deadline) / 2);
      return dueAt;
    }
    const mustWait = this.#outgoing.open.some((call) => call.isUnsafeToRetry);
    return mustWait ? foundAt + CHANGE_DELAY_MS_MAX : foundAt;
  }

  /** Runs before each event of the session. `gapMs` is the time since the previous event. */
  beforeEvent(gapMs: number, now: number): void {
    // While the program blocks its event loop, no reply can be received. That time must not count against the peer.
    this.#outgoing.quietSince += Math.max(0, gapMs - EVENT_GAP_MS_MAX);
    if (this.#outgoing.open.size === 0) this.#pings.restart(now);
    if (this.#outgoing.unanswered === 0) this.#isSlow = false;
  }

  onConnected(link: Connection, now: number): void {
    this.#link = link;
    this.#isSlow = this.#isTransferring = false;
    this.#report(Health.serves, now);
    this.#report(link.health, now);
    this.#pings.onConnected(link.roundTripMs, now);
  }

  /** The link moves bytes, so all timeouts start again. */
  onReceiving(now: number): void {
    this.#pings.onProgress(now);
    this.#outgoing.quietSince = now;
    this.#isSlow = false;
    this.#isTransferring = true;
  }

  /** Records a batch with replies to calls. `hasQuorum` says that one of them proves contact with a majority. */
  onCallReplies(hasQuorum: boolean, now: number): void {
    this.#outgoing.quietSince = now;
    this.#replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
    this.#isSlow = this.#isTransferring = false;
    // A peer that is stopping still answers the calls that it has accepted.
    if (hasQuorum && this.#reported === Health.cutOff) this.#report(Health.serves, now);
    // A proxy without a majority still sends other replies. They must not postpone the next ping.
    if (hasQuorum || this.#pings.isPending) this.#pings.onReply(now);
  }

  /** Learns about the peer from a reply to a call or a ping. */
  onReply(reply: Reply, now: number): void {
    if (reply.id === PING_ID) {
      this.#pings.onReply(now);
      this.#isTransferring = false;
      this.#report(healthOf(reply), now);
    } else if (reply.outcome !== Outcome.ok) {
      // A proxy would use another node, instead of one with a full disk.
      const isUnfit = reply.code === 'disk-full' && this.#link?.isLastResort === true;
      if (isUnfit || shouldFailOver(reply.code)) this.#report(healthOf(reply), now);
    }
  }

  pingIfDue(now: number): void {
    if (this.#pings.isPending || now < this.#pingAt()) return;
    this.#pings.onPingSent(this.#outgoing.unansweredBytes, now);
    this.#outgoing.batch.push(emptyRequest(PING_ID, RequestKind.ping));
  }

  /** Checks the timeouts. Call it only when the sockets have just been read. */
  tick(now: number): void {
    if (this.#pingAt() < Infinity) this.#pings.checkTimeout(now);
    if (now >= (this.#graceEndsAt ?? Infinity)) this.#graceEndsAt = null;
    if (now < this.#slowAt()) return;
    this.#isSlow = true;
    this.#replyTimeoutMs = Math.min(REPLY_TIMEOUT_MS_MAX, 2 * this.#replyTimeoutMs);
  }

  #report(health: Health, now: number): void {
    if (health === this.#reported) return;
    // A proxy says that it is cut off only after such a grace.
    const isElecting = health === Health.cutOff && this.#link?.isLastResort === true;
    this.#graceEndsAt = isElecting ? now + ELECTION_GRACE_MS : null;
    this.#reported = health;
  }

  #pingAt(): number {
    const { open, unanswered } = this.#outgoing;
    return open.size > 0 ? this.#pings.dueAt(unanswered > 0) : Infinity;
  }

  #slowAt(): number {
    const { unanswered, quietSince } = this.#outgoing;
    if (unanswered === 0 || this.#isSlow) return Infinity;
    // This grace applies to each peer with local sessions, even if no write is in flight.
    const graceMs = this.#link?.welcome.hasLocalSessions === true ? BOUND_PEER_GRACE_MS : 0;
    return quietSince + this.#replyTimeoutMs + graceMs;
  }
}
