/**
 * Reads the keys as each step of a finished write saw them, for `omitted-pairs.ts`. All changes of a write share one
 * revision, and each key changes at most once. So a step saw each key as it was either before or after the write.
 */
import {
  KeyValue,
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  type RequestOp,
  type ResponseOp,
} from '#proto/generated/messages.js';
import {
  copies,
  decode,
  decodeViews,
  DELIMITED,
  encode,
  iterateFields,
  totalLength,
  type Encodable,
} from '../protobuf/index.js';

/**
 * A generator that yields encoded RangeRequests, and receives the parts of each response. The generator overwrites
 * these parts.
 */
export type Reads<Result> = Generator<Uint8Array, Result, readonly Uint8Array[]>;

/** The number of the field for pairs in the response to a range or a put. */
const PAIRS_FIELD = 2;
/** The estimated memory of a decoded pair without its key and value. */
const DECODED_PAIR_BYTES = 384;

type Pair = KeyValue<Uint8Array>;
type Request = Partial<RequestOp>;
export type Response = Partial<ResponseOp<Uint8Array>>;

/** A put, a range or a delete that was executed. */
export interface Step {
  readonly request: Request;
  readonly response: Response;
}

/** A range of keys. As in etcd, an empty `rangeEnd` means only `key`, and `\0` means all keys from `key` on. */
interface KeyRange {
  readonly key: string;
  readonly rangeEnd: string;
}

interface RangeResult {
  /** Each part has any number of encoded fields with one pair each. */
  readonly pairs: Uint8Array[];
  readonly more: boolean;
  readonly count: number;
}

type PairFilter = (encodedPair: Uint8Array) => boolean;

export class StepReader {
  /** For each step, the keys that it has changed, or null if it changed nothing. */
  readonly #changes: readonly (KeyRange | null)[];
  readonly #putKeys: readonly (string | undefined)[];
  readonly #revisionBefore: number;
  readonly #revisionAfter: number;
  readonly #serializable: boolean;
  readonly #reserve: ((bytes: number) => void) | undefined;

  constructor(
    steps: readonly Step[],
    revision: number,
    serializable: boolean,
    reserve?: (bytes: number) => void,
  ) {
    this.#reserve = reserve;
    this.#changes = steps.map(changedKeys);
    this.#putKeys = steps.map(({ request }) => request.requestPut?.key);
    this.#revisionBefore = this.#changes.some((keys) => keys !== null) ? revision - 1 : revision;
    this.#revisionAfter = revision;
    this.#serializable = serializable;
  }

  /**
   * Returns the result of the range at `stepIndex`. Suppose that this transaction has made revision 8:
   * 1. range a..z: no earlier step has changed these keys, so revision 7 has the result.
   * 2. put a
   * 3. range a..z: it saw the new a and the old b. No revision has both, so the result is rebuilt from 7 and 8.
   * 4. delete b
   * 5. range a..z: no later step has changed these keys, so revision 8 has the result.
   */
  *range(stepIndex: number, range: RangeRequest): Reads<RangeResult> {
    if (range.revision > 0) return yield* this.#read(range, range.revision);

    const touches = (keys: KeyRange | null): boolean => keys !== null && overlap(keys, range);
    const isChangedEarlier = this.#changes.slice(0, stepIndex).some(touches);
    if (!isChangedEarlier) return yield* this.#read(range, this.#revisionBefore);
    const isChangedLater = this.#changes.slice(stepIndex).some(touches);
    if (!isChangedLater) return yield* this.#read(range, this.#revisionAfter);

    // Rebuild the range: the old pairs that were still unchanged, and the pairs of the earlier puts.
    const keys = { key: range.key, rangeEnd: range.rangeEnd };
    const parts = yield* this.pairsBefore(stepIndex, keys);
    for (const key of this.#putKeys.slice(0, stepIndex)) {
      if (key === undefined || !includes(keys, key)) continue;
      const { pairs } = yield* this.#read({ key }, this.#revisionAfter);
      parts.push(...pairs);
    }
    return selectPairs(this.#decodeSorted(parts), range);
  }

  #decodeSorted(parts: readonly Uint8Array[]): Pair[] {
    // Sorting needs an object for each pair, and its result is a copy.
    this.#reserve?.(totalLength(parts));
    const pairs = parts.flatMap((part) => {
      const { kvs } = decodeViews(RangeResponse, part);
      this.#reserve?.(kvs.length * DECODED_PAIR_BYTES);
      return kvs;
    });
    return pairs.sort((left, right) => copies.compare(left.key, right.key));
  }

  /** The pairs from before the first step, without those that were changed before step `stepIndex`. */
  *pairsBefore(stepIndex: number, keys: KeyRange, field = PAIRS_FIELD): Reads<Uint8Array[]> {
    const earlier = this.#changes
      .slice(0, stepIndex)
      .filter((each): each is KeyRange => each !== null && overlap(each, keys));
    const { pairs } = yield* this.#read(keys, this.#revisionBefore, field, sweepOutside(earlier));
    return pairs;
  }

