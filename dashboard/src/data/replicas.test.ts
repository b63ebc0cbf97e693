import { compareReplicas } from './replicas.js';

const replica = (keys: string, count = keys.length) => ({
  count,
  pairs: keys.split('').map((key) => ({ key, modRevision: 2 })),
});

test('a page ends where the shortest list does, and the next one begins behind it', () => {
  const { rows, next } = compareReplicas([replica('abc', 9), replica('acd', 8), null]);
  expect(rows.map(({ key, differs }) => `${key} ${differs}`)).toEqual([
    'a false',
    'b true',
    'c false',
  ]);
  expect([rows[1]?.revisions, next]).toEqual([[2, undefined, null], 'c\0']);
  expect(compareReplicas([replica('ab'), replica('')]).next).toBeNull();
});
