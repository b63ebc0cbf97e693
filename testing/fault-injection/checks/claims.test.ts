import { verifyClaims, type Claim, type KeyChange } from './claims.js';

const put: Claim = { key: 'k', revision: 2, value: 'a', before: null };
const deletion: Claim = { key: 'k', revision: 3, value: null, before: 'a' };
const history: KeyChange[] = [put, deletion];

function counts(...given: Parameters<typeof verifyClaims>): number[] {
  const { twice, lost, wrong } = verifyClaims(...given);
  return [twice.length, lost.length, wrong.length];
}

test('answers that match the history pass', () => {
  const nothing: Claim = { key: 'k', revision: 3, value: null, before: null };
  expect(counts(history, [put, deletion, nothing], [])).toEqual([0, 0, 0]);
});

test('a put that is in the history twice is found', () => {
  expect(counts([...history, { ...put, revision: 4 }], [put, deletion], [])).toEqual([1, 0, 0]);
});

test('a failed write explains one change, and not two', () => {
  expect(counts(history, [deletion], [put])).toEqual([0, 0, 0]);
  expect(counts([...history, { ...put, revision: 4 }], [deletion], [put])).toEqual([1, 0, 0]);
});

test('an acknowledged write that is not in the history is found', () => {
  expect(counts([put], [put, deletion], [])).toEqual([0, 1, 0]);
  expect(counts(history, [put, deletion, deletion], [])).toEqual([0, 1, 0]);
});

test('a wrong previous value is found', () => {
  expect(counts(history, [put, { ...deletion, before: 'b' }], [])).toEqual([0, 0, 1]);
  expect(counts([put], [put, { ...deletion, before: null }], [])).toEqual([0, 0, 1]);
});
