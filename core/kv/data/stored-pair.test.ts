import fc from 'fast-check';
import { KeyValue, RangeResponse } from '#proto/generated/messages.js';
import { encode, int64Of } from '../../protobuf/index.js';
import { encodeResponse } from '../operations/index.js';
import { range } from '../testing/driver.js';
import { fromBytes } from '../text/conversions.js';
import {
  compareKeyAt,
  encodable,
  encodedBytesOf,
  plainPair,
  StoredPair,
  writePair,
} from './stored-pair.js';
import type { Pair } from '../types.js';
import { sized } from '#testing/jest/size.js';

const count = fc.oneof(fc.nat(200), fc.maxSafeNat());
/** Many have a long common start. */
const keys = fc
  .tuple(fc.constantFrom(0, 126, 128, 20_000), fc.uint8Array({ minLength: 1, maxLength: 3 }))
  .map(([common, rest]) => '\xff'.repeat(common) + fromBytes(rest.map((byte) => byte | 0x7e)));
const pairs = fc.record<Pair>({
  key: keys,
  value: fc.uint8Array({ maxLength: 300 }).map(fromBytes),
  createRevision: count,
  modRevision: count,
  version: count,
  lease: fc.oneof(fc.constant(0), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(int64Of)),
});

/** Between other bytes, as in a slab. */
function stored(pair: Pair): [StoredPair, Uint8Array] {
  const bytes = new Uint8Array(encodedBytesOf(pair) + 6).fill(0x2a);
  writePair(bytes, 3, pair);
  return [new StoredPair(bytes, 3, bytes.length - 3), bytes];
}

test('a stored pair has the bytes that the codec writes, and reads back', () => {
  fc.assert(
    fc.property(pairs, (pair) => {
      const [found] = stored(pair);
      expect(Buffer.compare(found.encoded, encode(KeyValue, pair))).toBe(0);
      expect(plainPair(found)).toEqual({ ...pair });
    }),
  );
});

test('a stored pair without its value equals the plain pair without it, also in its bytes', () => {
  fc.assert(
    fc.property(pairs, (pair) => {
      const found = stored(pair)[0].withoutValue();
      const expected = { ...pair, value: '' };
      expect(plainPair(found)).toEqual(expected);
      expect(encode(RangeResponse, { kvs: [encodable(found)] })).toEqual(
        encode(RangeResponse, { kvs: [expected] }),
      );
    }),
  );
});

test('a response of only keys has no leases, unless it is sorted by value', () => {
  fc.assert(
    fc.property(pairs, fc.constantFrom('mod', 'value'), (pair, sortTarget) => {
      const found = [stored(pair)[0].withoutValue()];
      const result = { kind: 'range', revision: 1, pairs: found, more: false, count: 1 } as const;
      const kvs = [{ ...pair, value: '', lease: sortTarget === 'value' ? pair.lease : 0 }];
      expect(encodeResponse(range('a', 'b', { keysOnly: true, sortTarget }), result)).toEqual(
        encode(RangeResponse, { header: { revision: 1 }, kvs, count: 1 }),
      );
    }),
  );
});

test('stored keys are compared like byte-strings', () => {
  fc.assert(
    fc.property(pairs, pairs, (one, other) => {
      const expected = one.key < other.key ? -1 : Number(one.key > other.key);
      const [found, bytes] = stored(one);
      expect(Math.sign(compareKeyAt(bytes, 3, other.key))).toBe(expected);
      expect(Math.sign(found.compareKey(stored(other)[0]))).toBe(expected);
      expect(compareKeyAt(bytes, 3, one.key)).toBe(0);
    }),
    { numRuns: sized(500) },
  );
});
