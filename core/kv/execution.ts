/**
 * Executes puts, ranges, deletes and transactions on the keys, for the files in `operations/` and for `reads.ts`.
 *
 * The execution first evaluates the compares and checks the chosen branches, and only then changes keys. So a refusal
 * needs no rollback. All changes of an operation get the same revision. The generators yield when `counter.left`, their
 * budget of work, is used up (`work.ts`).
 */
import { isDeadline, isGrantedLease } from '../api/reserved.js';
import { copies } from '../protobuf/index.js';
import { AnswerReader } from './ranges/answer-reader.js';
import type { Item } from './data/item.js';
import { NEWEST, visibleVersion, type Keyspace } from './data/keyspace.js';
import type { ResultOf } from './sessions/outline.js';
import {
  revisionCompacted,
  comparesTooExpensive,
  revisionInFuture,
  noKeyToKeep,
  leaseNotFound,
  otherDeadline,
} from './refusal.js';
import { checkQuota, type State } from './state.js';
import type { StoredPair } from './data/stored-pair.js';
import {
  NO_LEASE,
  TARGET_FIELDS,
  type ByteString,
  type LeaseId,
  type Compare,
  type Delete,
  type DeleteResult,
  type KeyRange,
  type Operation,
  type OperationResult,
  type Pair,
  type Put,
  type PutResult,
  type Range,
  type RangeResult,
  type Refused,
} from './types.js';
import { addsData, checkDuplicateChanges, validateOperation } from './validation.js';
import { unitsOf, type Steps, type WorkCounter } from './work.js';
import { exclusiveEnd } from './data/key-range.js';

/**
 * A transaction blocks all other writes. So a transaction is refused if its compares need more work than
 * `COMPARE_PASSES_MAX` scans of all data, plus `COMPARE_UNITS_BASE`. All replicas must agree, so changing these
 * constants needs a new protocol version.
 */
const COMPARE_PASSES_MAX = 4;
const COMPARE_UNITS_BASE = 2 ** 21;

/** Whether the compares of each transaction succeeded, in order. An outer transaction comes before its inner ones. */
export type Branches = readonly boolean[];

export type SimpleOperation = Put | Range | Delete;

/** Executes a put, range, delete or transaction as one revision. A refusal changes nothing. */
export function* transact<Given extends Operation>(
  operation: Given,
  state: State,
): Steps<ResultOf<Given> | Refused> {
  const refusal = validateOperation(operation) ?? (addsData(operation) ? checkQuota(state) : null);
  if (refusal !== null) return refusal;
  const { keyspace } = state;
  const unitsMax =
    COMPARE_UNITS_BASE + COMPARE_PASSES_MAX * (keyspace.size + unitsOf(keyspace.bytes));
  if (estimateCompareWork(operation, keyspace) > unitsMax)
    return comparesTooExpensive(COMPARE_PASSES_MAX);
  const branches = yield* chooseBranches(operation, keyspace);
  const operations = listSteps(operation, branches);
  const refused = checkSteps(operations, state) ?? checkCopyQuota(operations, state);
  if (refused !== null) return refused;
  const execution = new Execution(state);
  const result = yield* perform(operation, branches[Symbol.iterator](), execution);
  execution.end();
  return (
    execution.hasOmittedPairs ? { ...result, pairsOmitted: true } : result
  ) as ResultOf<Given>;
}

/**
 * Returns an upper bound for the work of the range compares, in any branches. The bound is the same on all replicas.
 */
function estimateCompareWork(operation: Operation, keyspace: Keyspace): number {
  if (operation.kind !== 'txn') return 0;
  const unitsOfList = (list: readonly Operation[]): number =>
    list.reduce((sum, step) => sum + estimateCompareWork(step, keyspace), 0);
  let units = Math.max(unitsOfList(operation.success), unitsOfList(operation.failure));
  for (const compare of operation.compares) {
    if (compare.end === null) continue;
    const keys = keyspace.count(compare);
    const bytes = compare.target === 'value' ? keys * compare.value.length : 0;
    units += keys + unitsOf(Math.min(bytes, keyspace.bytes));
  }
  return units;
}

