/**
 * The keys as a tree, although etcd's API has only ranges. A folder is listed by reading keys in order, and skipping to the
 * end of each folder within it. So the cost follows what is shown, and not the number of keys.
 */
import { endOfPrefix, shortKeyText, type Bytes } from './bytes.js';
import { newest, type KeyStore, type Pair } from './key-store.js';

export const PAGE_ENTRIES = 100;
/** A search reads this many keys with one request, and stops for the user after `SEARCHED_MAX`. */
const SEARCHED_AT_ONCE = 2_000;
const SEARCHED_MAX = 50_000;
/** Of a longer key, only the beginning and the end are searched. */
const KEY_SEARCHED = 4_096;

export type Entry =
  | { readonly kind: 'key'; readonly key: Bytes; readonly pair: Pair }
  | { readonly kind: 'folder'; readonly key: Bytes; readonly count: number };

export interface Page {
  readonly revision: number;
  readonly entries: readonly Entry[];
  /** How many keys there are from the beginning of the page to the end of the folder. */
  readonly count: number;
  /** Where the next page begins; null: this is the last one. */
  readonly next: Bytes | null;
}

/** The folder below `prefix` that has the key; null: the key is directly in `prefix`. A leading slash is no folder. */
export function folderOf(key: Bytes, prefix: Bytes): Bytes | null {
  const slash = key.indexOf('/', Math.max(1, prefix.length));
  return slash < 0 ? null : key.slice(0, slash + 1);
}

/** `start`: the `next` of the page before, or the prefix. */
export async function readPage(store: KeyStore, prefix: Bytes, start: Bytes): Promise<Page> {
  const to = endOfPrefix(prefix);
  const read = (from: Bytes) => newest(store, { from, to, limit: PAGE_ENTRIES + 1 });
  let found = await read(start);
  const { revision, count } = found;
  const entries: Entry[] = [];
  for (;;) {
    const isComplete = found.pairs.length >= found.count;
    const grouped = group(found.pairs, prefix);
    const room = PAGE_ENTRIES - entries.length;
    entries.push(...grouped.slice(0, room));
    const [beyond, last] = [grouped[room], grouped.at(-1)];
    if (beyond !== undefined) return { revision, count, entries, next: beyond.key };
    if (isComplete || last === undefined) return { revision, count, entries, next: null };
    const after = last.kind === 'key' ? `${last.key}\0` : (endOfPrefix(last.key) ?? '');
    const [whole, rest] = await Promise.all([counted(store, last), read(after)]);
    entries[entries.length - 1] = whole;
    found = rest;
  }
}

function group(pairs: readonly Pair[], prefix: Bytes): readonly Entry[] {
  const entries: Entry[] = [];
  for (const pair of pairs) {
    const key = folderOf(pair.key, prefix);
    const last = entries.at(-1);
    if (key === null) entries.push({ kind: 'key', key: pair.key, pair });
    else if (last?.kind !== 'folder' || last.key !== key)
      entries.push({ kind: 'folder', key, count: 1 });
    else entries[entries.length - 1] = { ...last, count: last.count + 1 };
  }
  return entries;
}

async function counted(store: KeyStore, entry: Entry): Promise<Entry> {
  if (entry.kind === 'key') return entry;
  const { count } = await newest(store, { from: entry.key, to: endOfPrefix(entry.key), limit: 0 });
  return { ...entry, count };
}

export interface Search {
  readonly matches: readonly Pair[];
  /** How many keys were read, and how many are left. */
  readonly searched: number;
  readonly left: number;
  readonly next: Bytes;
}

export const NEW_SEARCH: Search = { matches: [], searched: 0, left: Infinity, next: '' };

/** Continues a search for keys that contain `words`, in any case. It stops after a page of matches, or after many keys. */
export async function* searchKeys(
  store: KeyStore,
  words: string,
  before: Search,
): AsyncGenerator<Search> {
  const wanted = words.toLowerCase();
  const isMatch = ({ key }: Pair): boolean =>
    shortKeyText(key, KEY_SEARCHED).toLowerCase().includes(wanted);
  let search = before;
  while (
    search.left > 0 &&
    search.matches.length < before.matches.length + PAGE_ENTRIES &&
    search.searched < before.searched + SEARCHED_MAX
  ) {
    const query = { from: search.next, to: null, limit: SEARCHED_AT_ONCE };
    const { pairs, count } = await newest(store, query);
    search = {
      matches: [...search.matches, ...pairs.filter(isMatch)],
      searched: search.searched + pairs.length,
      left: count - pairs.length,
      next: `${pairs.at(-1)?.key ?? ''}\0`,
    };
    yield search;
  }
}
