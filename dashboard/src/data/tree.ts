/** Lists and searches keys for the data browser, which shows them as a tree of folders. */
import {
  PAGE_ENTRIES,
  readFolderPage,
  type FolderEntry,
  type FolderPage,
} from '#runtime/folders/folders.js';
import { formatShortKey, type Bytes } from './bytes.js';
import { readLatest, type KeyStore, type Pair } from './key-store.js';

/** A search reads this many keys per request. After `SEARCH_KEYS_MAX` keys, it pauses until the user continues. */
const SEARCH_BATCH_KEYS = 2_000;
const SEARCH_KEYS_MAX = 50_000;
/** If a key has more bytes than this, only its beginning and its end are searched. */
const SEARCH_KEY_BYTES = 4_096;

export type Entry = FolderEntry<Pair>;
export type Page = FolderPage<Pair>;

/** Reads one page of a folder at the newest revision. */
export const readPage = (store: KeyStore, prefix: Bytes, start: Bytes): Promise<Page> =>
  readFolderPage((query) => readLatest(store, query), prefix, start);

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
