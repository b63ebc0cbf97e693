/**
 * The simplest implementation of the replicated state: a full copy of all pairs for each revision, and the complete
 * answer to every write. Tests compare the real store with it.
 */
import type { Applied, Command } from '../commands/command.js';
import type { Compact } from '../operations/compact.js';
import type { Grant } from '../operations/grant.js';
import type { Revoke } from '../operations/revoke.js';
import type { WriteOperation } from '../operations/index.js';
import type {
  Compare,
  Delete,
  KeyRange,
  LeaseId,
  Operation,
  OperationResult,
  Pair,
  Put,
  Range,
  RangeResult,
  RefusalCode,
} from '../types.js';

/** A refusal has no message here. */
export type Outcome =
  | Exclude<Applied, { kind: 'refused' }>
  | { kind: 'refused'; code: RefusalCode }
  /** The answer to a retry of a write that read pairs. The real store omits them, so only the revision is known. */
  | { kind: 'gone'; revision: number };

interface StoredAnswer {
  readonly outcome: Outcome;
  /** The revision of the state after the write; 0 if it was refused. */
  readonly revision: number;
  /** The write has read pairs, which the answer to a retry omits. */
  readonly hasRead: boolean;
}

interface ModelSession {
  readonly opened: number;
  lastActivity: number;
  low: number;
  readonly answers: Map<number, StoredAnswer>;
}

class Refusal extends Error {
  readonly code: RefusalCode;

  constructor(code: RefusalCode) {
    super(code);
    this.code = code;
  }
}

const byKey = (a: Pair, b: Pair) => (a.key < b.key ? -1 : 1);

export class ModelStore {
  /** `states[r]` has the pairs at revision r, ordered by key. */
  readonly states: (readonly Pair[])[] = [[], []];
  compacted = 0;
  /** The last revision that a client has compacted, or -1 if there is none. */
  compactedByClient = -1;
  index = 0;
  readonly sessions = new Map<number, ModelSession>();
  readonly members = new Map<number, string>();
  /** The time to live of each lease, and the entry that granted it. */
  readonly leases = new Map<LeaseId, { readonly ttl: number; readonly granted: number }>();

  get revision(): number {
    return this.states.length - 1;
  }

  apply(command: Command): Outcome {
    this.index++;
    try {
      return this.#execute(command);
    } catch (error) {
      if (error instanceof Refusal) return { kind: 'refused', code: error.code };
      throw error;
    }
  }

