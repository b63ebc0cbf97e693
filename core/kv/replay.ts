/** Builds the result of a put, range, delete or transaction again. The data that it has read is taken from the history. */
import { AnswerReader } from './answer-reader.js';
import type { Remembered } from './cached-answer.js';
import {
  perform,
  stepsOf,
  type OperationExecutor,
  type ResultOf,
  type Simple,
} from './execution.js';
import { inRange, type Keyspace } from './keyspace.js';
import type {
  ByteString,
  Delete,
  DeleteResult,
  KeyRange,
  Operation,
  Put,
  PutResult,
  Range,
  RangeResult,
} from './types.js';
import type { Steps } from './work.js';

/** Data that was compacted since then is left out. Returns null if this cannot be the operation that was executed. */
export function* replay<Given extends Operation>(
  operation: Given,
  details: Required<Remembered>,
  keyspace: Keyspace,
): Steps<ResultOf<Given> | null> {
  const { steps, txns } = stepsOf(operation, details.branches);
  const deletes = steps.filter(({ kind }) => kind === 'delete').length;
  if (deletes !== details.counts.length || txns !== details.branches.length) return null;
  const executor = new Replay(keyspace, details, steps);
  const result = yield* perform(operation, details.branches[Symbol.iterator](), executor);
  return (executor.gone ? { ...result, readGone: true } : result) as ResultOf<Given>;
}

class Replay implements OperationExecutor {
  readonly #keyspace: Keyspace;
  readonly #reader: AnswerReader;
  readonly #after: number;
  /** The revision before the operation. */
  readonly #before: number;
  readonly #counts: Iterator<number>;
  /** The ranges that earlier steps have changed. There, a step saw the new revision of the operation itself. */
  readonly #written: KeyRange[] = [];
  /** The keys that later steps put. If an earlier step has deleted such a key, it did not exist before either. */
  readonly #unwritten: Set<ByteString>;
  #changed = false;
  #isCompacted = false;

  constructor(keyspace: Keyspace, details: Required<Remembered>, steps: readonly Simple[]) {
    this.#keyspace = keyspace;
    this.#reader = new AnswerReader(keyspace);
    this.#after = details.revision;
    this.#unwritten = new Set(steps.filter(({ kind }) => kind === 'put').map(({ key }) => key));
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
    this.#unwritten.delete(put.key);
    return { kind: 'put', revision: this.#after, previous: this.#reader.one(previous) };
  }

  *range(range: Range): Steps<RangeResult> {
    if (this.#isLost(range.revision === 0 ? this.#before : range.revision)) {
      // Without `more`, it would pass for an empty range (`outline.ts`).
      return { kind: 'range', revision: this.revision, pairs: [], more: true, count: 0 };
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
    !this.#unwritten.has(key) && this.#written.some((range) => inRange(key, range))
      ? this.#after
      : this.#before;

  #isLost(revision: number): boolean {
    const isLost = revision < this.#keyspace.compacted;
    if (isLost) this.#isCompacted = true;
    return isLost;
  }
}
