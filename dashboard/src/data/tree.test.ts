import { findSubfolder } from '#runtime/folders/folders.js';
import { readHistory } from './history.js';
import { intersectRanges, type KeyStore, type Pair } from './key-store.js';
import { readRows } from './rows.js';
import { NEW_SEARCH, readPage, searchKeys, type Entry } from './tree.js';

const pairOf = (key: string, modRevision = 1): Pair => ({
  key,
  value: '',
  createRevision: 1,
  modRevision,
  version: 1,
  lease: '0',
});

function storeOf(keys: readonly string[]) {
  const sorted = [...new Set(keys)].sort();
  const used = { requests: 0, pairs: 0 };
  const store: KeyStore = {
    range: ({ from, to, limit }) => {
      const found = sorted.filter((key) => key >= from && (to === null || key < to));
      used.requests += 1;
      used.pairs += Math.min(limit, found.length);
      return Promise.resolve({
        revision: 1,
        count: found.length,
        pairs: found.slice(0, limit).map((key) => pairOf(key)),
      });
    },
    followDeletions: () => Promise.resolve(),
  };
  return { store, used, sorted };
}

const many = (count: number, name: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => name(at));
const described = (entry: Entry): string =>
  entry.kind === 'key' ? entry.key : `${entry.key} ${String(entry.count)}`;

test.each([99, 100, 101, 202, 350])(
  'the pages have each entry once, with its count: folders of up to %d keys',
  async (size) => {
    const { store, sorted } = storeOf([
      ...many(230, String).flatMap((name, at) =>
        many(at % 9 === 0 ? size : at % 3, (inner) => `${name}/${String(inner)}`),
      ),
      ...many(size, (at) => String(3 * at)),
      ...['/', '//', '/a/b', '7/', '\xff/\xff', '\xff\xff'],
    ]);
    const counts = new Map<string, number>();
    for (const key of sorted) {
      const folder = findSubfolder(key, '');
      counts.set(folder ?? key, folder === null ? 0 : (counts.get(folder) ?? 0) + 1);
    }
    const listed: Entry[] = [];
    for (let start: string | null = ''; start !== null;) {
      const { entries, next } = await readPage(store, '', start);
      listed.push(...entries);
      start = next;
    }
    expect(listed.map(described)).toEqual(
      [...counts].map(([key, count]) => (count === 0 ? key : `${key} ${String(count)}`)),
    );
  },
);

test('a large tree costs a few requests, and one when nothing has changed', async () => {
  const { store, used } = storeOf(
    many(30_000, (at) => `/registry/${['pods', 'nodes', 'events'][at % 3] ?? ''}/${String(at)}`),
  );
  const expansion = { isOpen: new Map(), starts: new Map() };
  const known = await readRows(store, '', expansion, { known: undefined, isRefresh: false });
  expect(known.rows.map((row) => row.kind !== 'pages' && described(row))).toEqual([
    '/registry/ 30000',
    '/registry/events/ 10000',
    '/registry/nodes/ 10000',
    '/registry/pods/ 10000',
  ]);
  expect(used).toEqual({ requests: 10, pairs: 404 });
  await readRows(store, '', expansion, { known, isRefresh: true });
  expect(used).toEqual({ requests: 11, pairs: 404 });
});

test('a search stops after many keys, and goes on from there', async () => {
  const { store } = storeOf([...many(51_000, (at) => `a${String(at)}`), 'b/Needle/c']);
  let search = NEW_SEARCH;
  for await (const next of searchKeys(store, 'needle', search)) search = next;
  expect(search).toMatchObject({ matches: [], searched: 50_000, left: 1_001 });
  for await (const next of searchKeys(store, 'needle', search)) search = next;
  expect(search).toMatchObject({ matches: [{ key: 'b/Needle/c' }], left: 0 });
});

test('only the ranges that a user may read are asked for, each key once', () => {
  const allowed = [
    { from: 'x', to: null },
    { from: 'b', to: 'd' },
    { from: 'a', to: 'c' },
    { from: 'y', to: 'z' },
  ];
  expect(intersectRanges({ from: 'ab', to: null }, allowed)).toEqual([
    { from: 'ab', to: 'c' },
    { from: 'c', to: 'd' },
    { from: 'x', to: null },
  ]);
  expect(intersectRanges({ from: 'd', to: 'x' }, allowed)).toEqual([]);
});

test('a history goes back over known deletions, up to the compaction', async () => {
  // Written at 2, deleted at 5, and written at 7 and 8. Revisions before 3 are compacted.
  const modRevisions = [0, 0, 2, 2, 2, 0, 0, 7, 8, 8];
  const store: KeyStore = {
    ...storeOf([]).store,
    range: ({ revision = 0 }) => {
      const pairs = modRevisions[revision] === 0 ? [] : [pairOf('a', modRevisions[revision])];
      return Promise.resolve(revision < 3 ? null : { revision: 9, count: pairs.length, pairs });
    },
  };
  const read = async (limit: number, deletions: number[]) => {
    const { versions, end } = await readHistory(store, 'a', {
      revision: 9,
      versionsMax: limit,
      deletions,
    });
    return [
      ...versions.map(({ modRevision, seenAt }) => `${String(modRevision)} at ${String(seenAt)}`),
      end,
    ];
  };
  expect(await read(1, [])).toEqual(['8 at 9', 'more']);
  expect(await read(9, [])).toEqual(['8 at 9', '7 at 7', 'absent']);
  expect(await read(9, [5])).toEqual(['8 at 9', '7 at 7', '5 at 6', '2 at 4', 'compacted']);
});