/**
 * Checks the quota for puts with `ignoreValue`. Each such put copies a value, so a small transaction could double the
 * data.
 */
function checkCopyQuota(operations: readonly SimpleOperation[], state: State): Refused | null {
  let bytes = 0;
  for (const step of operations) {
    if (step.kind === 'put' && step.ignoreValue)
      bytes += state.keyspace.get(step.key)?.valueLength ?? 0;
  }
  return bytes === 0 ? null : checkQuota(state, bytes);
}

/**
 * Deletes the keys of the lease in one revision, and then the lease. Returns the revision of the state after the
 * deletion.
 */
export function* endLease(contents: KeysAndLeases, lease: LeaseId): Steps<number> {
  const execution = new Execution(contents);
  yield* execution.deleteKeys(contents.leases.keysOf(lease));
  execution.end();
  contents.leases.end(lease);
  return execution.revision;
}

export function* perform(
  operation: Operation,
  branches: Iterator<boolean>,
  execution: Execution,
): Steps<OperationResult> {
  switch (operation.kind) {
    case 'put':
      return yield* execution.put(operation);
    case 'range':
      return yield* execution.range(operation);
    case 'delete':
      return yield* execution.delete(operation);
    case 'txn': {
      const succeeded = branches.next().value === true;
      const taken = succeeded ? operation.success : operation.failure;
      const results: OperationResult[] = [];
      for (const each of taken) results.push(yield* perform(each, branches, execution));
      return { kind: 'txn', revision: execution.revision, succeeded, results };
    }
  }
}

/** Evaluates the compares before anything changes. Appends each transaction's outcome to `branches`. */
export function* chooseBranches(
  operation: Operation,
  keyspace: Keyspace,
  asOf = NEWEST,
  branches: boolean[] = [],
): Steps<Branches> {
  if (operation.kind !== 'txn') return branches;
  let succeeded = true;
  for (const compare of operation.compares) {
    // A read may pause here too, because no limit on work has refused it.
    if (keyspace.counter.left <= 0 && asOf !== NEWEST) yield;
    succeeded = yield* evaluateCompare(compare, keyspace, asOf);
    if (!succeeded) break;
  }
  branches.push(succeeded);
  for (const next of succeeded ? operation.success : operation.failure) {
    yield* chooseBranches(next, keyspace, asOf, branches);
  }
  return branches;
}

/** Returns the puts, ranges and deletes in the taken branches, in order. */
export function listSteps(operation: Operation, branches: Branches): readonly SimpleOperation[] {
  const operations: SimpleOperation[] = [];
  let txnIndex = 0;
  const visit = (each: Operation): void => {
    if (each.kind !== 'txn') operations.push(each);
    else
      for (const next of branches[txnIndex++] === true ? each.success : each.failure) visit(next);
  };
  visit(operation);
  return operations;
}

type KeysAndLeases = Pick<State, 'keyspace' | 'leases'>;

/**
 * Refuses a put whose lease does not exist, whose deadline is not the key's own, or that keeps the value or the
 * lease of a missing key.
 */
export function checkPut(
  { key, lease, ignoreValue, ignoreLease }: Put,
  { keyspace, leases }: KeysAndLeases,
): Refused | null {
  if (isGrantedLease(lease) && leases.get(lease) === undefined) return leaseNotFound(lease);
  if (isDeadline(lease) && keyspace.get(key)?.lease !== lease) return otherDeadline(lease);
  const needsExistingKey = ignoreValue ?? ignoreLease;
  return needsExistingKey && keyspace.get(key) === undefined ? noKeyToKeep(key) : null;
}

