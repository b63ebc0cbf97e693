/**
 * Whether this node can confirm linearizable reads: a follower needs an answer from its leader, a leader from a
 * majority. A follower checks this with a ReadIndex request of its own, once for each new leader, and again while
 * clients read or its log grows. So the proxy knows that a follower works before it sends reads to it, and an idle cluster has
 * no extra traffic. The time until the follower has applied the index in the answer is its lag.
 */
import type { NodeId } from '../../../core/raft/index.js';

type Loss = 'no-leader' | 'leader-silent' | 'behind';

/** The id of the node's own ReadIndex request. The ids of client reads begin at 1. */
export const OWN_READ = 0;

const ASK_AGAIN_MS = 20;
/** While clients read, the node also sends its own request, at this interval. */
const JOIN_EVERY_MS = 50;
/** Without reads, it sends one after this time, if its log has grown by this many entries. */
const MEASURE_EVERY_MS = 1_000;
const MEASURE_EVERY_ENTRIES = 16;
/** A node with a longer lag is behind, until it measures half of it. The gap between the two keeps its health from flapping. */
const LAG_MS_MAX = 2_000;

export class LeaderContact {
  readonly #self: NodeId;
  #leader: NodeId | null = null;
  #term = 0;
  /** When the last message from the leader arrived, ms. */
  #heardAt = 0;
  /** The leader has confirmed a ReadIndex request, or this node is the leader. */
  #isConfirmed = false;
  /** The node's own ReadIndex request is pending: it waits for the leader, or until this node has applied the index. */
  #isAsking = false;
  /** The index that the leader returned; null if there is no reply yet. */
  #index: number | null = null;
  /** When the last request was sent, ms, and where the log ended then. */
  #asked = { at: 0, lastIndex: 0 };
  /** A request is due, only to measure the lag. */
  #mustMeasure = false;
  #isLagging = false;
  /** Since when a reply that reads depend on has been missing, ms; null if none is missing. */
  #unansweredSince: number | null = null;
  /** The earliest time of the next request, ms. */
  #askAt = 0;
  /** The problem that the last check found. */
  #loss: Loss | null = 'no-leader';

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Null if this node knows no leader. */
  get leader(): NodeId | null {
    return this.#leader;
  }

  /** The problem that the last check found; null if it found none. */
  get problem(): { readonly code: Loss; readonly message: string } | null {
    const code = this.#loss;
    return code === null ? null : { code, message: lossMessage(code, this.#leader ?? 0) };
  }

  /** The leader is confirmed, and no request of this node is pending or due. */
  get isSettled(): boolean {
    return this.#isConfirmed && !this.#isAsking && !this.#mustMeasure;
  }

  /** This node leads, or has applied an index that its present leader returned. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** When a node without a confirmed leader sends its next ReadIndex request, ms. */
  get deadline(): number {
    return this.#leader === null || this.#isAsking || this.#isConfirmed ? Infinity : this.#askAt;
  }

  /** Call it when the role, the leader or the term may have changed. Returns whether the leader or the term has. */
  follow(leader: NodeId | null, term: number, now: number): boolean {
    if (leader === this.#leader && term === this.#term) return false;
    this.#leader = leader;
    this.#term = term;
    this.#heardAt = now;
    this.#isConfirmed = leader === this.#self;
    if (leader === this.#self) this.#isLagging = false;
    this.#forgetRequest(now);
    return true;
  }

  /** A Raft message has arrived. Returns whether a problem may be over. */
  heard(from: NodeId, now: number): boolean {
    if (from !== this.#leader) return false;
    this.#heardAt = now;
    if (this.#isLagging) return false;
    return this.#loss !== null && this.#isConfirmed && this.#unansweredSince === null;
  }

  /** Whether to send the node's own ReadIndex request now; marks it as sent. `clientsRead`: one for clients is sent too. */
  beginRead(clientsRead: boolean, lastIndex: number, now: number): boolean {
    const isFollower = this.#leader !== null && this.#leader !== this.#self;
    const isNeeded = clientsRead || !this.#isConfirmed;
    if (!isFollower || !(isNeeded || this.#mustMeasure) || now < this.#askAt) return false;
    if (isNeeded) this.#unansweredSince ??= now;
    if (this.#isAsking) return false;
    this.#isAsking = true;
    this.#index = null;
    this.#asked = { at: now, lastIndex };
    return true;
  }

  /** The leader has answered the node's own request with this index. */
  readConfirmed(index: number): void {
    this.#index = index;
  }

  /** The node's own request has failed; there will be no reply. */
  readFailed(now: number): void {
    this.#isAsking = false;
    this.#isConfirmed = false;
    this.#askAt = now + ASK_AGAIN_MS;
  }

  /** Ends the node's own request if its index is applied. Returns whether a problem may be over. */
  endRead(appliedIndex: number, now: number): boolean {
    if (!this.#isAsking || this.#index === null || appliedIndex < this.#index) return false;
    this.#isConfirmed = true;
    if (now - this.#asked.at <= LAG_MS_MAX / 2) this.#isLagging = false;
    this.#forgetRequest(now + JOIN_EVERY_MS);
    return this.#loss !== null;
  }

  /** Updates `problem`. The leader counts as silent if its last message or an unanswered probe is older than `since`. */
  check(lastIndex: number, since: number, now: number): void {
    const passedMs = now - this.#asked.at;
    const hasGrown = lastIndex >= this.#asked.lastIndex + MEASURE_EVERY_ENTRIES;
    if (this.#isAsking && passedMs > LAG_MS_MAX) this.#isLagging = true;
    const isDue = this.#isLagging || (hasGrown && passedMs >= MEASURE_EVERY_MS);
    this.#mustMeasure = isDue && this.#leader !== this.#self;
    this.#loss = this.#findProblem(since);
  }

  #forgetRequest(askAt: number): void {
    this.#isAsking = false;
    this.#index = null;
    this.#unansweredSince = null;
    this.#mustMeasure = false;
    this.#askAt = askAt;
  }

  #findProblem(since: number): Loss | null {
    if (this.#leader === this.#self) return null;
    if (this.#leader === null) return 'no-leader';
    if (this.#heardAt < since) return 'leader-silent';
    const isLate = !this.#isConfirmed || (this.#unansweredSince ?? Infinity) < since;
    if (isLate) return this.#index === null ? 'leader-silent' : 'behind';
    return this.#isLagging ? 'behind' : null;
  }
}

function lossMessage(loss: Loss, leader: number): string {
  switch (loss) {
    case 'no-leader':
      return 'it knows no leader: an election is in progress, or too few nodes are reachable.';
    case 'leader-silent':
      return `its leader, node ${leader}, does not answer; check that node, and the network between the two.`;
    case 'behind':
      return `it is behind the leader, node ${leader}, and is catching up.`;
  }
}