  #execute(command: Command): Outcome {
    switch (command.kind) {
      case 'open-session': {
        const { session: wanted = this.index } = command;
        const session = this.sessions.has(wanted) ? this.index : wanted;
        this.sessions.set(session, {
          opened: this.index,
          lastActivity: this.index,
          low: 1,
          answers: new Map(),
        });
        return { kind: 'session-opened', session };
      }
      case 'close-session':
        this.sessions.delete(command.session);
        return { kind: 'done' };
      case 'expire-session': {
        const session = this.sessions.get(command.session);
        if (session !== undefined && session.lastActivity <= command.lastActivity) {
          this.sessions.delete(command.session);
        }
        return { kind: 'done' };
      }
      case 'expire-lease':
        if (this.leases.get(command.lease)?.granted === command.granted)
          this.#endLease(command.lease);
        return { kind: 'done' };
      case 'member': {
        const known = this.members.get(command.node) ?? command.storeId;
        if (known !== command.storeId) throw new Refusal('invalid');
        this.members.set(command.node, known);
        return { kind: 'done' };
      }
      case 'begin-epoch':
        // The model is never restored.
        return { kind: 'done' };
      // The model has no users.
      case 'login':
        throw new Refusal('auth-disabled');
      case 'expire-login':
        return { kind: 'done' };
      // Deadlines have their own model, in commands/expire-keys.test.ts.
      case 'expire-keys':
      case 'expire-key':
        return { kind: 'done' };
      case 'write':
        return this.#write(command);
    }
  }

  #write(command: Extract<Command, { kind: 'write' }>): Outcome {
    if (command.session === 0) return this.#executeOperation(command.operation).outcome;
    const session = this.sessions.get(command.session);
    if (session === undefined) throw new Refusal('session-expired');
    session.lastActivity = this.index;
    session.low = Math.max(session.low, command.lowestAwaited);
    for (const sequence of session.answers.keys()) {
      if (sequence < session.low) session.answers.delete(sequence);
    }
    if (command.sequence < session.low) throw new Refusal('answer-forgotten');
    const known = session.answers.get(command.sequence);
    if (known === undefined) {
      const remembered = this.#executeOperation(command.operation);
      session.answers.set(command.sequence, remembered);
      return remembered.outcome;
    }
    return known.hasRead ? { kind: 'gone', revision: known.revision } : known.outcome;
  }

  #endLease(lease: LeaseId): void {
    const current = this.#currentPairs();
    const rest = current.filter((pair) => pair.lease !== lease);
    if (rest.length < current.length) this.states.push(rest);
    this.leases.delete(lease);
  }

  #executeOperation(operation: WriteOperation): StoredAnswer {
    if (operation.kind === 'compact') {
      return { outcome: this.#compact(operation), revision: this.revision, hasRead: false };
    }
    if (operation.kind === 'grant' || operation.kind === 'revoke') {
      const outcome = this.#leaseOperation(operation);
      return { outcome, revision: this.revision, hasRead: false };
    }
    if (!isTransactional(operation)) throw new Error(`the model has no ${operation.kind}`);
    try {
      validate(operation);
      this.#checkState(operation, this.#currentPairs());
      checkChanges(operation, this.#currentPairs());
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return { outcome: { kind: 'refused', code: error.code }, revision: 0, hasRead: false };
    }
    const base = this.revision;
    const execution = new Execution(this.states, base);
    const outcome = execution.run(operation);
    if (execution.revision > base) this.states.push([...execution.pairs].sort(byKey));
    const { revision } = outcome;
    return { outcome, revision, hasRead: execution.hasRead };
  }

  #compact({ revision, auto }: Compact): Outcome {
    if (revision > this.revision) return { kind: 'refused', code: 'revision-in-future' };
    if (revision <= this.compactedByClient) return { kind: 'refused', code: 'revision-compacted' };
    if (auto !== true) this.compactedByClient = revision;
    this.compacted = Math.max(this.compacted, revision);
    return { kind: 'compact', revision: this.revision };
  }

  #leaseOperation(operation: Grant | Revoke): Outcome {
    const { lease } = operation;
    const exists = this.leases.has(lease);
    if (operation.kind === 'revoke') {
      if (!exists) return { kind: 'refused', code: 'lease-not-found' };
      this.#endLease(lease);
      return { kind: 'revoke', revision: this.revision };
    }
    if (exists) return { kind: 'refused', code: 'lease-exists' };
    const { ttl } = operation;
    const unusedId = this.leases.has(this.index) ? this.index + 2 ** 32 : this.index;
    const id = lease === 0 ? unusedId : lease;
    this.leases.set(id, { ttl, granted: this.index });
    return { kind: 'grant', revision: this.revision, lease: id, ttl };
  }

  read(operation: Operation): Outcome {
    try {
      validate(operation);
      this.#checkState(operation, this.#currentPairs());
      return new Execution(this.states, this.revision).run(operation);
    } catch (error) {
      if (error instanceof Refusal) return { kind: 'refused', code: error.code };
      throw error;
    }
  }

  #currentPairs(): readonly Pair[] {
    return this.states[this.revision] ?? [];
  }

  #checkState(operation: Operation, current: readonly Pair[]): void {
    if (operation.kind === 'put') {
      const keeps = operation.ignoreLease === true || operation.ignoreValue === true;
      const exists = current.some(({ key }) => key === operation.key);
      if (operation.lease !== 0 && !this.leases.has(operation.lease)) {
        throw new Refusal('lease-not-found');
      }
      if (keeps && !exists) throw new Refusal('key-not-found');
    }
    if (operation.kind === 'range' && operation.revision !== 0) {
      this.#checkRevision(operation.revision);
    }
    if (operation.kind !== 'txn') return;
    const held = operation.compares.every((compare) => holds(compare, current));
    for (const each of held ? operation.success : operation.failure)
      this.#checkState(each, current);
  }

  #checkRevision(revision: number): void {
    if (revision > this.revision) throw new Refusal('revision-in-future');
    if (revision < this.compacted) throw new Refusal('revision-compacted');
  }
}