/** Sets the key and its lease. `sub` orders the changes within `revision`. Returns the previous pair. */
export function putKey(
  { key, value, lease, ignoreValue, ignoreLease }: Put,
  { keyspace, leases }: KeysAndLeases,
  revision: number,
  sub = 0,
): Pair | undefined {
  const newLease = ignoreLease ? (keyspace.get(key)?.lease ?? NO_LEASE) : lease;
  const newValue = ignoreValue ? (keyspace.get(key)?.value ?? '') : value;
  const previous = keyspace.put(key, newValue, newLease, revision, sub);
  const oldLease = previous?.lease ?? NO_LEASE;
  if (oldLease !== newLease)
    leases.moveKey(key, (keyspace.find(key) as Item).id, oldLease, newLease);
  return previous;
}

/** Returns why the operations cannot be executed on the present state, or null if they can. */
export function checkSteps(
  operations: readonly SimpleOperation[],
  contents: KeysAndLeases,
): Refused | null {
  const { keyspace } = contents;
  for (const step of operations) {
    if (step.kind === 'delete') continue;
    const refusal = step.kind === 'put' ? checkPut(step, contents) : checkRevision(step, keyspace);
    if (refusal !== null) return refusal;
  }
  return checkDuplicateChanges(operations, (key) => keyspace.get(key) !== undefined);
}

function checkRevision(range: Range, keyspace: Keyspace): Refused | null {
  const { revision, negativeRevision, isHeld } = range;
  const { compacted, oldestHeld } = keyspace;
  // In etcd, the compacted revision is -1 until the first compaction.
  if (negativeRevision !== undefined && negativeRevision < (compacted || -1))
    return revisionCompacted(negativeRevision, compacted);
  if (revision > keyspace.revision) return revisionInFuture(revision, keyspace.revision);
  // A range with `isHeld` may also read compacted revisions that are still in memory.
  const isCompacted = revision !== NEWEST && revision < (isHeld ? oldestHeld : compacted);
  return isCompacted ? revisionCompacted(revision, compacted) : null;
}

/** Evaluates one compare. As in etcd, a compare of a range must be true for each key in it. */
export function* evaluateCompare(
  compare: Compare,
  keyspace: Keyspace,
  asOf: number,
): Steps<boolean> {
  const { counter } = keyspace;
  if (compare.end === null)
    return matchesKey(compare, keyspace.getAsOf(compare.key, asOf), counter);
  // A seek in an empty range is work too.
  counter.total++;
  let walk = keyspace.iterate(compare.key, exclusiveEnd(compare), asOf === NEWEST);
  let isFound = false;
  for (let item = walk.next(); item !== null; item = walk.next()) {
    const pair = visibleVersion(item, asOf);
    if (pair !== undefined && !matchesPair(compare, pair, counter)) return false;
    isFound ||= pair !== undefined;
    if (counter.left > 0) continue;
    // A write during the pause of a read invalidates the iterator, so a new iterator starts after this key.
    const resumeKey = `${item.key}\0`;
    yield;
    walk = keyspace.iterate(resumeKey, exclusiveEnd(compare), asOf === NEWEST);
  }
  return isFound || matchesMissingKey(compare);
}

/** Evaluates the compare of a single key. `pair` is undefined if the key is missing. */
export function matchesKey(
  compare: Compare,
  pair: StoredPair | undefined,
  counter: WorkCounter,
): boolean {
  counter.total += 1 + unitsOf(compare.key.length);
  return pair === undefined ? matchesMissingKey(compare) : matchesPair(compare, pair, counter);
}

/** For a missing key, all numbers count as 0. A comparison with its value always fails. */
function matchesMissingKey(compare: Compare): boolean {
  return compare.target !== 'value' && compareValues(0, compare.number, compare.result);
}

function matchesPair(compare: Compare, pair: StoredPair, counter: WorkCounter): boolean {
  const { target, result } = compare;
  if (target !== 'value') return compareValues(pair[TARGET_FIELDS[target]], compare.number, result);
  counter.total += unitsOf(Math.min(pair.valueLength, compare.value.length));
  // One byte beyond the expected length decides the order, so the rest of a long value is not copied.
  const length = Math.min(pair.valueLength, compare.value.length + 1);
  return compareValues(copies.read(pair.valueBytes, 0, length), compare.value, result);
}

