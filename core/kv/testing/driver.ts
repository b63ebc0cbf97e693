/** Test support: builders for operations, and `Driver`, which applies them to a store as consecutive log entries. */
import { encodeCommand } from '../commands/command-text.js';
import type { StateRules } from '../rules.js';
import { SnapshotRestorer } from '../snapshot/snapshot-restorer.js';
import { Store } from '../store.js';
import type { Applied, Command } from '../commands/command.js';
import type {
  Compare,
  Delete,
  KeyRange,
  Operation,
  OperationResult,
  Put,
  Range,
  Refused,
  Txn,
  LeaseId,
} from '../types.js';
import { METHODS } from '../../api/methods.js';
import { decode } from '../../protobuf/index.js';

export function put(key: string, value: string, more: Partial<Put> = {}): Put {
  return { kind: 'put', key, value, lease: 0, prevKv: false, ...more };
}

export function remove(key: string, end: string | null = null, prevKv = false): Delete {
  return { kind: 'delete', key, end, prevKv };
}

export function range(key: string, end: string | null = null, more: Partial<Range> = {}): Range {
  const defaults = { limit: 0, revision: 0, keysOnly: false, countOnly: false };
  return { kind: 'range', key, end, ...defaults, ...more };
}

export function txn(
  compares: readonly Compare[],
  success: readonly Operation[],
  failure: readonly Operation[] = [],
): Txn {
  return { kind: 'txn', compares, success, failure };
}

/** An invariant check visits the whole state, so it would slow down the tests with more memory than this, in bytes. */
const CHECKED_MEMORY_MAX = 256 * 1024;
/** `Driver` checks the invariants after each of this many first entries, and then once in this many. */
const ENTRIES_PER_CHECK = 61;

function checkIfSmall(store: Store): void {
  if (store.memory + store.history.overheadBytes <= CHECKED_MEMORY_MAX) store.checkInvariants();
}

/** Restores the state from the lines of a snapshot. Throws `SnapshotMalformed`. */
export function storeFrom(lines: Iterable<string>, appliedIndex: number): Store {
  const restorer = new SnapshotRestorer();
  for (const line of lines) restorer.add(line);

  const store = Store.restored(restorer, appliedIndex);
  checkIfSmall(store);
  return store;
}

export const EVERYTHING: KeyRange = { key: '\0', end: '\0' };

export class Driver {
  store: Store;
  /** A test of a mutant expects its own symptom, so it gets no invariant checks. */
  readonly #hasOwnRules: boolean;

  constructor(store: Store | StateRules = new Store()) {
    this.store = store instanceof Store ? store : new Store(store);
    this.#hasOwnRules = !(store instanceof Store);
  }

  apply(command: Command): Applied {
    const index = this.store.appliedIndex + 1;
    const applied = this.store.apply(index, encodeCommand(command));

    const isDue = index < ENTRIES_PER_CHECK || index % ENTRIES_PER_CHECK === 0;
    if (isDue && !this.#hasOwnRules) checkIfSmall(this.store);
    return applied;
  }

  /** Executes a write without a session. */
  do(operation: Operation): Applied {
    return this.write(0, 0, operation);
  }

  write(session: number, sequence: number, operation: Operation, lowestAwaited = 0): Applied {
    return this.apply({ kind: 'write', session, sequence, lowestAwaited, operation });
  }

  /** Opens a session and returns its id, which is its log index as long as no epoch has begun. */
  open(): number {
    this.apply({ kind: 'open-session' });
    return this.store.appliedIndex;
  }

  compact(revision: number): Applied {
    return this.apply({
      kind: 'write',
      session: 0,
      sequence: 0,
      lowestAwaited: 0,
      operation: { kind: 'compact', revision },
    });
  }

  read(operation: Operation): OperationResult | Refused {
    return this.store.read(operation);
  }

  /** Returns `key=value` for each pair, in order. Revision 0 is the newest. */
  pairs(revision = 0): string[] {
    const result = this.read(range(EVERYTHING.key, EVERYTHING.end, { revision }));
    if (result.kind !== 'range') throw new Error(`no range: ${JSON.stringify(result)}`);
    return result.pairs.map(({ key, value }) => `${key}=${value}`);
  }

  lines(): string[] {
    return [...this.store.lines()];
  }
}

/** Lists the keys of a lease, as a client would. */
export function leaseKeys(store: Store, lease: LeaseId) {
  const context = { user: undefined, deadlines: null, audit: () => undefined };
  const response = store.answer({ kind: 'list-lease-keys', lease, after: '' }, context);
  const { keys, more } = decode(METHODS.ListLeaseKeys.response, response as Uint8Array);
  return { keys, more };
}
