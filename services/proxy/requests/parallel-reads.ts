/**
 * A parallel read is a linearizable read in one round trip. With ReadIndex, the proxy asks a follower, and the follower
 * then asks the leader. Here the proxy asks both at once:
 *
 *     proxy --- the read ---> follower     the value, its term, its applied index
 *           --- a ping -----> leader       its term, its commit index, its voters
 *
 * Proof that the value is current. Both requests leave after the read has arrived. If both replies have the term T, and
 * the two nodes are a majority of the voters, then no majority had voted in a later term when the read arrived. So no
 * later leader had committed anything. The leader of T gives evidence only after it has committed an entry of T, so its
 * commit index covers all that was committed before the read. The follower had applied that index when it took the
 * value and checked the caller's rights. This is the argument of `isConfirmed` in core/raft/read-index.ts. It uses no
 * clock, and nothing that the proxy remembers about the nodes.
 *
 * The follower lacks the leader's time, so it gives the earliest deadline of the keys that it has read. If that is due
 * by the leader's clock, the answer is dropped too.
 *
 * The description of the cluster, and the first message of a new watch, are confirmed in the same way.
 *
 * In any doubt, the read uses ReadIndex: the follower chooses that itself, or the proxy drops the value and asks again.
 * Times are milliseconds on the router's clock, and affect only the speed.
 */
import { METHODS } from '#core/api/methods.js';
import { NodeRole, type ReadEvidence, type Reply } from '#core/envelope/frames.js';
import { nextRoundTrip } from '#core/failure-detector/index.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import type { TrackedNode } from '../health.js';
import type { RouterConfig } from '../types.js';
import type { WriteRouting } from '../write-routing.js';
import type { LeaderPing, PendingRequest } from './pending-request.js';

/** A follower's reply waits this long for the leader's. Perhaps only the proxy has lost the leader. */
export const HOLD_MS = 50;
/** A far leader gets more time: this many of its usual round trips, counted from the ping. */
const HOLD_ROUND_TRIPS = 2;
/** At most this many reads wait for pings. */
export const WAITING_READS_MAX = 128;
/** The replies that wait for the leader's may take this much memory. With more, the leader counts as late. */
export const HELD_BYTES_MAX = 8 * 1024 * 1024;

/** A transaction is a read only if it is read-only. `Status` and `MemberList` use the description. */
const PARALLEL_METHODS: readonly number[] = [
  METHODS.Range.number,
  METHODS.Txn.number,
  METHODS.DescribeCluster.number,
];

/** Tests can replace these rules (rules.ts). */
export const PARALLEL_READ_RULES = {
  /** This saves wasted attempts: during a write, a follower is usually behind. The simulator also runs without it. */
  isLikelyConfirmed: (node: TrackedNode, leader: TrackedNode): boolean =>
    node.state?.role === NodeRole.follower &&
    leader.state?.voters === 3 &&
    leader.requests.writeCount === 0,
  /** The answer to a ping that has left may be older than a write that ended before the read began. */
  maySharePing: (hasLeft: boolean): boolean => !hasLeft,
  /** Terms and indexes can be compared only within one `origin`: a wiped or restored cluster uses them again. */
  provesCurrent: (follower: ReadEvidence, leader: ReadEvidence): boolean =>
    follower.origin === leader.origin &&
    follower.term === leader.term &&
    isMajority([follower.node, leader.node], leader.voters) &&
    follower.index >= leader.index,
};

function isMajority(nodes: readonly number[], voters: readonly number[]): boolean {
  return 2 * voters.filter((voter) => nodes.includes(voter)).length > voters.length;
}

/** A follower's reply that the client must not get yet. */
export interface HeldReply {
  readonly follower: TrackedNode;
  readonly pending: PendingRequest;
  readonly reply: Reply;
}

export class ParallelReads {
  readonly #config: RouterConfig;
  readonly #rules: typeof PARALLEL_READ_RULES;
  readonly #writes: WriteRouting;
  /** The unanswered pings, oldest first. */
  #pings: LeaderPing[] = [];
  #held: HeldReply[] = [];
  /** The size of the held replies that wait for a ping. */
  #heldBytes = 0;

  constructor(config: RouterConfig, rules: typeof PARALLEL_READ_RULES, writes: WriteRouting) {
    this.#config = config;
    this.#rules = rules;
    this.#writes = writes;
  }

  get heldCount(): number {
    return this.#held.length;
  }

  /** When `takeDecided` is due, unless the leader answers. */
  get deadline(): number {
    return this.#pings.reduce((earliest, { dueAt }) => Math.min(earliest, dueAt), Infinity);
  }

