/**
 * Equal index, equal state: two nodes that have applied the same entries have the same state, however they reached it
 * (determinism of the state machine; Schneider, 1990).
 */
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

interface Known {
  readonly hash: string;
  readonly name: string;
}

const KEPT = 4_096;
const CHECK_EVERY = 64;

export class EqualState implements Property {
  private readonly hashes = new Map<number, Known>();
  private readonly seen = new Map<number, number>();

  started(node: NodeView): void {
    this.seen.delete(node.id);
    this.check(node);
  }

  stepped(node: NodeView): void {
    // The nodes compare hashes too. Either their states differ, or the alarm is false.
    const { difference } = node.replica.stateCheck;
    if (difference !== null) {
      const what = `${node.name} reports that its snapshot of index ${String(difference.index)} differs`;
      throw new PropertyBroken('equal state', what);
    }
    const { appliedIndex } = node.replica.store;
    if (this.seen.get(node.id) === appliedIndex) return;
    this.seen.set(node.id, appliedIndex);
    // The hash reads the whole state, so check it rarely, at indexes that all nodes reach.
    if (appliedIndex % CHECK_EVERY === 0) this.check(node);
  }

  examined(nodes: readonly NodeView[]): void {
    for (const node of nodes) if (node.up) this.check(node);
  }

  private check({ name, replica }: NodeView): void {
    const { store } = replica;
    if (store.areKeysDropped) return;
    const index = store.appliedIndex;
    const hash = store.hash();
    const known = this.hashes.get(index);
    if (known === undefined) {
      this.hashes.set(index, { hash, name });
      this.hashes.delete(index - KEPT);
    } else if (known.hash !== hash) {
      throw new PropertyBroken(
        'equal state',
        `at index ${String(index)} the state of ${name} has hash ${hash}, that of ${known.name} had ${known.hash}`,
      );
    }
  }
}
