/**
 * A node's disk: the durable data, and the pending writes. There are two ordered lanes, for the vote and for the log. A
 * crash keeps any prefix of each lane. An append counts as one write for each entry.
 */
import type { Effect, Entry, LogPosition, Vote } from '#core/raft/index.js';

export type LogWrite =
  | { readonly kind: 'cut'; readonly from: number }
  /** `report`: the position to report when this write is durable; null: report nothing yet. */
  | { readonly kind: 'entry'; readonly entry: Entry; readonly report: LogPosition | null };

export interface Disk {
  readonly vote: Vote;
  readonly entries: readonly Entry[];
  /** The pending vote record. The core writes only one at a time. */
  readonly writingVote: Vote | null;
  readonly writingLog: readonly LogWrite[];
}

/** Returns the disk after the core has requested this effect. */
export function queued(disk: Disk, effect: Effect): Disk {
  switch (effect.type) {
    case 'persist-vote':
      if (disk.writingVote !== null) throw new Error('two vote records are written at once');
      return { ...disk, writingVote: effect.vote };
    case 'truncate-log':
      return {
        ...disk,
        writingLog: [...capped(disk.writingLog, effect.from), { kind: 'cut', from: effect.from }],
      };
    case 'append-log': {
      const last = effect.entries.length - 1;
      const writes = effect.entries.map((entry, at): LogWrite => {
        const report = at === last ? { index: entry.index, term: entry.term } : null;
        return { kind: 'entry', entry, report };
      });
      return { ...disk, writingLog: [...disk.writingLog, ...writes] };
    }
    default:
      return disk;
  }
}

/** Item 6 in core/raft/raft.ts: reports of writes before a truncation must not include truncated entries. */
function capped(writes: readonly LogWrite[], from: number): LogWrite[] {
  let kept: LogPosition | null = null;
  return writes.map((write) => {
    if (write.kind === 'cut') return write;
    const { index, term } = write.entry;
    if (index < from) kept = { index, term };
    if (write.report === null) return write;
    const report = write.report.index < from ? write.report : kept;
    kept = null;
    return { ...write, report };
  });
}

/** Makes the pending vote record durable. */
export function voteWritten(disk: Disk): Disk {
  return disk.writingVote === null ? disk : { ...disk, vote: disk.writingVote, writingVote: null };
}

/** Makes the first `count` pending writes of the log durable. */
export function logWritten(disk: Disk, count: number): Disk {
  const entries = disk.entries.slice();
  for (const write of disk.writingLog.slice(0, count)) {
    if (write.kind === 'cut') entries.length = Math.min(entries.length, write.from - 1);
    else if (write.entry.index === entries.length + 1) entries.push(write.entry);
    else {
      throw new Error(`entry ${write.entry.index} is written behind entry ${entries.length}`);
    }
  }
  return { ...disk, entries, writingLog: disk.writingLog.slice(count) };
}

/** Returns what a crash leaves on the disk. */
export function crashed(disk: Disk, voteToo: boolean, writes: number): Disk {
  const left = logWritten(voteToo ? voteWritten(disk) : disk, writes);
  return { ...left, writingVote: null, writingLog: [] };
}
