/**
 * Lists and searches keys for the data browser, which shows them as a tree. A folder is a key prefix that ends with a
 * slash. etcd's API has only ranges, so a folder is listed by reading keys in order, and skipping to the end of each
 * subfolder. The cost thus depends on what is shown, and not on the number of keys.
 */
import { endOfPrefix, formatShortKey, type Bytes } from './bytes.js';
import { COUNT_ONLY, readLatest, type KeyStore, type Pair } from './key-store.js';

const PAGE_ENTRIES = 100;
/** A search reads this many keys per request. After `SEARCH_KEYS_MAX` keys, it pauses until the user continues. */
const SEARCH_BATCH_KEYS = 2_000;
const SEARCH_KEYS_MAX = 50_000;
/** If a key has more bytes than this, only its beginning and its end are searched. */
const SEARCH_KEY_BYTES = 4_096;

export type Entry =
  | { readonly kind: 'key'; readonly key: Bytes; readonly pair: Pair }
  | { readonly kind: 'folder'; readonly key: Bytes; readonly count: number };

export interface Page {
  readonly revision: number;
  readonly entries: readonly Entry[];
  /** How many keys there are from the beginning of the page to the end of the folder. */
  readonly count: number;
  /** The first key of the next page, or null on the last page. */
  readonly next: Bytes | null;
}

/** Returns the subfolder of `prefix` that contains the key, or null. A leading slash does not make a folder. */
export function findSubfolder(key: Bytes, prefix: Bytes): Bytes | null {
  const slash = key.indexOf('/', Math.max(1, prefix.length));
  return slash < 0 ? null : key.slice(0, slash + 1);
}

/** Reads one page of a folder. `start` is the prefix for the first page, and otherwise the previous page's `next`. */
export async function readPage(store: KeyStore, prefix: Bytes, start: Bytes): Promise<Page> {
  const to = endOfPrefix(prefix);
  const read = (from: Bytes) => readLatest(store, { from, to, limit: PAGE_ENTRIES + 1 });
  let result = await read(start);
  const { revision, count } = result;
  const entries: Entry[] = [];
  for (;;) {
    const isComplete = result.pairs.length >= result.count;
    const grouped = groupByFolder(result.pairs, prefix);
    const freeSlots = PAGE_ENTRIES - entries.length;
    entries.push(...grouped.slice(0, freeSlots));
    const [firstOfNextPage, last] = [grouped[freeSlots], grouped.at(-1)];
    if (firstOfNextPage !== undefined)
      return { revision, count, entries, next: firstOfNextPage.key };
    if (isComplete || last === undefined) return { revision, count, entries, next: null };
    // The page has room for more. Continue after the last entry; for a folder, skip all its keys.
    const after = last.kind === 'key' ? `${last.key}\0` : (endOfPrefix(last.key) ?? '');
    const [counted, rest] = await Promise.all([withFullCount(store, last), read(after)]);
    entries[entries.length - 1] = counted;
    result = rest;
  }
}

function groupByFolder(pairs: readonly Pair[], prefix: Bytes): readonly Entry[] {
  const entries: Entry[] = [];
  for (const pair of pairs) {
    const key = findSubfolder(pair.key, prefix);
    const last = entries.at(-1);
    if (key === null) entries.push({ kind: 'key', key: pair.key, pair });
    else if (last?.kind !== 'folder' || last.key !== key)
      entries.push({ kind: 'folder', key, count: 1 });
    else entries[entries.length - 1] = { ...last, count: last.count + 1 };
  }
  return entries;
}

/** Counts all keys of a folder. The last folder in a response needs this, because the limit may have cut it off. */
async function withFullCount(store: KeyStore, entry: Entry): Promise<Entry> {
  if (entry.kind === 'key') return entry;
  const { count } = await readLatest(store, {
    from: entry.key,
    to: endOfPrefix(entry.key),
    limit: COUNT_ONLY,
  });
  return { ...entry, count };
}

export interface Search {
  readonly matches: readonly Pair[];
  /** How many keys were read, and how many are left. `left` is Infinity before the first response. */
  readonly searched: number;
  readonly left: number;
  readonly next: Bytes;
}

export const NEW_SEARCH: Search = { matches: [], searched: 0, left: Infinity, next: '' };

/** Continues a case-insensitive search for a part of a key. It stops after a page of matches, or after many keys. */
export async function* searchKeys(
  store: KeyStore,
  searchText: string,
  previous: Search,
): AsyncGenerator<Search> {
  const lowerCase = searchText.toLowerCase();
  const isMatch = ({ key }: Pair): boolean =>
    formatShortKey(key, SEARCH_KEY_BYTES).toLowerCase().includes(lowerCase);
  let search = previous;
  while (
    search.left > 0 &&
    search.matches.length < previous.matches.length + PAGE_ENTRIES &&
    search.searched < previous.searched + SEARCH_KEYS_MAX
  ) {
    const query = { from: search.next, to: null, limit: SEARCH_BATCH_KEYS };
    const { pairs, count } = await readLatest(store, query);
    search = {
      matches: [...search.matches, ...pairs.filter(isMatch)],
      searched: search.searched + pairs.length,
      left: count - pairs.length,
      next: `${pairs.at(-1)?.key ?? ''}\0`,
    };
    yield search;
  }
}
