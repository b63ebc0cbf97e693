/**
 * Restores the key-value pairs that a node has omitted from the response to a put, a delete or a transaction. A node
 * omits the pairs if they are too large for one message, or if the write was a retry. The pairs are still in the
 * history, so the proxy and the library read the pairs with ranges at a fixed revision.
 *
 * The functions are generators, so that this file does no I/O: they yield a request, and the caller passes the response
 * back. The pairs stay encoded, and in the parts in which they arrive (core/protobuf/parts.ts).
 */
import {
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  KeyValue,
  DeleteRangeResponse,
  PutResponse,
  TxnResponse,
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
  wrapInField,
  type Encodable,
} from '../protobuf/index.js';
import { METHODS } from './methods.js';

/**
 * The fields that hold each method in a transaction. With these fields, a single request is handled like an operation
 * of a transaction.
 */
const OPERATION_FIELDS = {
  Put: ['requestPut', 'responsePut'],
  DeleteRange: ['requestDeleteRange', 'responseDeleteRange'],
  Txn: ['requestTxn', 'responseTxn'],
} as const;

export type PairsMethod = keyof typeof OPERATION_FIELDS;

export const mayOmitPairs = (name: string): name is PairsMethod =>
  Object.hasOwn(OPERATION_FIELDS, name);

/**
 * A generator that yields encoded RangeRequests, and receives the parts of each response. The generator overwrites
 * these parts.
 */
export type Reads<Result> = Generator<Uint8Array, Result, readonly Uint8Array[]>;

/** The number of the field for pairs in the response to a range or a put, and to a delete. */
const PAIRS_FIELD = 2;
const DELETED_PAIRS_FIELD = 3;
/** The numbers of the field `responses` in a TxnResponse, and of the fields in a ResponseOp. */
const RESPONSES_FIELD = 3;
const RESPONSE_FIELDS = {
  responseRange: 1,
  responsePut: 2,
  responseDeleteRange: 3,
  responseTxn: 4,
};
/** The estimated memory of a decoded pair without its key and value. */
const DECODED_PAIR_BYTES = 384;

type Pair = KeyValue<Uint8Array>;
type Request = Partial<RequestOp>;
type Response = Partial<ResponseOp<Uint8Array>>;

/** A put, a range or a delete that was executed. */
interface Step {
  readonly request: Request;
  readonly response: Response;
}

/** A range of keys. As in etcd, an empty `rangeEnd` means only `key`, and `\0` means all keys from `key` on. */
interface KeyRange {
  readonly key: string;
  readonly rangeEnd: string;
}

/** Removes all pairs from an encoded response, as a node does. Throws a `MalformedMessage`. */
export function withoutPairs(name: PairsMethod, payload: Uint8Array): Uint8Array {
  const message = decodeViews<object>(METHODS[name].response, payload);
  removePairs({ [OPERATION_FIELDS[name][1]]: message });
  return encode<object>(METHODS[name].response, message);
}

function removePairs({
  responsePut,
  responseDeleteRange,
  responseRange,
  responseTxn,
}: Response): void {
  if (responsePut) responsePut.prevKv = undefined;
  if (responseDeleteRange) responseDeleteRange.prevKvs = [];
  if (responseRange) {
    // `more` without any pairs tells `restoreStep` that the pairs were omitted.
    responseRange.more ||= responseRange.kvs.length > 0;
    responseRange.kvs = [];
  }
  responseTxn?.responses.forEach(removePairs);
}

/**
 * Adds the omitted pairs to `partialResponse`, and encodes the complete response. Returns null if the results of a
 * transaction's operations are missing too. With `serializable`, any node that has the revision may answer. `reserve`
 * gets the size of any memory that is needed besides the parts, and may throw. Throws a `MalformedMessage`.
 */
export function* withPairs(
  name: PairsMethod,
  request: Uint8Array,
  partialResponse: Uint8Array,
  serializable: boolean,
  reserve?: (bytes: number) => void,
): Reads<Uint8Array[] | null> {
  const method = METHODS[name];
  const [requestField, responseField] = OPERATION_FIELDS[name];
  const message = decodeViews<{ header?: { revision: number } | undefined }>(
    method.response,
    partialResponse,
  );
  const response = { [responseField]: message };
  const steps = flattenSteps({
    request: { [requestField]: decode<unknown>(method.request, request) },
    response,
  });
  if (steps === null || message.header === undefined) return null;
  const history = new History(steps, message.header.revision, serializable, reserve);
  const encoded = new Map<Response, Uint8Array[]>();
  for (const [stepIndex, step] of steps.entries()) {
    encoded.set(step.response, yield* restoreStep(step, stepIndex, history));
  }
  return assemble(response, encoded);
}

/** Encodes a response from the encoded responses of its steps. */
function assemble(response: Response, steps: ReadonlyMap<Response, Uint8Array[]>): Uint8Array[] {
  const txn = response.responseTxn;
  if (txn === undefined) return steps.get(response) ?? [];
  const operations = txn.responses.flatMap((inner) => {
    const field = Object.entries(RESPONSE_FIELDS).find(([name]) => inner[name as keyof Response]);
    return wrapInField(RESPONSES_FIELD, field ? wrapInField(field[1], assemble(inner, steps)) : []);
  });
  return [encode(TxnResponse, { ...txn, responses: [] }), ...operations];
}

