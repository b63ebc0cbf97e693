/** Checks the five properties of the paper (figure 3) for all nodes, during the whole run. */
import { InvariantBroken } from '../index.js';
import type { EffectOf, Entry, NodeId, Raft, RaftState } from '../index.js';
import type { TestDisk } from './disk.js';
import { entryText } from './entry-text.js';

export class Oracle {
  /** Committed entries by index, as on the first node that applied them. */
  readonly committed: (Entry | undefined)[] = [];
  readonly leaders = new Map<number, NodeId>();
  /** The highest index that any node knows to be committed. */
  commitIndex = 0;

  /** Election safety: one leader per term. Leader completeness: a leader has all committed entries. */
  leads(node: NodeId, raft: Raft): void {
    const known = this.leaders.get(raft.term);
    if (known !== undefined && known !== node) {
      throw new Error(
        `${String(known)} and ${String(node)} both lead in term ${String(raft.term)}`,
      );
    }
    this.leaders.set(raft.term, node);
    if (known !== undefined) return;
    for (let index = raft.firstIndex as number; index <= this.commitIndex; index++) {
      const entry = this.committed[index];
      if (entry !== undefined && raft.entryTerm(entry.index) !== entry.term) {
        throw new Error(`leader ${String(node)} lacks committed entry ${String(index)}`);
      }
    }
  }

  /** State machine safety: no two nodes apply different entries at the same index. */
  applies(node: NodeId, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const known = this.committed[entry.index];
      if (known === undefined) this.committed[entry.index] = entry;
      else if (entryText(known) !== entryText(entry)) {
        throw new Error(`${String(node)} applies another entry ${String(entry.index)}`);
      }
      this.commitIndex = Math.max(this.commitIndex, entry.index);
    }
  }

  /** A committed entry must be on the disks of a quorum of the voters. */
  isReplicated(raft: Raft, disks: ReadonlyMap<NodeId, TestDisk>): void {
    const { voters } = raft.membership;
    const index = raft.commitIndex;
    const held = voters.filter((voter) => {
      const disk = disks.get(voter);
      if (disk === undefined) return false;
      return disk.base.index >= index || disk.termAt(index) === raft.entryTerm(index);
    });
    if (held.length * 2 <= voters.length) {
      throw new Error(
        `entry ${String(index)} is committed and on ${String(held.length)} disks only`,
      );
    }
  }

  /** Checks items 1 and 2 in the header of raft.ts. */
  maySend(effect: EffectOf<'send'>, disk: TestDisk): void {
    const { message, to } = effect;
    const { vote } = disk;
    const vouched =
      vote.term === message.term &&
      (message.type !== 'vote-reply' || !message.granted || vote.votedFor === to);
    if (!vouched)
      throw new Error(`${message.type} left before its vote record: ${JSON.stringify(vote)}`);
    const match =
      message.type === 'heartbeat-reply' || (message.type === 'append-reply' && message.success)
        ? message.matchIndex
        : 0;
    if (match > disk.lastIndex)
      throw new Error(`entry ${String(match)} is acknowledged, not on disk`);
  }

  /** Log matching: if two logs have an entry with the same index and term, all entries before it are equal. */
  logsMatch(rafts: readonly Raft[]): void {
    const logs = rafts.map((raft) => raft.dump());
    for (const log of logs) checkLog(log);
    for (const [position, { log: one }] of logs.entries()) {
      for (const { log: other } of logs.slice(position + 1)) {
        let same = false;
        for (let at = one.entries.length - 1; at >= 0; at--) {
          const mine = one.entries[at];
          if (mine === undefined) continue;
          const theirs = other.entries[mine.index - other.base.index - 1];
          if (theirs === undefined) continue;
          const agree = theirs.term === mine.term;
          if (same && (!agree || JSON.stringify(theirs) !== JSON.stringify(mine))) {
            throw new Error(`logs differ at ${String(mine.index)} and agree behind it`);
          }
          same ||= agree;
        }
      }
    }
  }
}

/**
 * Checks the whole log of one node: indexes are contiguous, and terms never decrease. Throws
 * InvariantBroken.
 */
export function checkLog({ log }: Pick<RaftState, 'log'>): void {
  let { index, term } = log.base;
  for (const entry of log.entries) {
    if (entry.index !== index + 1 || entry.term < term) {
      throw new InvariantBroken(
        `entry ${entry.index} of term ${entry.term} stands behind entry ${index} of term ${term}`,
      );
    }
    ({ index, term } = entry);
  }
}
