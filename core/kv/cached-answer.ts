/**
 * Builds the answer to a write that was executed before. Only the revision, the branches and the counts are stored. The
 * data that the write read is taken from the history.
 */
import { AnswerReader, rangeResult } from './answer-reader.js';
import { perform, stepsOf } from './execution.js';
import type { Branches, OperationExecutor, Simple } from './execution.js';
import { inRange, type Keyspace } from './keyspace.js';
import type {
  Applied,
  ByteString,
  Delete,
  DeleteResult,
  KeyRange,
  Operation,
  Put,
  PutResult,
  Range,
  RangeResult,
  RefusalCode,
  WriteOperation,
} from './types.js';
import type { Steps } from './work.js';

/**
 * What a session stores for each unconfirmed answer: the code of a refusal, the revision of a single put, range, revoke
 * or compaction, the id of a granted lease, or the details of any other operation.
 */
export type Answer = RefusalCode | number | DetailedAnswer;

/** An answer belongs to one request. */
export interface StoredAnswer {
  /** The checksum of that request. */
  readonly sum: number;
  readonly answer: Answer;
}

export interface DetailedAnswer {
  /** The revision of the state after the operation. */
  readonly revision: number;
  /** How many keys each delete removed, in order. */
  readonly counts: readonly number[];
  readonly branches: Branches;
}

/** What an answer takes in its session; what the object and the lists of the details add; one count or branch. */
const MEMORY_OF_ANSWER = 100;
const MEMORY_OF_DETAILS = 150;
const MEMORY_OF_DETAIL = 8;

/** Approximately how much memory a stored answer takes, in bytes. */
export function memoryOfAnswer(answer: Answer): number {
  if (typeof answer !== 'object') return MEMORY_OF_ANSWER;
  const details = answer.counts.length + answer.branches.length;
  return MEMORY_OF_ANSWER + MEMORY_OF_DETAILS + details * MEMORY_OF_DETAIL;
}

/** The most that `memoryOfAnswer` can be for this operation, whichever branches it takes. */
export function memoryOfAnswerTo(operation: WriteOperation): number {
  if (operation.kind !== 'txn' && operation.kind !== 'delete') return MEMORY_OF_ANSWER;
  return MEMORY_OF_ANSWER + MEMORY_OF_DETAILS + detailsOf(operation) * MEMORY_OF_DETAIL;
}

function detailsOf(operation: Operation): number {
  if (operation.kind !== 'txn') return operation.kind === 'delete' ? 1 : 0;
  const sum = (branch: readonly Operation[]): number =>
    branch.reduce((details, each) => details + detailsOf(each), 0);
  return 1 + Math.max(sum(operation.success), sum(operation.failure));
}

/**
 * Returns the original result, without data that has been compacted since then. Returns null if this cannot be the
 * operation that was answered.
 */
export function* rebuildAnswer(
  operation: WriteOperation,
  answer: number | DetailedAnswer,
  keyspace: Keyspace,
): Steps<Applied | null> {
  switch (operation.kind) {
    case 'grant': {
      if (typeof answer !== 'number') return null;
      return { kind: 'grant', revision: keyspace.revision, lease: answer, ttl: operation.ttl };
    }
    case 'revoke':
    case 'compact':
    case 'auth':
      return typeof answer === 'number' ? { kind: operation.kind, revision: answer } : null;
    default:
      return yield* recallOperation(operation, answer, keyspace);
  }
}

/** The original result without the data that the write has read. */
export function withoutData(operation: WriteOperation, answer: number | DetailedAnswer): Applied {
  const details = typeof answer === 'number' ? null : answer;
  const revision = typeof answer === 'number' ? answer : answer.revision;
  const gone = { revision, readGone: true } as const;
  switch (operation.kind) {
    case 'put':
      return { ...gone, kind: 'put', previous: null };
    case 'range':
      return { ...gone, kind: 'range', pairs: [], more: false, count: 0 };
    case 'delete':
      return { ...gone, kind: 'delete', deleted: details?.counts[0] ?? 0, previous: [] };
    case 'txn':
      return { ...gone, kind: 'txn', succeeded: details?.branches[0] === true, results: [] };
    case 'grant':
      // What a grant stores is the id of the lease.
      return { kind: 'grant', revision: 0, lease: revision, ttl: operation.ttl };
    default:
      return { kind: operation.kind, revision };
  }
}

