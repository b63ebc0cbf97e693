import type { Relevo } from '#library/index.js';
import { RelevoStore } from './relevo-store.js';

const FAILED = { succeeded: false, revision: 7, results: [{ kind: 'range', pairs: [] }] };

test.each([
  ['an empty range shows a missing key', FAILED, { value: null, version: 0, modRevision: 0 }],
  ['omitted pairs show nothing', { ...FAILED, pairsOmitted: true }, null],
])('after a failed comparison, %s', async (_, result, status) => {
  const store = new RelevoStore({ txn: () => Promise.resolve(result) } as unknown as Relevo);
  const answer = await store.perform({ kind: 'cas', subject: 'a', expected: '1', value: '2' }, 1);
  expect(answer).toMatchObject({ succeeded: false, revision: 7, status });
});