  /**
   * Call it before each attempt of a request. Returns the ping that can confirm the reply of `node`, or null if the
   * attempt is no parallel read. The reads of one event share a ping.
   */
  pingFor(pending: PendingRequest, node: TrackedNode, now: number): LeaderPing | null {
    const { leader } = this.#writes;
    if (leader === null || !this.#isWorthTrying(pending, node, leader)) return null;
    let ping = this.#pings.at(-1);
    if (ping === undefined || !this.#rules.maySharePing(ping.hasLeft)) {
      ping = {
        node: leader.id,
        id: leader.requests.pingForEvidence(),
        sentAt: now,
        expectedMs: leader.pingRoundTripMs,
        hasLeft: false,
        reads: 0,
        dueAt: Infinity,
        answer: 'awaited',
      };
      this.#pings.push(ping);
    }
    ping.reads += 1;
    return ping;
  }

  /** Call it at the end of each event, before its requests leave. */
  endEvent(): void {
    const newest = this.#pings.at(-1);
    if (newest !== undefined) newest.hasLeft = true;
  }

  /** Returns false if the reply is not for one of the pings. */
  receivePong(node: TrackedNode, { id, evidence }: Reply, now: number): boolean {
    const ping = this.#pings.find((each) => each.id === id && each.node === node.id);
    if (ping === undefined) return false;

    // A pause of the leader delays all open pings. Each starts from its own estimate, so the pause counts only once.
    node.pingRoundTripMs = nextRoundTrip(ping.expectedMs, now - ping.sentAt);
    ping.answer = evidence ?? 'none';
    this.#pings = this.#pings.filter((each) => each !== ping);
    return true;
  }

  /** Keeps a follower's reply until `takeDecided` returns it. The read keeps half of its time for a second attempt. */
  hold(held: HeldReply, now: number): void {
    const { ping, deadline } = held.pending;
    held.pending.isHeld = held.reply.more;
    if (ping?.answer === 'awaited') {
      const lateAt = Math.max(now + HOLD_MS, ping.sentAt + HOLD_ROUND_TRIPS * ping.expectedMs);
      this.#heldBytes += held.reply.payload.length;
      const isFull = this.#heldBytes > HELD_BYTES_MAX;
      ping.dueAt = Math.min(ping.dueAt, isFull ? now : lateAt, (now + deadline) / 2);
      // The payload is a view, and would keep its whole message in memory.
      const reply = { ...held.reply, payload: new Uint8Array(held.reply.payload) };
      this.#held.push({ ...held, reply });
    } else this.#held.push(held);
  }

  /**
   * Call it after each event. Returns the replies that no longer wait, except those of a watch that has left its node
   * meanwhile. Ask `isConfirmed` for each of them.
   */
  takeDecided(now: number): readonly HeldReply[] {
    if (this.#pings.length > 0) this.#giveUpPings(now);
    if (this.#held.length === 0) return [];
    const decided = this.#held.filter((held) => !isWaiting(held) && !isOutdated(held));
    this.#held = this.#held.filter(isWaiting);
    this.#heldBytes = sumOf(this.#held, ({ reply }) => reply.payload.length);
    return decided;
  }

  isConfirmed({ pending: { ping }, reply: { evidence } }: HeldReply): boolean {
    if (evidence === undefined || typeof ping?.answer !== 'object') return false;
    const { deadlineMs } = evidence;
    const hasDueKey = deadlineMs !== undefined && deadlineMs <= (ping.answer.timeMs ?? Infinity);
    return !hasDueKey && this.#rules.provesCurrent(evidence, ping.answer);
  }

  /** Watches are left out, because they are still in flight at their node. */
  get heldRequests(): PendingRequest[] {
    return this.#held.filter(({ reply }) => !reply.more).map(({ pending }) => pending);
  }

  checkInvariants(): void {
    check('the held replies fit into their limit', this.#heldBytes <= HELD_BYTES_MAX);
    for (const { node, hasLeft, answer, dueAt, reads } of this.#pings) {
      check('an open ping has left for the leader', hasLeft && node === this.#writes.leader?.id);
      check('an open ping has reads, and no evidence', reads > 0 && typeof answer === 'string');
      check('nothing waits for a late ping', answer === 'awaited' || dueAt === Infinity);
    }
    for (const { ping } of this.heldRequests) {
      const isDue = ping !== null && this.#pings.includes(ping) && ping.dueAt < Infinity;
      check('a held reply waits for an open ping, for a limited time', isDue);
    }
  }

  checkAtRest(): void {
    checkEqual('the leader has answered each ping', this.#pings.length, 0);
  }

  /** A late ping stays in the list, so that no further read waits for this leader until it answers. */
  #giveUpPings(now: number): void {
    const leader = this.#writes.leader?.id;
    for (const ping of this.#pings) {
      if (ping.node === leader && now < ping.dueAt) continue;
      ping.answer = 'none';
      ping.dueAt = Infinity;
    }
    this.#pings = this.#pings.filter(({ node }) => node === leader);
  }

  #isWorthTrying(pending: PendingRequest, node: TrackedNode, leader: TrackedNode): boolean {
    const { type, request, attempts, position } = pending;
    const isNewWatch = type === 'watch' && position === undefined;
    return (
      (isNewWatch || (type === 'read' && PARALLEL_METHODS.includes(request.method))) &&
      attempts === 0 &&
      this.#config.hasParallelReads &&
      this.#rules.isLikelyConfirmed(node, leader) &&
      this.#pings.every(({ answer }) => answer === 'awaited') &&
      this.#pings.reduce((sum, { reads }) => sum + reads, 0) < WAITING_READS_MAX
    );
  }
}

function isOutdated({ pending, reply }: HeldReply): boolean {
  return reply.more && !pending.isHeld;
}

function isWaiting({ pending }: HeldReply): boolean {
  return pending.ping?.answer === 'awaited';
}
