/** etcd's order of filter, sort and limit, compared with the same steps in the simplest form. */
import fc from 'fast-check';
import {
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../../proto/generated/etcd/rpc.js';
import type { KeyValue } from '../../../proto/generated/relevo/v1/kv.js';
import { rangeOf, ShownPairs } from './ranges.js';

const asked = (request: Partial<RangeRequest>): RangeRequest => ({
  ...RangeRequest.decode(new Uint8Array(0)),
  ...request,
});

/** Pairs in the order of their keys: a, b, c... */
const pairsOf = (
  ...numbers: readonly (readonly [mod: number, create: number, value: string])[]
): KeyValue[] =>
  numbers.map(([modRevision, createRevision, value], place) => ({
    key: Buffer.from([0x61 + place]),
    value: Buffer.from(value),
    createRevision,
    modRevision,
    version: 1 + (modRevision % 4),
    lease: 0,
  }));

/** As a node answers. */
function answered(all: readonly KeyValue[], request: RangeRequest) {
  const { limit } = rangeOf(request);
  const pairs = limit === 0 ? [...all] : all.slice(0, limit);
  return { pairs, more: pairs.length < all.length };
}

/** The pairs come one at a time, after some that must be discarded. */
function shownOf(request: RangeRequest, all: readonly KeyValue[]) {
  const { pairs, more } = answered(all, request);
  const shown = new ShownPairs(request);
  shown.add(all, true);
  shown.add(pairs.slice(0, 1), true);
  for (const pair of pairs.slice(1)) shown.add([pair], false);
  return shown.result(more);
}

const keysOf = (request: Partial<RangeRequest>, all: readonly KeyValue[]): string => {
  const whole = asked(request);
  const { kvs, more } = shownOf(whole, all);
  return kvs.map(({ key }) => Buffer.from(key).toString()).join('') + (more ? '+' : '');
};

const FOUR = pairsOf([9, 2, 'x'], [5, 5, 'z'], [7, 3, 'y'], [6, 4, 'x']);

test('without an order, the pairs are in the order of their keys', () => {
  expect(keysOf({}, FOUR)).toBe('abcd');
  expect(keysOf({ limit: 2 }, FOUR)).toBe('ab+');
  expect(keysOf({ limit: 4 }, FOUR)).toBe('abcd');
  expect(keysOf({ limit: -1 }, FOUR)).toBe('abcd');
});

test('the limit applies after the order', () => {
  const descending = { sortOrder: SortOrder.DESCEND };
  expect(keysOf({ ...descending, limit: 1 }, FOUR)).toBe('d+');
  expect(keysOf({ sortTarget: SortTarget.MOD, ...descending }, FOUR)).toBe('acdb');
  const ascending = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
  expect(keysOf({ ...ascending, limit: 3 }, FOUR)).toBe('acd+');
});

test('a target without an order sorts only the first pairs by key, and one more, as etcd does', () => {
  expect(keysOf({ sortTarget: SortTarget.MOD, limit: 1 }, FOUR)).toBe('b+');
  expect(keysOf({ sortTarget: SortTarget.MOD }, FOUR)).toBe('bdca');
});

test('filters apply before the limit, with both ends in the range', () => {
  expect(keysOf({ minModRevision: 6, maxModRevision: 7 }, FOUR)).toBe('cd');
  expect(keysOf({ minCreateRevision: 3, maxCreateRevision: 5, limit: 2 }, FOUR)).toBe('bc+');
});

test('keys can be sorted by their values without showing them', () => {
  const request = asked({ keysOnly: true, sortTarget: SortTarget.VALUE });
  expect(rangeOf(request).keysOnly).toBe(false);
  const { kvs } = shownOf(request, FOUR);
  expect(kvs.map(({ key, value }) => [Buffer.from(key).toString(), value.length])).toEqual([
    ['a', 0],
    ['d', 0],
    ['c', 0],
    ['b', 0],
  ]);
});

test('keys without values have no lease, unless they are sorted by their values', () => {
  const all = FOUR.map((pair) => ({ ...pair, lease: 7 }));
  const leaseOf = (request: Partial<RangeRequest>) => shownOf(asked(request), all).kvs[0]?.lease;
  expect(leaseOf({})).toBe(7);
  expect(leaseOf({ keysOnly: true })).toBe(0);
  expect(leaseOf({ keysOnly: true, sortTarget: SortTarget.VALUE })).toBe(7);
});

test('any request gives what filter, sort and limit give one after the other', () => {
  const revision = fc.nat(9);
  const requests = fc.record({
    limit: fc.nat(6),
    sortOrder: fc.constantFrom(SortOrder.ASCEND, SortOrder.DESCEND),
    sortTarget: fc.constantFrom(SortTarget.KEY, SortTarget.CREATE, SortTarget.MOD),
    minModRevision: revision,
    maxModRevision: revision,
  });
  const pair = fc.tuple(revision, revision, fc.constant('v'));
  fc.assert(
    fc.property(requests, fc.array(pair, { maxLength: 8 }), (request, numbers) => {
      const all = pairsOf(...numbers);
      const { minModRevision: min, maxModRevision: max, limit } = request;
      const numberOf = ({ key, createRevision, modRevision }: KeyValue): number =>
        request.sortTarget === SortTarget.KEY
          ? (key[0] ?? 0)
          : request.sortTarget === SortTarget.MOD
            ? modRevision
            : createRevision;
      const numbersOf = (pairs: readonly KeyValue[]): number[] => pairs.map(numberOf);
      const sign = request.sortOrder === SortOrder.ASCEND ? 1 : -1;
      const sorted = all
        .filter(({ modRevision }) => modRevision >= min && (max === 0 || modRevision <= max))
        .sort((a, b) => sign * (numberOf(a) - numberOf(b)));
      const expected = limit === 0 ? sorted : sorted.slice(0, limit);
      const whole = asked(request);
      const { kvs, more } = shownOf(whole, all);
      expect(numbersOf(kvs)).toEqual(numbersOf(expected));
      expect(more).toBe(expected.length < sorted.length);
    }),
  );
});

test('a short answer from a long range needs little memory', () => {
  const shown = new ShownPairs(asked({ limit: 2, sortOrder: SortOrder.DESCEND }));
  const keyOf = (place: number): Buffer => Buffer.from(String(place).padStart(6, '0'));
  const [pair] = pairsOf([1, 1, 'x'.repeat(100)]);
  if (pair === undefined) throw new Error('no pair');
  let bytesMax = 0;
  for (let first = 0; first < 50_000; first += 500) {
    const part = Array.from({ length: 500 }, (_, at) => ({ ...pair, key: keyOf(first + at) }));
    shown.add(part, first === 0);
    bytesMax = Math.max(bytesMax, shown.bytes);
  }
  const { kvs, more } = shown.result(false);
  expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(['049999', '049998']);
  expect([more, bytesMax < 300_000]).toEqual([true, true]);
});
