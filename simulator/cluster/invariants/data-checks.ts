/**
 * The bookkeeping of a node's log, storage and store is right. These checks visit all data, so they are much rarer
 * than those of `process-checks.ts`: the more data a node has, the more events lie between two of them.
 */
import type { Store } from '#core/kv/index.js';
import { SimulatedNode } from '../node/node.js';
import type { Process } from '../process.js';
import type { Replica } from '../state-machines.js';
import { checkProcess } from './process-checks.js';

const EVENTS_BETWEEN_MIN = 200;
/** Each key, revision and entry adds this many events. */
const EVENTS_PER_PART = 2;
/** An event in a short-lived state counts as this many, so that some checks meet such states. */
const RARE_EVENT_WEIGHT = 20;

export class DataChecks {
  /** A store that was just loaded from a snapshot has no entry here, and is checked at once. */
  private readonly eventsLeft = new WeakMap<Store, number>();
  private readonly failed = new WeakSet<Replica>();

  /** Call it after each event of a process. */
  stepped(process: Process): void {
    const replica = process instanceof SimulatedNode ? process.replica : null;
    if (replica === null || !this.countEvent(replica)) return;

    const { raft, storage, store } = replica;
    for (const part of [raft, storage, store]) checkProcess(process, () => part.checkInvariants());

    const revisions = store.revision - store.history.oldestHeldChange;
    const parts = store.keyCount + revisions + raft.lastIndex - raft.firstIndex;
    this.eventsLeft.set(store, EVENTS_BETWEEN_MIN + EVENTS_PER_PART * parts);
  }

  /** Returns whether a check is due. */
  private countEvent(replica: Replica): boolean {
    if (replica.failure !== null && !this.failed.has(replica)) {
      this.failed.add(replica);
      return true;
    }

    const { storage, store } = replica;
    const weight = store.isApplying || storage.isLoadingSnapshot ? RARE_EVENT_WEIGHT : 1;
    const left = (this.eventsLeft.get(store) ?? 0) - weight;
    this.eventsLeft.set(store, left);
    return left <= 0;
  }
}