/** Lists the operations of nested transactions in the order of their execution. Returns null if a result is missing. */
function flattenSteps(step: Step): Step[] | null {
  const [txn, result] = [step.request.requestTxn, step.response.responseTxn];
  if (txn === undefined || result === undefined) return [step];
  const branch = result.succeeded ? txn.success : txn.failure;
  if (branch.length !== result.responses.length) return null;
  const inner = branch.map((request, stepIndex) =>
    flattenSteps({ request, response: result.responses[stepIndex] ?? {} }),
  );
  return inner.every((steps) => steps !== null) ? inner.flat() : null;
}

/** Reads the missing pairs of one step, and returns its encoded response. */
function* restoreStep(
  { request, response }: Step,
  stepIndex: number,
  history: History,
): Reads<Uint8Array[]> {
  const { requestPut: put, requestDeleteRange: deletion, requestRange: range } = request;
  const { responsePut, responseDeleteRange, responseRange } = response;
  if (responsePut) {
    const outline = encode(PutResponse, responsePut);
    if (!put?.prevKv || responsePut.prevKv !== undefined) return [outline];
    return [outline, ...(yield* history.pairsBefore(stepIndex, { key: put.key, rangeEnd: '' }))];
  }
  if (responseDeleteRange) {
    const { header, deleted, prevKvs } = responseDeleteRange;
    if (!deletion?.prevKv || prevKvs.length === deleted)
      return [encode(DeleteRangeResponse, responseDeleteRange)];
    const { key, rangeEnd } = deletion;
    const pairs = yield* history.pairsBefore(stepIndex, { key, rangeEnd }, DELETED_PAIRS_FIELD);
    return [encode(DeleteRangeResponse, { header, deleted }), ...pairs];
  }
  if (!range || !responseRange?.more || responseRange.kvs.length > 0)
    return [encode(RangeResponse, responseRange ?? {})];
  const { pairs, more, count } = yield* history.range(stepIndex, range);
  return [
    encode(RangeResponse, { header: responseRange.header }),
    ...pairs,
    encode(RangeResponse, { more, count }),
  ];
}

interface RangeResult {
  /** Each part has any number of encoded fields with one pair each. */
  readonly pairs: Uint8Array[];
  readonly more: boolean;
  readonly count: number;
}

type PairFilter = (encodedPair: Uint8Array) => boolean;

/** Moves the wanted pairs to the start of their parts, and gives them the number `field`. */
function extractInPlace(
  parts: readonly Uint8Array[],
  field: number,
  isWanted?: PairFilter,
): RangeResult {
  const otherFields: number[] = [];
  const pairs = parts.map((part) => {
    let length = 0;
    for (const { number, whole, content } of iterateFields(part)) {
      if (number !== PAIRS_FIELD) otherFields.push(...whole);
      else if (isWanted?.(content) !== false) {
        part.set(whole, length);
        part[length] = field * 8 + DELIMITED;
        length += whole.length;
      }
    }
    return part.subarray(0, length);
  });
  const { more, count } = decode(RangeResponse, Uint8Array.from(otherFields));
  return { pairs, more, count };
}

/**
 * Reads the keys as each step saw them. All changes of a write share one revision, and each key changes at most once.
 */
class History {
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

  *range(stepIndex: number, range: RangeRequest): Reads<RangeResult> {
    const touches = (keys: KeyRange | null): boolean => keys !== null && overlap(keys, range);
    if (range.revision > 0) return yield* this.#read(range, range.revision);
    if (!this.#changes.slice(0, stepIndex).some(touches))
      return yield* this.#read(range, this.#revisionBefore);
    if (!this.#changes.slice(stepIndex).some(touches))
      return yield* this.#read(range, this.#revisionAfter);
    // Steps before and after this one changed the range, so no revision shows what this step saw. The range is rebuilt
    // from the revisions before and after the write.
    const keys = { key: range.key, rangeEnd: range.rangeEnd };
    const parts = yield* this.pairsBefore(stepIndex, keys);
    for (const key of this.#putKeys.slice(0, stepIndex)) {
      if (key === undefined || !includes(keys, key)) continue;
      parts.push(...(yield* this.#read({ key }, this.#revisionAfter)).pairs);
    }
    // Sorting needs an object for each pair, and its result is a copy.
    this.#reserve?.(totalLength(parts));
    const pairs = parts.flatMap((part) => {
      const { kvs } = decodeViews(RangeResponse, part);
      this.#reserve?.(kvs.length * DECODED_PAIR_BYTES);
      return kvs;
    });
    return selectPairs(
      pairs.sort((left, right) => copies.compare(left.key, right.key)),
      range,
    );
  }

  /** The pairs from before the first step, without those that were changed before step `stepIndex`. */
  *pairsBefore(stepIndex: number, keys: KeyRange, field = PAIRS_FIELD): Reads<Uint8Array[]> {
    const earlier = this.#changes
      .slice(0, stepIndex)
      .filter((each): each is KeyRange => each !== null && overlap(each, keys))
      .sort((left, right) => (left.key < right.key ? 1 : -1));
    // The pairs ascend, and `earlier` has its lowest key last. So a change that ends before a pair can be dropped.
    const isUnchanged: PairFilter = (encodedPair) => {
      if (earlier.length === 0) return true;
      const pair = decodeViews(KeyValue, encodedPair);
      const key = copies.read(pair.key, 0, pair.key.length);
      for (
        let next = earlier.at(-1);
        next !== undefined && next.key <= key;
        next = earlier.at(-1)
      ) {
        if (includes(next, key)) return false;
        earlier.pop();
      }
      return true;
    };
    return (yield* this.#read(keys, this.#revisionBefore, field, isUnchanged)).pairs;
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
