import fc from 'fast-check';
import { RangeMap } from './range-map.js';
import type { KeyRange } from '../types.js';
import { sized } from '#testing/jest/size.js';
import { inRange } from '../data/key-range.js';

const byteString = fc
  .array(fc.constantFrom(0, 1, 97, 98, 254, 255), { maxLength: 3 })
  .map((codes) => String.fromCharCode(...codes));
const range = fc.oneof(
  fc.record<KeyRange>({ key: byteString, end: fc.option(byteString) }),
  // A random range is hardly ever a prefix.
  fc.constantFrom(['a', 'b'], ['b', 'c'], ['aa', 'ab']).map(([key, end]) => ({ key, end })),
);

test('finds exactly the ranges that contain a key, also after others were removed', () => {
  fc.assert(
    fc.property(fc.array(range), fc.array(range), byteString, (stay, go, key) => {
      fc.pre(key !== '');
      const map = new RangeMap<KeyRange>();
      for (const each of [...go, ...stay]) map.add(each, each);
      for (const each of go) map.delete(each, each);
      map.checkInvariants();

      const found = map.containing(key);

      expect(new Set(found)).toEqual(new Set(stay.filter((each) => inRange(key, each))));
      expect(found).toHaveLength(new Set(found).size);
    }),
    { numRuns: sized(2_000) },
  );
});

test('the last prefixes reach to the end of all keys', () => {
  const map = new RangeMap<string>();
  map.add({ key: 'a\xff', end: 'b' }, 'a\xff');
  map.add({ key: '\xff', end: '\0' }, '\xff');
  map.add({ key: '\0', end: '\0' }, 'all');

  expect(map.containing('a\xff\xff')).toEqual(['a\xff', 'all']);
  expect(map.containing('\xff\x01').sort()).toEqual(['all', '\xff'].sort());
  expect(map.containing('b')).toEqual(['all']);
});

test('finds more values of one prefix than a call can have arguments', () => {
  const map = new RangeMap<number>();
  for (let value = 0; value < 200_000; value++) map.add({ key: 'a/', end: 'a0' }, value);

  expect(map.containing('a/1').length).toBe(200_000);
});
