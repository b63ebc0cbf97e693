import { asPrefix, exclusiveEnd } from './key-range.js';

test.each([
  ['a single key', { key: 'a', end: null }, 'a\0', null],
  ['a prefix', { key: 'a/', end: 'a0' }, 'a0', 'a/'],
  ['a prefix that ends with the highest byte', { key: 'a\xff', end: 'b' }, 'b', 'a\xff'],
  ['an interval', { key: 'a', end: 'c' }, 'c', null],
  ['a range without an end', { key: 'a', end: '\0' }, null, null],
  ['all keys', { key: '\0', end: '\0' }, null, ''],
])('the end and the prefix of %s', (_, range, end, prefix) => {
  expect([exclusiveEnd(range), asPrefix(range)]).toEqual([end, prefix]);
});
