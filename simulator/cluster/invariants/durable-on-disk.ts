/**
 * Durable means on disk: no crash can lose the last entry that the core considers durable (Raft paper, figure 2,
 * "persistent state"; rule 23; etcd/raft 897e1cf, where a completion was taken for another entry than the written one).
 * The check reads the disk after a start and after a truncation, where errors are most likely, and sometimes otherwise.
 */
import type { LogIndex } from '#core/raft/index.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

interface Seen {
  durableIndex: LogIndex;
  /** The end of the log, to detect truncations. */
  lastIndex: LogIndex;
  lastTerm: number;
  /** How many of the next reports are all checked. */
  suspicion: number;
}

const SUSPICION = 20;
const ELSE_EVERY = 16;

const encoder = new TextEncoder();

export class DurableOnDisk implements Property {
  private readonly seen = new Map<number, Seen>();
  private reports = 0;

  started(node: NodeView): void {
    const { durableIndex, lastIndex, lastTerm } = node.replica.raft;
    this.seen.set(node.id, { durableIndex, lastIndex, lastTerm, suspicion: SUSPICION });
    check(node, durableIndex);
  }

  stepped(node: NodeView): void {
    const { raft } = node.replica;
    const seen = this.seen.get(node.id);
    if (seen === undefined) return;
    const { durableIndex, lastIndex, lastTerm } = raft;
    if (raft.entryTerm(seen.lastIndex) !== seen.lastTerm) seen.suspicion = SUSPICION;
    seen.lastIndex = lastIndex;
    seen.lastTerm = lastTerm;
    if (durableIndex === seen.durableIndex) return;
    seen.durableIndex = durableIndex;
    this.reports += 1;
    if (seen.suspicion === 0 && this.reports % ELSE_EVERY !== 0) return;
    if (seen.suspicion > 0) seen.suspicion -= 1;
    check(node, durableIndex);
  }
}

function check({ name, replica, durableLog }: NodeView, index: LogIndex): void {
  const { raft } = replica;
  // A snapshot covers the entry.
  if (index < raft.firstIndex) return;
  const term = String(raft.entryTerm(index));
  const line = encoder.encode(`{"index":${String(index)},"term":${term},`);
  // During a truncation, any number of segments may follow the entry.
  if (
    durableLog()
      .toReversed()
      .some((bytes) => holds(bytes, line))
  )
    return;
  throw new PropertyBroken(
    'durable is on disk',
    `${name} takes entry ${String(index)} of term ${term} for durable, and its disk does not hold it`,
  );
}

/** Searches from the end, where new lines are. */
function holds(bytes: Uint8Array, line: Uint8Array): boolean {
  for (let at = bytes.length - line.length; at >= 0; at -= 1) {
    let same = 0;
    while (same < line.length && bytes[at + same] === line[same]) same += 1;
    if (same === line.length) return true;
  }
  return false;
}
