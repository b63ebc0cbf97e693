/**
 * The log frees memory after a snapshot. The entries that it keeps for followers take no more bytes than the setting
 * allows, however large the values are. Only a leader may keep more, for a follower that catches up.
 */
import type { Replica } from '../state-machines.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

export class LogMemory implements Property {
  /** The newest snapshot of each node at the last check. */
  private readonly snapshots = new Map<number, number>();
  private readonly haveLed = new Set<number>();

  constructor(private readonly trailingBytes: number) {}

  started({ id, replica }: NodeView): void {
    // After a start, the kept entries come from the earlier run. The next snapshot removes them.
    this.snapshots.set(id, replica.raft.snapshot?.index ?? 0);
  }

  stepped({ id, name, replica }: NodeView): void {
    const { snapshot, role } = replica.raft;
    if (role === 'leader') this.haveLed.add(id);
    if (snapshot === null || snapshot.index === this.snapshots.get(id)) return;
    // A slow disk may still need the entries. Then the check follows when it has written them.
    if (replica.raft.durableIndex < snapshot.index) return;
    this.snapshots.set(id, snapshot.index);
    const bytes = bytesBehind(replica, snapshot.index);
    const most = this.haveLed.has(id)
      ? 2 * (snapshot.size + this.trailingBytes)
      : this.trailingBytes;
    if (bytes <= most) return;
    throw new PropertyBroken(
      'log memory',
      `${name} keeps ${String(bytes)} bytes of entries behind its snapshot ${String(snapshot.index)}, ` +
        `and ${String(most)} are allowed`,
    );
  }
}

function bytesBehind({ raft, storage }: Replica, index: number): number {
  const { firstIndex } = raft;
  return firstIndex > index
    ? 0
    : storage.linesBetween(firstIndex, index as typeof firstIndex).length;
}
