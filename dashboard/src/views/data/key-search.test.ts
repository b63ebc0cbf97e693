import type { KeyStore } from '../../data/key-store.js';
import { scanKeys, type Scan } from './key-search.js';

/** A store that answers with one key at a time. It notes where each scan for keys begins. */
function createStore(keys: string[]) {
  const state = { keys, revision: 1, starts: [] as string[], reports: [] as Scan[] };
  const store: KeyStore = {
    range: ({ from, limit }) => {
      if (limit > 0) state.starts.push(from);
      const rest = state.keys.filter((key) => key >= from);
      const pairs = rest.slice(0, 1).map((key) => ({
        key,
        value: '',
        createRevision: 1,
        modRevision: 1,
        version: 1,
        lease: '0',
      }));
      return Promise.resolve({ revision: state.revision, count: rest.length, pairs });
    },
    followDeletions: () => Promise.resolve(),
  };
  const { signal } = new AbortController();
  const report = (partial: Scan): void => void state.reports.push(partial);
  const scan = (last?: Scan) =>
    scanKeys(store, { searchText: 'a', parts: 1 }, { last, isRefresh: true, signal, report });
  return { state, scan };
}

test('a search is repeated only if the store has changed, and then shows no partial result', async () => {
  const { state, scan } = createStore(['a1', 'a2']);
  const first = await scan();
  expect(await scan(first)).toBe(first);

  Object.assign(state, { keys: ['a2', 'a3'], revision: 3, reports: [] });
  const { search } = await scan(first);
  expect([search.matches.map(({ key }) => key), state.reports]).toEqual([['a2', 'a3'], []]);
});

test('an interrupted search continues behind the last key', async () => {
  const { state, scan } = createStore(['a1', 'a2']);
  await scan();
  state.starts = [];
  await scan(state.reports[0]);
  expect(state.starts).toEqual(['a1\0']);
});
