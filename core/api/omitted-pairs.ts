/**
 * Restores the key-value pairs that a node has omitted from the response to a put, a delete or a transaction. A node
 * omits them if they are too large for one message, or if the write was a retry. The pairs are still in the history, so
 * the proxy and the library read them with ranges at a fixed revision.
 *
 * The functions are generators, so that this file does no I/O: they yield a request, and the caller passes the response
 * back.
 */
import {
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  type KeyValue,
  type RequestOp,
  type ResponseOp,
} from '../../proto/generated/messages.js';
import { copies, decode, decodeViews, encode, type Encodable } from '../protobuf/index.js';
import { METHODS } from './methods.js';

const OPERATIONS = {
  Put: ['requestPut', 'responsePut'],
  DeleteRange: ['requestDeleteRange', 'responseDeleteRange'],
  Txn: ['requestTxn', 'responseTxn'],
} as const;

/** The methods whose responses may lack pairs. */
export type PairsMethod = keyof typeof OPERATIONS;

export const mayOmitPairs = (name: string): name is PairsMethod => Object.hasOwn(OPERATIONS, name);

/** Yields encoded RangeRequests, and takes the whole RangeResponse to each. */
export type Reads<Result> = Generator<Uint8Array, Result, Uint8Array>;

type Pair = KeyValue<Uint8Array>;
type Request = Partial<RequestOp>;
type Response = Partial<ResponseOp<Uint8Array>>;

/** A put, a range or a delete that was executed. */
interface Step {
  readonly request: Request;
  readonly response: Response;
}

/** A range of keys. As in etcd, an empty `rangeEnd` means only `key`, and `\0` means all keys from `key` on. */
interface Keys {
  readonly key: string;
  readonly rangeEnd: string;
}

/** The response as a node sends it without pairs. Throws a `MalformedMessage`. */
export function withoutPairs(name: PairsMethod, payload: Uint8Array): Uint8Array {
  const message = decodeViews<object>(METHODS[name].response, payload);
  removePairs({ [OPERATIONS[name][1]]: message });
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
    responseRange.more ||= responseRange.kvs.length > 0;
    responseRange.kvs = [];
  }
  responseTxn?.responses.forEach(removePairs);
}

/**
 * Adds the omitted pairs to `partialResponse`, and encodes it. Returns null if the results of a transaction's
 * operations are missing too. With `serializable`, any node that has the revision may answer. Throws a
 * `MalformedMessage`.
 */
export function* withPairs(
  name: PairsMethod,
  request: Uint8Array,
  partialResponse: Uint8Array,
  serializable: boolean,
): Reads<Uint8Array | null> {
  const method = METHODS[name];
  const [requestField, responseField] = OPERATIONS[name];
  const message = decodeViews<{ header?: { revision: number } | undefined }>(
    method.response,
    partialResponse,
  );
  const steps = flattenSteps({
    request: { [requestField]: decode<unknown>(method.request, request) },
    response: { [responseField]: message },
  });
  if (steps === null || message.header === undefined) return null;
  const history = new History(steps, message.header.revision, serializable);
  for (const [at, step] of steps.entries()) yield* complete(step, at, history);
  return encode<object>(method.response, message);
}

/** Lists the operations of nested transactions in the order of their execution. Returns null if a result is missing. */
function flattenSteps(step: Step): Step[] | null {
  const [txn, result] = [step.request.requestTxn, step.response.responseTxn];
  if (txn === undefined || result === undefined) return [step];
  const branch = result.succeeded ? txn.success : txn.failure;
  if (branch.length !== result.responses.length) return null;
  const inner = branch.map((request, at) =>
    flattenSteps({ request, response: result.responses[at] ?? {} }),
  );
  return inner.every((steps) => steps !== null) ? inner.flat() : null;
}

/** Reads the missing pairs of the step with the index `at`, and puts them into its response. */
function* complete({ request, response }: Step, at: number, history: History): Reads<void> {
  const { requestPut: put, requestDeleteRange: deletion, requestRange: range } = request;
  const { responsePut, responseDeleteRange, responseRange } = response;
  if (put?.prevKv && responsePut && responsePut.prevKv === undefined) {
    [responsePut.prevKv] = yield* history.pairsBefore(at, { key: put.key, rangeEnd: '' });
  }
  if (deletion?.prevKv && responseDeleteRange) {
    if (responseDeleteRange.prevKvs.length === responseDeleteRange.deleted) return;
    const { key, rangeEnd } = deletion;
    responseDeleteRange.prevKvs = yield* history.pairsBefore(at, { key, rangeEnd });
  }
  if (range && responseRange?.more && responseRange.kvs.length === 0) {
    const { kvs, more, count } = yield* history.range(at, range);
    // The result is encoded at once, because the objects of many ranges together may not fit into the heap.
    const encoded = encode(RangeResponse, { header: responseRange.header, kvs, more, count });
    Object.assign(response, { responseRange: encoded });
  }
}