/** Executes one operation on a copy of the pairs. */
class Execution {
  pairs: Pair[];
  revision: number;
  hasRead = false;
  readonly #states: readonly (readonly Pair[])[];
  readonly #base: number;
  readonly #before: readonly Pair[];

  constructor(states: readonly (readonly Pair[])[], base: number) {
    this.#states = states;
    this.#base = base;
    this.#before = states[base] ?? [];
    this.pairs = [...this.#before];
    this.revision = base;
  }

  run(operation: Operation): OperationResult {
    switch (operation.kind) {
      case 'put':
        return this.#put(operation);
      case 'delete':
        return this.#delete(operation);
      case 'range':
        return this.#range(operation);
      case 'txn': {
        const succeeded = operation.compares.every((compare) => holds(compare, this.#before));
        const taken = succeeded ? operation.success : operation.failure;
        const results = taken.map((each) => this.run(each));
        return { kind: 'txn', revision: this.revision, succeeded, results };
      }
    }
  }

  #put(put: Put): OperationResult {
    const { key, prevKv } = put;
    this.revision = this.#base + 1;
    const old = this.pairs.find((pair) => pair.key === key);
    const lease = put.ignoreLease ? (old?.lease ?? 0) : put.lease;
    const value = put.ignoreValue ? (old?.value ?? '') : put.value;
    const createRevision = old?.createRevision ?? this.revision;
    const version = (old?.version ?? 0) + 1;
    const pair = { key, value, createRevision, modRevision: this.revision, version, lease };
    this.pairs = [...this.pairs.filter((each) => each !== old), pair].sort(byKey);
    if (prevKv) this.hasRead = true;
    const previous = prevKv ? (old ?? null) : null;
    return { kind: 'put', revision: this.revision, previous };
  }

  #delete(deletion: Delete): OperationResult {
    const deletedPairs = this.pairs.filter((pair) => covers(deletion, pair.key));
    this.pairs = this.pairs.filter((pair) => !deletedPairs.includes(pair));
    if (deletedPairs.length > 0) this.revision = this.#base + 1;
    if (deletedPairs.length > 0 && deletion.prevKv) this.hasRead = true;
    const previous = deletion.prevKv ? deletedPairs : [];
    return { kind: 'delete', revision: this.revision, deleted: deletedPairs.length, previous };
  }

  #range(range: Range): RangeResult {
    this.hasRead = true;
    const source = range.revision === 0 ? this.pairs : (this.#states[range.revision] ?? []);
    const all = source.filter((pair) => covers(range, pair.key));
    const { revision } = this;
    const count = all.length;
    if (range.countOnly) return { kind: 'range', revision, pairs: [], more: false, count };
    const sorted = filteredAndSorted(all, range);
    const pairs = range.limit === 0 ? sorted : sorted.slice(0, range.limit);
    return {
      kind: 'range',
      revision,
      pairs: range.keysOnly ? pairs.map((pair) => ({ ...pair, value: '' })) : pairs,
      more: pairs.length < sorted.length,
      count,
    };
  }
}

/** The steps of etcd's server/etcdserver/txn/range.go. `all` are in the order of their keys, and the sort is stable. */
function filteredAndSorted(all: readonly Pair[], range: Range): Pair[] {
  const { limit, sortOrder, sortTarget = 'key' } = range;
  const { minModRevision = 0, maxModRevision = 0 } = range;
  const { minCreateRevision = 0, maxCreateRevision = 0 } = range;
  const hasFilters = minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
  const readsAll = limit === 0 || sortOrder !== undefined || hasFilters;
  const sign = sortOrder === 'descend' ? -1 : 1;
  const field = FIELDS[sortTarget];
  return (readsAll ? all : all.slice(0, limit + 1))
    .filter(({ modRevision }) => modRevision >= minModRevision)
    .filter(({ modRevision }) => maxModRevision === 0 || modRevision <= maxModRevision)
    .filter(({ createRevision }) => createRevision >= minCreateRevision)
    .filter(({ createRevision }) => maxCreateRevision === 0 || createRevision <= maxCreateRevision)
    .sort((a, b) => (a[field] === b[field] ? 0 : a[field] < b[field] ? -sign : sign));
}

const FIELDS = {
  key: 'key',
  value: 'value',
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
  lease: 'lease',
} as const;

function covers({ key, end }: KeyRange, candidate: string): boolean {
  if (end === null) return candidate === key;
  return candidate >= key && (end === '\0' || candidate < end);
}

function holds(compare: Compare, pairs: readonly Pair[]): boolean {
  const found = pairs.filter((pair) => covers(compare, pair.key));
  if (compare.target === 'value') {
    const { value } = compare;
    return found.length > 0 && found.every((pair) => matches(pair.value, value, compare.result));
  }
  const field = FIELDS[compare.target];
  const numbers = found.length > 0 ? found.map((pair) => pair[field]) : [0];
  return numbers.every((number) => matches(number, compare.number, compare.result));
}

function matches<T extends number | bigint | string>(
  actual: T,
  expected: T,
  result: Compare['result'],
): boolean {
  const order = actual === expected ? 'equal' : actual < expected ? 'less' : 'greater';
  return result === 'not-equal' ? order !== 'equal' : order === result;
}

/** Refuses empty keys, and keys that one transaction changes twice. It compares every pair of writes. */
function validate(operation: Operation): void {
  if (operation.kind !== 'txn') {
    if (operation.key === '') throw new Refusal('invalid');
    return;
  }
  checkKeys(operation);
  checkConflicts(operation);
}

function checkKeys(operation: Operation): void {
  if (operation.kind !== 'txn') {
    if (operation.key === '') throw new Refusal('invalid');
    return;
  }
  if (operation.compares.some((compare) => compare.key === '')) throw new Refusal('invalid');
  for (const each of [...operation.success, ...operation.failure]) checkKeys(each);
}

function checkConflicts(operation: Operation): void {
  if (operation.kind !== 'txn') return;
  for (const branch of [operation.success, operation.failure]) {
    branch.forEach((first, at) => {
      checkConflicts(first);
      for (const second of branch.slice(at + 1)) {
        for (const a of writesOf(first)) {
          for (const b of writesOf(second)) {
            const isLaterDelete =
              first.kind === 'txn' && second.kind === 'txn' && b.kind === 'delete';
            const isUnbounded = [a, b].some((each) => each.kind === 'delete' && each.end === '\0');
            // etcd's validation misses these two cases. `checkChanges` finds them in the branches that are taken.
            if (conflicts(a, b) && !isLaterDelete && !isUnbounded)
              throw new Refusal('duplicate-key');
          }
        }
      }
    });
  }
}

/** No key may change twice in the branches that are taken. */
function checkChanges(operation: Operation, current: readonly Pair[]): void {
  const takenOf = (each: Operation): (Put | Delete)[] => {
    if (each.kind !== 'txn') return writesOf(each);
    const held = each.compares.every((compare) => holds(compare, current));
    return (held ? each.success : each.failure).flatMap(takenOf);
  };
  const writes = takenOf(operation);
  writes.forEach((first, at) => {
    for (const second of writes.slice(at + 1)) {
      const bothChangeKey = first.kind === 'put' || current.some(({ key }) => key === second.key);
      if (conflicts(first, second) && bothChangeKey) throw new Refusal('duplicate-key');
    }
  });
}

function writesOf(operation: Operation): (Put | Delete)[] {
  if (operation.kind === 'range') return [];
  if (operation.kind !== 'txn') return [operation];
  return [...operation.success, ...operation.failure].flatMap(writesOf);
}

function conflicts(a: Put | Delete, b: Put | Delete): boolean {
  if (a.kind === 'put') return b.kind === 'put' ? a.key === b.key : covers(b, a.key);
  return b.kind === 'put' && covers(a, b.key);
}

function isTransactional(operation: WriteOperation): operation is Operation {
  return ['put', 'range', 'delete', 'txn'].includes(operation.kind);
}