function* recallOperation(
  operation: Operation,
  answer: number | DetailedAnswer,
  keyspace: Keyspace,
): Steps<Applied | null> {
  const details =
    typeof answer === 'number' ? { revision: answer, counts: [], branches: [] } : answer;
  const { steps, txns } = stepsOf(operation, details.branches);
  const deletes = steps.filter(({ kind }) => kind === 'delete').length;
  if (deletes !== details.counts.length || txns !== details.branches.length) return null;
  const rebuilder = new AnswerRebuilder(keyspace, details, steps);
  const path = details.branches[Symbol.iterator]();
  const result = yield* perform(operation, path, rebuilder);
  return rebuilder.gone ? { ...result, readGone: true } : result;
}

class AnswerRebuilder implements OperationExecutor {
  readonly #keyspace: Keyspace;
  readonly #reader: AnswerReader;
  readonly #after: number;
  /** The revision before the operation. */
  readonly #before: number;
  readonly #counts: Iterator<number>;
  /** The ranges that earlier steps have changed. There, a step saw the new revision of the operation itself. */
  readonly #written: KeyRange[] = [];
  #changed = false;
  #isCompacted = false;

  constructor(keyspace: Keyspace, details: DetailedAnswer, steps: readonly Simple[]) {
    this.#keyspace = keyspace;
    this.#reader = new AnswerReader(keyspace);
    this.#after = details.revision;
    this.#counts = details.counts[Symbol.iterator]();
    const changed =
      steps.some((step) => step.kind === 'put') || details.counts.some((count) => count > 0);
    this.#before = changed ? details.revision - 1 : details.revision;
  }

  get revision(): number {
    return this.#changed ? this.#after : this.#before;
  }

  /** True if data that was read is compacted, or is too large for one answer. */
  get gone(): boolean {
    return this.#isCompacted || this.#reader.isOver;
  }

  *put(put: Put): Steps<PutResult> {
    if (this.#keyspace.counter.left <= 0) yield;
    const isThere = put.prevKv && !this.#isLost(this.#before);
    const previous = isThere ? this.#keyspace.getAsOf(put.key, this.#before) : undefined;
    this.#changed = true;
    this.#written.push({ key: put.key, end: null });
    return { kind: 'put', revision: this.#after, previous: this.#reader.one(previous) };
  }

  *range(range: Range): Steps<RangeResult> {
    if (this.#isLost(range.revision === 0 ? this.#before : range.revision)) {
      return rangeResult(range, [], 0, this.revision);
    }
    const at = range.revision === 0 ? this.#seen : range.revision;
    return yield* this.#reader.range(range, at, this.revision);
  }

  *delete(deletion: Delete): Steps<DeleteResult> {
    const deleted = this.#counts.next().value as number;
    const isThere = deletion.prevKv && deleted > 0 && !this.#isLost(this.#before);
    const previous = isThere ? yield* this.#reader.previous(deletion, this.#seen) : [];
    if (deleted > 0) this.#changed = true;
    this.#written.push(deletion);
    return { kind: 'delete', revision: this.revision, deleted, previous };
  }

  /** The revision at which the current step saw a key. */
  readonly #seen = (key: ByteString): number =>
    this.#written.some((range) => inRange(key, range)) ? this.#after : this.#before;

  #isLost(revision: number): boolean {
    const isLost = revision < this.#keyspace.compacted;
    if (isLost) this.#isCompacted = true;
    return isLost;
  }
}
