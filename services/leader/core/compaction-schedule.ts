/** Decides when the leader compacts the history by itself. docs/decisions/history.md has the reasons. */
import { RecentRevisions } from '../../node/core/recent-revisions.js';

export interface HistoryLimits {
  /** The number of past revisions that stay readable; Infinity: there is no such limit. */
  readonly revisions: number;
  /** `revisions` does not apply to those of this time, in ms. So a watch whose node was lost can go on at another. */
  readonly sparedMs: number;
  /** The maximum size of old versions, in bytes. */
  readonly bytesMax: number;
  /** `bytesMax` does not apply to the versions of this time, in ms. */
  readonly recentMs: number;
}

/** The facts on which the schedule depends. Sizes are in bytes. */
export interface HistoryView {
  readonly revision: number;
  readonly compactedRevision: number;
  /** The size of old versions. */
  readonly bytes: number;
  /** What the compacted revision still takes. The next compaction frees it. */
  readonly compactedBytes: number;
  /** How much the old versions and new data may take together; Infinity: any amount. */
  readonly room: number;
  /** The lowest revision whose compaction leaves at most this size of old versions. */
  readonly revisionLeaving: (bytes: number) => number;
}

/** How far the history may exceed a limit before a compaction is worth a log entry. */
const SLACK = 1.25;

export class CompactionSchedule {
  readonly #limits: HistoryLimits;
  readonly #spared: RecentRevisions;
  readonly #recent: RecentRevisions;
  /** The revision of the last proposed compaction, so that it is not proposed twice. */
  #proposed = 0;

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
    this.#spared = new RecentRevisions(limits.sparedMs);
    this.#recent = new RecentRevisions(limits.recentMs);
  }

  /** The revision to compact now, or null. Call it regularly. */
  due(history: HistoryView, now: number): number | null {
    const { revision, compactedRevision } = history;
    const to = Math.max(
      Math.min(this.#forCount(history), this.#spared.before(revision, now)),
      Math.min(this.#forSize(history), this.#recent.before(revision, now)),
      forRoom(history),
    );
    if (to <= Math.max(this.#proposed, compactedRevision)) return null;
    this.#proposed = to;
    return to;
  }

  /** The proposal was rejected. */
  refused(): void {
    this.#proposed = 0;
  }

  #forCount({ revision, compactedRevision }: HistoryView): number {
    const { revisions } = this.#limits;
    return revision - compactedRevision > revisions * SLACK ? revision - revisions : 0;
  }

  #forSize({ bytes, revisionLeaving }: HistoryView): number {
    const { bytesMax } = this.#limits;
    return bytes > bytesMax ? revisionLeaving(bytesMax / SLACK) : 0;
  }
}

/** The fuller the state is, the less history it keeps. So the history gives way before a write is refused, and deletes make room. */
function forRoom(history: HistoryView): number {
  const { revision, compactedRevision, bytes, compactedBytes, room, revisionLeaving } = history;
  if (bytes + compactedBytes <= room / 2) return 0;
  return Math.min(revision, Math.max(compactedRevision + 1, revisionLeaving(room / 2 / SLACK)));
}