export function compareValues<T extends LeaseId | string>(
  actual: T,
  expected: T,
  result: Compare['result'],
): boolean {
  switch (result) {
    case 'equal':
      return actual === expected;
    case 'not-equal':
      return actual !== expected;
    case 'greater':
      return actual > expected;
    case 'less':
      return actual < expected;
  }
}

/** Executes one operation on the state. Call `end` after the operation. */
export class Execution {
  readonly #contents: KeysAndLeases;
  readonly #keyspace: Keyspace;
  readonly #reader: AnswerReader;
  readonly #revisionBefore: number;
  readonly #asOf: number;
  /** How many keys were changed so far. This is the sub-revision of the next operation. */
  #changes = 0;

  /** Reads see revision `asOf`. `NEWEST` includes this operation's changes. `bytesMax` limits the returned pairs. */
  constructor(contents: KeysAndLeases, asOf = NEWEST, bytesMax?: number) {
    const { keyspace } = contents;
    this.#contents = contents;
    this.#keyspace = keyspace;
    this.#reader = new AnswerReader(keyspace, bytesMax);
    this.#revisionBefore = keyspace.revision;
    this.#asOf = asOf;
  }

  /** The revision to report. After the first change of a transaction, this is the transaction's new revision. */
  get revision(): number {
    return this.#changes > 0 ? this.#revisionBefore + 1 : this.#revisionBefore;
  }

  /** Whether the result omits pairs, because they exceed the size or work limit of `AnswerReader`. */
  get hasOmittedPairs(): boolean {
    return this.#reader.hasOmittedPairs;
  }

  *put(put: Put): Steps<PutResult> {
    if (this.#keyspace.counter.left <= 0) yield;
    const replaced = putKey(put, this.#contents, this.#revisionBefore + 1, this.#changes++);
    const previous = put.prevKv ? this.#reader.previousPair(replaced) : null;
    return { kind: 'put', revision: this.revision, previous };
  }

  range(range: Range): Steps<RangeResult> {
    return this.#reader.range(
      range,
      range.revision === NEWEST ? this.#asOf : range.revision,
      this.revision,
    );
  }

  *delete(deletion: Delete): Steps<DeleteResult> {
    const previous = deletion.prevKv ? yield* this.#reader.previousPairs(deletion) : [];
    yield* this.#detachFromLeases(deletion);
    const deleted = yield* this.#keyspace.remove(deletion, this.#revisionBefore + 1, this.#changes);
    this.#changes += deleted;
    return { kind: 'delete', revision: this.revision, deleted, previous };
  }

  *#detachFromLeases(range: KeyRange): Steps<void> {
    const { counter } = this.#keyspace;
    for (;;) {
      const count = this.#contents.leases.detachSome(range, Math.max(1, Math.ceil(counter.left)));
      if (count === 0) return;
      counter.total += count;
      if (counter.left <= 0) yield;
    }
  }

  /**
   * Deletes keys one by one, and detaches them from their leases. All deletions get sub-revision 0, so watches see the
   * deletions in the order of the keys. The caller may pass a set that shrinks meanwhile.
   */
  *deleteKeys(keys: Iterable<ByteString>): Steps<void> {
    const { counter } = this.#keyspace;
    for (const key of keys) {
      if (counter.left <= 0) yield;
      const range = { key, end: null };
      this.#contents.leases.detachSome(range, 1);
      this.#changes += yield* this.#keyspace.remove(range, this.#revisionBefore + 1);
      counter.total++;
    }
  }

  /** Increases the revision of the state by one if the operation changed anything. */
  end(): void {
    if (this.#changes > 0) this.#keyspace.completeRevision(this.revision);
  }
}
