/**
 * Executes puts, ranges, deletes and transactions on the keys, for the files in `operations/` and for `reads.ts`.
 *
 * A write has three stages, and only the last one changes keys. So a refusal needs no rollback.
 * 1. `chooseBranches` evaluates all compares, also those of inner transactions (`compares.ts`).
 * 2. `checkOperations` checks the puts, ranges and deletes of the chosen branches.
 * 3. `perform` executes them. All their changes get the same revision.
 *
 * The generators yield when `counter.left`, their budget of work, is used up (`work.ts`).
 */
import { isDeadline, isGrantedLease } from '../api/reserved.js';
import { checkCompareWork, chooseBranches, type Branches } from './compares.js';
import { AnswerReader } from './ranges/answer-reader.js';
import type { Item } from './data/item.js';
import { NEWEST, type Keyspace } from './data/keyspace.js';
import type { ResultOf } from './sessions/outline.js';
import {
  revisionCompacted,
  revisionInFuture,
  noKeyToKeep,
  leaseNotFound,
  otherDeadline,
} from './refusal.js';
import { checkQuota, type State } from './state.js';
import {
  NO_LEASE,
  type ByteString,
  type LeaseId,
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
import type { Steps } from './work.js';

/** An operation that contains no others. */
export type SimpleOperation = Put | Range | Delete;

type KeysAndLeases = Pick<State, 'keyspace' | 'leases'>;

/** Executes a put, range, delete or transaction as one revision. A refusal changes nothing. */
export function* transact<Given extends Operation>(
  operation: Given,
  state: State,
): Steps<ResultOf<Given> | Refused> {
  const requestRefusal = checkRequest(operation, state);
  if (requestRefusal !== null) return requestRefusal;

  const branches = yield* chooseBranches(operation, state.keyspace);
  const chosen = listChosenOperations(operation, branches);
  const branchRefusal = checkOperations(chosen, state) ?? checkCopyQuota(chosen, state);
  if (branchRefusal !== null) return branchRefusal;

  const execution = new Execution(state);
  const result = yield* perform(operation, branches[Symbol.iterator](), execution);
  execution.end();

  const answer = execution.hasOmittedPairs ? { ...result, pairsOmitted: true } : result;
  return answer as ResultOf<Given>;
}

/** Makes the checks that do not depend on the chosen branches. */
function checkRequest(operation: Operation, state: State): Refused | null {
  const invalid = validateOperation(operation);
  if (invalid !== null) return invalid;

  const overQuota = addsData(operation) ? checkQuota(state) : null;
  return overQuota ?? checkCompareWork(operation, state.keyspace);
}

/**
 * Checks the quota for puts with `ignoreValue`. Each such put copies a value, so a small transaction could double the
 * data.
 */
function checkCopyQuota(operations: readonly SimpleOperation[], state: State): Refused | null {
  let bytes = 0;
  for (const operation of operations) {
    if (operation.kind === 'put' && operation.ignoreValue)
      bytes += state.keyspace.get(operation.key)?.valueLength ?? 0;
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

/** Executes a checked operation. Each transaction in it takes the next outcome from `branches`. */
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

/** Returns the puts, ranges and deletes in the chosen branches, in order. */
export function listChosenOperations(
  operation: Operation,
  branches: Branches,
): readonly SimpleOperation[] {
  const operations: SimpleOperation[] = [];
  let txnIndex = 0;
  const visit = (each: Operation): void => {
    if (each.kind !== 'txn') {
      operations.push(each);
      return;
    }
    const succeeded = branches[txnIndex] === true;
    txnIndex += 1;
    for (const next of succeeded ? each.success : each.failure) visit(next);
  };

  visit(operation);
  return operations;
}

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
export function checkOperations(
  operations: readonly SimpleOperation[],
  contents: KeysAndLeases,
): Refused | null {
  const { keyspace } = contents;
  for (const operation of operations) {
    if (operation.kind === 'delete') continue;
    const refusal =
      operation.kind === 'put' ? checkPut(operation, contents) : checkRevision(operation, keyspace);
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

/** Executes one operation on the state. Call `end` after the operation. */
export class Execution {
  readonly #contents: KeysAndLeases;
  readonly #keyspace: Keyspace;
  readonly #reader: AnswerReader;
  readonly #revisionBefore: number;
  readonly #asOf: number;
  /** How many keys were changed so far. This is the sub-revision of the next operation. */
  #changeCount = 0;

  /** Reads see revision `asOf`. `NEWEST` includes this operation's changes. `bytesMax` limits the returned pairs. */
  constructor(contents: KeysAndLeases, asOf = NEWEST, bytesMax?: number) {
    const { keyspace } = contents;
    this.#contents = contents;
    this.#keyspace = keyspace;
    this.#reader = new AnswerReader(keyspace, bytesMax);
    this.#revisionBefore = keyspace.revision;
    this.#asOf = asOf;
  }

  /** The revision that all changes of this operation get. */
  get #newRevision(): number {
    return this.#revisionBefore + 1;
  }

  /** The revision to report. After the first change of a transaction, this is the transaction's new revision. */
  get revision(): number {
    return this.#changeCount > 0 ? this.#newRevision : this.#revisionBefore;
  }

  /** Whether the result omits pairs, because they exceed the size or work limit of `AnswerReader`. */
  get hasOmittedPairs(): boolean {
    return this.#reader.hasOmittedPairs;
  }

  *put(put: Put): Steps<PutResult> {
    if (this.#keyspace.counter.left <= 0) yield;

    const sub = this.#changeCount;
    this.#changeCount += 1;
    const replaced = putKey(put, this.#contents, this.#newRevision, sub);

    const previous = put.prevKv ? this.#reader.previousPair(replaced) : null;
    return { kind: 'put', revision: this.revision, previous };
  }

  range(range: Range): Steps<RangeResult> {
    const asOf = range.revision === NEWEST ? this.#asOf : range.revision;
    return this.#reader.range(range, asOf, this.revision);
  }

  *delete(deletion: Delete): Steps<DeleteResult> {
    const previous = deletion.prevKv ? yield* this.#reader.previousPairs(deletion) : [];

    yield* this.#detachFromLeases(deletion);
    const deleted = yield* this.#keyspace.remove(deletion, this.#newRevision, this.#changeCount);
    this.#changeCount += deleted;
    return { kind: 'delete', revision: this.revision, deleted, previous };
  }

  *#detachFromLeases(range: KeyRange): Steps<void> {
    const { counter } = this.#keyspace;
    for (;;) {
      const keysMax = Math.max(1, Math.ceil(counter.left));
      const count = this.#contents.leases.detachSome(range, keysMax);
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
      this.#changeCount += yield* this.#keyspace.remove(range, this.#newRevision);
      counter.total++;
    }
  }

  /** Increases the revision of the state by one if the operation changed anything. */
  end(): void {
    if (this.#changeCount > 0) this.#keyspace.completeRevision(this.revision);
  }
}
