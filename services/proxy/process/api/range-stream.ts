/**
 * The parts of etcd's method RangeStream that both back ends share. RangeStream returns a range as several messages.
 * These functions refuse the same requests as etcd, and split an encoded response without decoding its key-value pairs.
 */
import { decodeViews, iterateFields, splitFields } from '#core/protobuf/index.js';
import { RangeRequest, SortOrder, SortTarget } from '#proto/generated/messages.js';
import { apiError } from './errors.js';

/** Throws a RelevoError for a request that etcd refuses, and a MalformedMessage for a request that can't be decoded. */
export function checkRangeStream(request: Uint8Array): void {
  const range = decodeViews(RangeRequest, request);
  const { key, sortOrder, sortTarget } = range;
  if (key.length === 0) throw apiError('empty-key');
  const isKnown = (values: object, value: number): boolean => Object.values(values).includes(value);
  if (!isKnown(SortOrder, sortOrder) || !isKnown(SortTarget, sortTarget))
    throw apiError('invalid-sort-option');
  const isByKey = sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY;
  if (sortOrder !== SortOrder.NONE && !isByKey) {
    throw apiError('unimplemented', 'RangeStream does not support custom sort orders');
  }
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  if (filters.some((revision) => revision !== 0)) {
    throw apiError('unimplemented', 'RangeStream does not support revision filters');
  }
}

/** The number of the field `kvs` in RangeResponse. */
const PAIRS_FIELD = 2;
/** As in etcd, a RangeStream with more pairs has more than one message. */
export const FIRST_MESSAGE_PAIRS_MAX = 10;
const FULL_MESSAGE_BYTES = 256 * 1024;

/** Returns a RangeResponse that has only the pairs of `response`. */
export function extractPairs(response: Uint8Array): Uint8Array {
  const pairs = splitFields(response).filter(({ number }) => number === PAIRS_FIELD);
  return Buffer.concat(pairs.map(({ whole }) => whole));
}

/**
 * Splits a RangeResponse into several responses, which are made on demand. Only the last response has other fields than
 * pairs.
 */
export function* splitPairs(response: Uint8Array): Iterable<Uint8Array> {
  const otherFields: Uint8Array[] = [];
  let pairs: Uint8Array[] = [];
  let pairCount = 0;
  let bytes = 0;
  for (const { number, whole } of iterateFields(response)) {
    if (number !== PAIRS_FIELD) {
      otherFields.push(whole);
      continue;
    }
    if (pairCount === FIRST_MESSAGE_PAIRS_MAX || bytes >= FULL_MESSAGE_BYTES) {
      yield Buffer.concat(pairs);
      pairs = [];
      bytes = 0;
    }
    pairs.push(whole);
    pairCount += 1;
    bytes += whole.length;
  }
  yield Buffer.concat([...otherFields, ...pairs]);
}
