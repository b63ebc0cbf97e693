/**
 * Tracks whether a follower is in contact with its leader, and how far it lags. `NodeHealth` publishes the result, so
 * that proxies send linearizable reads only to followers that can answer them.
 *
 * Heartbeats do not prove that the follower's messages reach the leader. So the follower sends a probe: a ReadIndex
 * request of its own (Raft dissertation, section 6.4). It probes each new leader, and again while clients read or its
 * log grows, so an idle cluster has no extra traffic. The lag is the time from a probe until the returned index is
 * applied. All times are in ms.
 */
import type { NodeId } from '#core/raft/index.js';
import { check, checkEqual } from '#core/invariants/checks.js';

const PROBLEM_TEXTS = {
  'no-leader': () =>
    'it knows no leader: an election is in progress, or too few nodes are reachable.',
  'leader-silent': (leader: number) =>
    `its leader, node ${leader}, does not answer; check that node, and the network between the two.`,
  behind: (leader: number) => `it is behind the leader, node ${leader}, and is catching up.`,
};
type ContactProblem = keyof typeof PROBLEM_TEXTS;

/** The ReadIndex id of a probe. The ids for the reads of clients begin at 1. */
export const PROBE_ID = 0;

const PROBE_RETRY_MS = 20;
/** While clients read, the follower probes at this interval. */
const PROBE_EVERY_MS = 50;
/**
 * Without reads, a probe only measures the lag. Such a probe is due when both this time and this log growth are
 * reached.
 */
const LAG_PROBE_EVERY_MS = 1_000;
const LAG_PROBE_ENTRIES_MIN = 16;
/** A node counts as behind above this lag, until the lag falls to half this value. The gap prevents flapping. */
const LAG_MS_MAX = 2_000;

export class LeaderContact {
  readonly #self: NodeId;
  #leader: NodeId | null = null;
  #term = 0;
  #lastMessageAt = 0;
  #isConfirmed = false;
  /** Whether a probe waits for the leader's reply, or until the returned index is applied. */
  #isProbing = false;
  /** The index that the leader returned for the probe, or null before its reply. */
  #readIndex: number | null = null;
  /** When the last probe was sent, and where the log ended then. */
  #lastProbe = { at: 0, lastIndex: 0 };
  #isLagProbeDue = false;
  #isLagging = false;
  /** The time since which reads have depended on an unfinished probe, or null. */
  #unansweredSince: number | null = null;
  #nextProbeAt = 0;
  #problem: ContactProblem | null = 'no-leader';

  constructor(self: NodeId) {
    this.#self = self;
  }

  get leader(): NodeId | null {
    return this.#leader;
  }

  /** The problem that the last `check` found, or null. It is always null on the leader itself. */
  get problem(): { readonly code: ContactProblem; readonly message: string } | null {
    const code = this.#problem;
    return code === null ? null : { code, message: PROBLEM_TEXTS[code](this.#leader ?? 0) };
  }

  /** Whether the leader is confirmed, and no probe is pending or due. */
  get isSettled(): boolean {
    return this.#isConfirmed && !this.#isProbing && !this.#isLagProbeDue;
  }

  /** Whether this node leads, or has completed a probe of its current leader. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** When to probe a leader that is not confirmed yet, or Infinity if no such probe is scheduled. */
  get deadline(): number {
    const needsProbe = this.#leader !== null && !this.#isProbing && !this.#isConfirmed;
    return needsProbe ? this.#nextProbeAt : Infinity;
  }

  /** Records the current leader and term. Returns true if either has changed. */
  follow(leader: NodeId | null, term: number, now: number): boolean {
    if (leader === this.#leader && term === this.#term) return false;
    this.#leader = leader;
    this.#term = term;
    this.#lastMessageAt = now;
    this.#isConfirmed = leader === this.#self;
    if (leader === this.#self) this.#isLagging = false;
    this.#resetProbe(now);
    return true;
  }

  /** Call it for each Raft message. Returns true if the caller should check the health again. */
  onMessage(from: NodeId, now: number): boolean {
    if (from !== this.#leader) return false;
    this.#lastMessageAt = now;
    if (this.#isLagging) return false;
    return this.#problem !== null && this.#isConfirmed && this.#unansweredSince === null;
  }

  /** Begins a probe if one is due, and then returns true: the caller must send the probe. */
  beginProbe(hasClientReads: boolean, lastIndex: number, now: number): boolean {
    const isFollower = this.#leader !== null && this.#leader !== this.#self;
    const isNeededForReads = hasClientReads || !this.#isConfirmed;
    const isDue = (isNeededForReads || this.#isLagProbeDue) && now >= this.#nextProbeAt;
    if (!isFollower || !isDue) return false;
    if (isNeededForReads) this.#unansweredSince ??= now;
    if (this.#isProbing) return false;
    this.#isProbing = true;
    this.#readIndex = null;
    this.#lastProbe = { at: now, lastIndex };
    return true;
  }

  onProbeReply(index: number): void {
    this.#readIndex = index;
  }

  /** Plans a retry of a probe that will get no reply. */
  onProbeFailed(now: number): void {
    this.#isProbing = false;
    this.#isConfirmed = false;
    this.#nextProbeAt = now + PROBE_RETRY_MS;
  }

  /** Completes the probe if its index is applied. Returns true if the caller should check the health again. */
  completeProbe(appliedIndex: number, now: number): boolean {
    if (!this.#isProbing || this.#readIndex === null || appliedIndex < this.#readIndex)
      return false;
    this.#isConfirmed = true;
    if (now - this.#lastProbe.at <= LAG_MS_MAX / 2) this.#isLagging = false;
    this.#resetProbe(now + PROBE_EVERY_MS);
    return this.#problem !== null;
  }

  /** Updates `problem`. The leader's last message and an unfinished probe must not be older than `silenceCutoff`. */
  check(lastIndex: number, silenceCutoff: number, now: number): void {
    const elapsedMs = now - this.#lastProbe.at;
    const hasGrown = lastIndex >= this.#lastProbe.lastIndex + LAG_PROBE_ENTRIES_MIN;
    if (this.#isProbing && elapsedMs > LAG_MS_MAX) this.#isLagging = true;
    const isDue = this.#isLagging || (hasGrown && elapsedMs >= LAG_PROBE_EVERY_MS);
    this.#isLagProbeDue = isDue && this.#leader !== this.#self;
    this.#problem = this.#findProblem(silenceCutoff);
  }

  #resetProbe(nextProbeAt: number): void {
    this.#isProbing = false;
    this.#readIndex = null;
    this.#unansweredSince = null;
    this.#isLagProbeDue = false;
    this.#nextProbeAt = nextProbeAt;
  }

  #findProblem(silenceCutoff: number): ContactProblem | null {
    if (this.#leader === this.#self) return null;
    if (this.#leader === null) return 'no-leader';
    if (this.#lastMessageAt < silenceCutoff) return 'leader-silent';
    const isLate = !this.#isConfirmed || (this.#unansweredSince ?? Infinity) < silenceCutoff;
    // If the leader has replied, the probe is late only because this node has not applied the index yet.
    if (isLate) return this.#readIndex === null ? 'leader-silent' : 'behind';
    return this.#isLagging ? 'behind' : null;
  }

  checkInvariants(leader: NodeId | null, term: number): void {
    checkEqual("the contact follows Raft's leader", this.#leader, leader);
    if (leader === null) check('only a known leader is confirmed', !this.#isConfirmed);
    else checkEqual("the contact follows Raft's term", this.#term, term);
    if (leader === this.#self)
      check('a leader does not probe itself', this.isSettled && !this.#isLagging);
  }
}