  *#read(
    range: Encodable<RangeRequest<Uint8Array>>,
    revision: number,
    field = PAIRS_FIELD,
    isWanted?: PairFilter,
  ): Reads<RangeResult> {
    const serializable = this.#serializable;
    const parts = yield encode(RangeRequest, { ...range, revision, serializable });
    return extractInPlace(parts, field, isWanted);
  }
}

/** Moves the wanted pairs to the start of their parts, and gives them the number `field`. */
function extractInPlace(
  parts: readonly Uint8Array[],
  field: number,
  isWanted?: PairFilter,
): RangeResult {
  // A field begins with its tag. For numbers below 16, the tag is one byte, so it can be replaced in place.
  const tag = field * 8 + DELIMITED;

  const otherFields: number[] = [];
  const pairs = parts.map((part) => {
    let length = 0;
    for (const { number, whole, content } of iterateFields(part)) {
      if (number !== PAIRS_FIELD) otherFields.push(...whole);
      else if (isWanted?.(content) !== false) {
        part.set(whole, length);
        part[length] = tag;
        length += whole.length;
      }
    }
    return part.subarray(0, length);
  });

  const { more, count } = decode(RangeResponse, Uint8Array.from(otherFields));
  return { pairs, more, count };
}

/**
 * Returns a filter that accepts the pairs outside all `ranges`. It sweeps over the keys once, and uses up the array. So
 * it must get the pairs in ascending order.
 */
function sweepOutside(ranges: KeyRange[]): PairFilter {
  // The lowest range comes last, where it is cheap to remove.
  ranges.sort((left, right) => (left.key < right.key ? 1 : -1));

  return (encodedPair) => {
    if (ranges.length === 0) return true;
    const pair = decodeViews(KeyValue, encodedPair);
    const key = copies.read(pair.key, 0, pair.key.length);

    let lowest = ranges.at(-1);
    while (lowest !== undefined && lowest.key <= key) {
      if (includes(lowest, key)) return false;
      // This range ends before the key, and so before all further keys.
      ranges.pop();
      lowest = ranges.at(-1);
    }
    return true;
  };
}

function changedKeys({
  request: { requestPut, requestDeleteRange },
  response,
}: Step): KeyRange | null {
  if (requestPut) return { key: requestPut.key, rangeEnd: '' };
  return (response.responseDeleteRange?.deleted ?? 0) > 0 ? (requestDeleteRange ?? null) : null;
}

function includes({ key, rangeEnd }: KeyRange, wanted: string): boolean {
  return rangeEnd === ''
    ? key === wanted
    : key <= wanted && (rangeEnd === '\0' || wanted < rangeEnd);
}

const overlap = (left: KeyRange, right: KeyRange): boolean =>
  includes(left, right.key) || includes(right, left.key);

const COMPARATORS: Readonly<Record<number, (left: Pair, right: Pair) => number>> = {
  [SortTarget.KEY]: (left, right) => copies.compare(left.key, right.key),
  [SortTarget.VERSION]: (left, right) => left.version - right.version,
  [SortTarget.CREATE]: (left, right) => left.createRevision - right.createRevision,
  [SortTarget.MOD]: (left, right) => left.modRevision - right.modRevision,
  [SortTarget.VALUE]: (left, right) => copies.compare(left.value, right.value),
};

/** Filters, sorts and limits pairs like a node (core/kv/ranges/range-selection.ts). The pairs must be sorted by key. */
function selectPairs(pairs: readonly Pair[], range: RangeRequest): RangeResult {
  if (range.countOnly) return { pairs: [], more: false, count: pairs.length };

  const { sortOrder, sortTarget, minModRevision, minCreateRevision } = range;
  const limit = range.limit > 0 ? range.limit : Infinity;
  const hasFilters =
    minModRevision || range.maxModRevision || minCreateRevision || range.maxCreateRevision;
  // As in etcd, without a sort order or a filter, only the first `limit` + 1 pairs are sorted.
  const candidates =
    sortOrder === SortOrder.NONE && !hasFilters ? pairs.slice(0, limit + 1) : pairs;
  const found = candidates.filter(
    ({ modRevision, createRevision }) =>
      modRevision >= minModRevision &&
      modRevision <= (range.maxModRevision || Infinity) &&
      createRevision >= minCreateRevision &&
      createRevision <= (range.maxCreateRevision || Infinity),
  );

  const sign = sortOrder === SortOrder.DESCEND ? -1 : 1;
  found.sort((left, right) => sign * (COMPARATORS[sortTarget]?.(left, right) ?? 0));

  // As on a node, `keysOnly` also drops the lease, unless the pairs are sorted by value.
  const applyKeysOnly = (pair: Pair): Pair =>
    range.keysOnly
      ? { ...pair, value: NO_VALUE, lease: sortTarget === SortTarget.VALUE ? pair.lease : 0 }
      : pair;
  return {
    pairs: [encode(RangeResponse, { kvs: found.slice(0, limit).map(applyKeysOnly) })],
    more: found.length > limit,
    count: pairs.length,
  };
}

const NO_VALUE = new Uint8Array(0);
