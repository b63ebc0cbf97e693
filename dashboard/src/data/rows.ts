/** The visible rows of the tree: a page of each open folder. */
import { endOfPrefix, type Bytes } from './bytes.js';
import { newest, type KeyStore } from './key-store.js';
import { readPage, type Entry, type Page } from './tree.js';

/** What the user has chosen. */
export interface Unfolding {
  /** Without an entry, a folder is open only if its parent has nothing else. */
  readonly isOpen: ReadonlyMap<Bytes, boolean>;
  /** By folder: where its second page begins, and so on up to the page that is shown. */
  readonly starts: ReadonlyMap<Bytes, readonly Bytes[]>;
}

export type Row = { readonly depth: number; readonly parent: Bytes } & (
  | (Entry & { readonly isOpen: boolean })
  | { readonly kind: 'pages'; readonly starts: readonly Bytes[]; readonly next: Bytes | null }
);

export interface Rows {
  readonly rows: readonly Row[];
  /** All keys with the prefix. */
  readonly count: number;
  /** By folder and start. */
  readonly pages: ReadonlyMap<string, Page>;
}

/** Folders open by themselves only up to this depth, because each level costs a request. */
const OPEN_DEPTH_MAX = 6;

/** `known`: pages that were read before. With `isRefresh` they are read again if the store has changed since. */
export async function readRows(
  store: KeyStore,
  prefix: Bytes,
  unfolding: Unfolding,
  { known, isRefresh }: { known: Rows | undefined; isRefresh: boolean },
): Promise<Rows> {
  const revision = isRefresh && known !== undefined ? await revisionOf(store, known, prefix) : null;
  const pages = new Map<string, Page>();
  const pageOf = async (folder: Bytes, start: Bytes): Promise<Page> => {
    const name = JSON.stringify([folder, start]);
    const old = known?.pages.get(name);
    const isGood = old !== undefined && (revision === null || old.revision === revision);
    const page = isGood ? old : await readPage(store, folder, start);
    pages.set(name, page);
    return page;
  };
  const rowsIn = async (parent: Bytes, depth: number): Promise<readonly Row[]> => {
    const starts = unfolding.starts.get(parent) ?? [];
    const { entries, next } = await pageOf(parent, starts.at(-1) ?? parent);
    const isAlone = entries.length === 1 && starts.length === 0 && depth < OPEN_DEPTH_MAX;
    const below = await Promise.all(
      entries.map(async (entry) => {
        const isOpen = entry.kind === 'folder' && (unfolding.isOpen.get(entry.key) ?? isAlone);
        const inner = isOpen ? await rowsIn(entry.key, depth + 1) : [];
        return [{ ...entry, isOpen, depth, parent }, ...inner];
      }),
    );
    if (next === null && starts.length === 0) return below.flat();
    return [{ kind: 'pages', depth, parent, starts, next }, ...below.flat()];
  };
  const rows = await rowsIn(prefix, 0);
  const first = pages.get(JSON.stringify([prefix, prefix]));
  const { count } =
    first ?? (await newest(store, { from: prefix, to: endOfPrefix(prefix), limit: 0 }));
  return { rows, count, pages };
}

/** Asks for as little as possible: etcd visits each key of a range to count it. */
async function revisionOf(store: KeyStore, { rows }: Rows, prefix: Bytes): Promise<number> {
  const key = rows.find((row) => row.kind === 'key')?.key ?? prefix;
  return (await newest(store, { from: key, to: `${key || '\0'}\0`, limit: 0 })).revision;
}