type RangeResult = Pick<RangeResponse<Uint8Array>, 'kvs' | 'more' | 'count'>;

/** Reads the keys as each step has seen them. All changes of the steps have one revision, and a key changes only once. */
class History {
  /** For each step, the keys that it has changed, or null if it changed nothing. */
  readonly #changes: readonly (Keys | null)[];
  readonly #puts: readonly (string | undefined)[];
  /** The revisions before and after the write. */
  readonly #before: number;
  readonly #after: number;
  readonly #serializable: boolean;

  constructor(steps: readonly Step[], revision: number, serializable: boolean) {
    this.#changes = steps.map(changedKeys);
    this.#puts = steps.map(({ request }) => request.requestPut?.key);
    this.#before = this.#changes.some((keys) => keys !== null) ? revision - 1 : revision;
    this.#after = revision;
    this.#serializable = serializable;
  }

  *range(at: number, range: RangeRequest): Reads<RangeResult> {
    const touches = (keys: Keys | null): boolean => keys !== null && overlap(keys, range);
    if (range.revision > 0) return yield* this.#read(range, range.revision);
    if (!this.#changes.slice(0, at).some(touches)) return yield* this.#read(range, this.#before);
    if (!this.#changes.slice(at).some(touches)) return yield* this.#read(range, this.#after);
    // No revision has the keys as they were between the two changes.
    const keys = { key: range.key, rangeEnd: range.rangeEnd };
    const pairs = yield* this.pairsBefore(at, keys);
    for (const key of this.#puts.slice(0, at)) {
      if (key === undefined || !includes(keys, key)) continue;
      pairs.push(...(yield* this.#read({ key }, this.#after)).kvs);
    }
    return selectPairs(
      pairs.sort((left, right) => copies.compare(left.key, right.key)),
      range,
    );
  }

  /** The pairs from before the first step, without those that were changed before step `at`. */
  *pairsBefore(at: number, keys: Keys): Reads<Pair[]> {
    const { kvs } = yield* this.#read(keys, this.#before);
    const earlier = this.#changes
      .slice(0, at)
      .filter((each): each is Keys => each !== null && overlap(each, keys))
      .sort((left, right) => (left.key < right.key ? 1 : -1));
    if (earlier.length === 0) return kvs;
    // The pairs ascend, and `earlier` has its lowest key last. So a change that ends before a pair can be dropped.
    return kvs.filter((pair) => {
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
    });
  }

  *#read(range: Encodable<RangeRequest<Uint8Array>>, revision: number): Reads<RangeResult> {
    const serializable = this.#serializable;
    return decodeViews(
      RangeResponse,
      yield encode(RangeRequest, { ...range, revision, serializable }),
    );
  }
}

function changedKeys({ request: { requestPut, requestDeleteRange }, response }: Step): Keys | null {
  if (requestPut) return { key: requestPut.key, rangeEnd: '' };
  return (response.responseDeleteRange?.deleted ?? 0) > 0 ? (requestDeleteRange ?? null) : null;
}

function includes({ key, rangeEnd }: Keys, wanted: string): boolean {
  return rangeEnd === ''
    ? key === wanted
    : key <= wanted && (rangeEnd === '\0' || wanted < rangeEnd);
}

const overlap = (left: Keys, right: Keys): boolean =>
  includes(left, right.key) || includes(right, left.key);

const ORDERS: Readonly<Record<number, (left: Pair, right: Pair) => number>> = {
  [SortTarget.KEY]: (left, right) => copies.compare(left.key, right.key),
  [SortTarget.VERSION]: (left, right) => left.version - right.version,
  [SortTarget.CREATE]: (left, right) => left.createRevision - right.createRevision,
  [SortTarget.MOD]: (left, right) => left.modRevision - right.modRevision,
  [SortTarget.VALUE]: (left, right) => copies.compare(left.value, right.value),
};

/** What a node answers if the range has these pairs, which are in the order of their keys (core/kv/ranges/range-selection.ts). */
function selectPairs(pairs: readonly Pair[], range: RangeRequest): RangeResult {
  if (range.countOnly) return { kvs: [], more: false, count: pairs.length };
  const { sortOrder, sortTarget, minModRevision, minCreateRevision } = range;
  const limit = range.limit > 0 ? range.limit : Infinity;
  const hasFilters =
    minModRevision || range.maxModRevision || minCreateRevision || range.maxCreateRevision;
  // Like etcd: without a sort order or a filter, only the first `limit` + 1 pairs are sorted. A maximum of 0 is no
  // filter.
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
  found.sort((left, right) => sign * (ORDERS[sortTarget]?.(left, right) ?? 0));
  const applyKeysOnly = (pair: Pair): Pair =>
    range.keysOnly
      ? { ...pair, value: NO_VALUE, lease: sortTarget === SortTarget.VALUE ? pair.lease : 0 }
      : pair;
  return {
    kvs: found.slice(0, limit).map(applyKeysOnly),
    more: found.length > limit,
    count: pairs.length,
  };
}

const NO_VALUE = new Uint8Array(0);
