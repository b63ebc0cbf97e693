/**
 * Flattens the data browser's tree of keys into rows. A folder is a key prefix that ends with a slash, and each open
 * folder shows one page of its entries. Pages are cached, so that opening a folder reads only that folder.
 */
import { endOfPrefix, type Bytes } from './bytes.js';
import { COUNT_ONLY, readLatest, type KeyStore } from './key-store.js';
import { readPage, type Entry, type Page } from './tree.js';

/** Which folders the user has opened, and which page of each is shown. */
export interface Expansion {
  /** A folder that is not in this map is open only if it is the only child of its parent. */
  readonly isOpen: ReadonlyMap<Bytes, boolean>;
  /** For each folder: the first key of its second page, of its third page, and so on up to the current one. */
  readonly starts: ReadonlyMap<Bytes, readonly Bytes[]>;
}

/** A key, a folder, or the buttons that turn the pages of the folder `parent`. */
export type Row = { readonly depth: number; readonly parent: Bytes } & (
  | (Entry & { readonly isOpen: boolean })
  | { readonly kind: 'pages'; readonly starts: readonly Bytes[]; readonly next: Bytes | null }
);

export interface Rows {
  readonly rows: readonly Row[];
  /** The number of keys with the prefix. */
  readonly count: number;
  /** The cached pages, by folder and first key. */
  readonly pages: ReadonlyMap<string, Page>;
}

/** Folders open by themselves only up to this depth, because each level costs a request. */
const AUTO_OPEN_DEPTH_MAX = 6;

/** Reads the rows below a prefix. Reuses the pages of `known` (the last result), unless a refresh finds changes. */
export async function readRows(
  store: KeyStore,
  prefix: Bytes,
  expansion: Expansion,
  { known, isRefresh }: { known: Rows | undefined; isRefresh: boolean },
): Promise<Rows> {
  const revision =
    isRefresh && known !== undefined ? await readRevision(store, known, prefix) : null;
  const pages = new Map<string, Page>();
  const loadPage = async (folder: Bytes, start: Bytes): Promise<Page> => {
    const cacheKey = JSON.stringify([folder, start]);
    const cached = known?.pages.get(cacheKey);
    const isCurrent = cached !== undefined && (revision === null || cached.revision === revision);
    const page = isCurrent ? cached : await readPage(store, folder, start);
    pages.set(cacheKey, page);
    return page;
  };
  // After the keys of a page are deleted, the page before it takes its place.
  const loadFilledPage = async (
    folder: Bytes,
    starts: readonly Bytes[],
  ): Promise<Page & { starts: readonly Bytes[] }> => {
    const page = await loadPage(folder, starts.at(-1) ?? folder);
    const isGone = page.entries.length === 0 && starts.length > 0;
    return isGone ? loadFilledPage(folder, starts.slice(0, -1)) : { ...page, starts };
  };
  const loadRows = async (parent: Bytes, depth: number): Promise<readonly Row[]> => {
    const { entries, next, starts } = await loadFilledPage(
      parent,
      expansion.starts.get(parent) ?? [],
    );
    const isOpenByDefault =
      entries.length === 1 && starts.length === 0 && depth < AUTO_OPEN_DEPTH_MAX;
    const rowsByEntry = await Promise.all(
      entries.map(async (entry) => {
        const isOpen =
          entry.kind === 'folder' && (expansion.isOpen.get(entry.key) ?? isOpenByDefault);
        const childRows = isOpen ? await loadRows(entry.key, depth + 1) : [];
        return [{ ...entry, isOpen, depth, parent }, ...childRows];
      }),
    );
    if (next === null && starts.length === 0) return rowsByEntry.flat();
    return [{ kind: 'pages', depth, parent, starts, next }, ...rowsByEntry.flat()];
  };
  const rows = await loadRows(prefix, 0);
  const firstPage = pages.get(JSON.stringify([prefix, prefix]));
  const { count } =
    firstPage ??
    (await readLatest(store, { from: prefix, to: endOfPrefix(prefix), limit: COUNT_ONLY }));
  return { rows, count, pages };
}

/** Reads the store's revision with a range of one key, because etcd visits each key of a range to count it. */
async function readRevision(store: KeyStore, { rows }: Rows, prefix: Bytes): Promise<number> {
  const key = rows.find((row) => row.kind === 'key')?.key ?? prefix;
  // etcd has no empty key, so the smallest key, `\0`, replaces it.
  return (await readLatest(store, { from: key, to: `${key || '\0'}\0`, limit: COUNT_ONLY }))
    .revision;
}
