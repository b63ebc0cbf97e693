/**
 * Lists one level of keys, for `relevo ls --folders`, locks and the dashboard, so it uses nothing of Node. A folder is
 * a key prefix that ends with a slash. etcd's API has only ranges, so a folder is listed by reading keys in order,
 * and skipping to the end of each subfolder. The cost thus depends on what is shown, and not on the number of keys.
 */
import { endOfPrefix } from '#core/api/prefix.js';

export const PAGE_ENTRIES = 100;
const SCAN_KEYS = 2_000;
/** The limit of a range that only counts its keys. */
export const COUNT_ONLY = 0;

/** One character for each byte. */
type Bytes = string;

export interface Keyed {
  readonly key: Bytes;
}

/** Reads at most `limit` pairs before `to`, which is null for no end. `count` includes the keys beyond the limit. */
export type ReadRange<Pair> = (query: {
  readonly from: Bytes;
  readonly to: Bytes | null;
  readonly limit: number;
}) => Promise<{
  readonly revision: number;
  readonly count: number;
  readonly pairs: readonly Pair[];
}>;

export type FolderEntry<Pair> =
  | { readonly kind: 'key'; readonly key: Bytes; readonly pair: Pair }
  | { readonly kind: 'folder'; readonly key: Bytes; readonly count: number };

export interface FolderPage<Pair> {
  readonly revision: number;
  readonly entries: readonly FolderEntry<Pair>[];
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
export async function readFolderPage<Pair extends Keyed>(
  range: ReadRange<Pair>,
  prefix: Bytes,
  start: Bytes,
): Promise<FolderPage<Pair>> {
  const to = endOfPrefix(prefix);
  const read = (from: Bytes) => range({ from, to, limit: PAGE_ENTRIES + 1 });
  let result = await read(start);
  const { revision, count } = result;
  const entries: FolderEntry<Pair>[] = [];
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
    const [counted, rest] = await Promise.all([withFullCount(range, last), read(after)]);
    entries[entries.length - 1] = counted;
    result = rest;
  }
}

/** Reads all keys of a folder that are in none of its subfolders. */
export async function readDirectKeys<Pair extends Keyed>(
  range: ReadRange<Pair>,
  prefix: Bytes,
): Promise<Pair[]> {
  const direct: Pair[] = [];
  for (let from = prefix; ;) {
    const { pairs, count } = await range({ from, to: endOfPrefix(prefix), limit: SCAN_KEYS });
    direct.push(...pairs.filter(({ key }) => findSubfolder(key, prefix) === null));
    const last = pairs.at(-1);
    if (last === undefined || pairs.length >= count) return direct;
    const subfolder = findSubfolder(last.key, prefix);
    from = subfolder === null ? `${last.key}\0` : (endOfPrefix(subfolder) ?? '');
  }
}

function groupByFolder<Pair extends Keyed>(
  pairs: readonly Pair[],
  prefix: Bytes,
): readonly FolderEntry<Pair>[] {
  const entries: FolderEntry<Pair>[] = [];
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
async function withFullCount<Pair extends Keyed>(
  range: ReadRange<Pair>,
  entry: FolderEntry<Pair>,
): Promise<FolderEntry<Pair>> {
  if (entry.kind === 'key') return entry;
  const { count } = await range({
    from: entry.key,
    to: endOfPrefix(entry.key),
    limit: COUNT_ONLY,
  });
  return { ...entry, count };
}
