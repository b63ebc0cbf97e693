/** Reads a range of any size in pages, all at one revision. */
import {
  COUNT_ONLY,
  readFolderPage,
  type FolderPage,
  type Keyed,
  type ReadRange,
} from '#runtime/folders/folders.js';
import { endOfPrefix } from '#library/index.js';
import type { Pair, KeySelector, RangeOptions, RangeResult, RelevoClient } from '#library/index.js';
import type { Invocation } from './invocation.js';
import { keyAfter } from './output/bytes.js';
import { NEWEST_REVISION } from './moment.js';

/** As in etcd's API, this limit selects all keys. */
export const NO_LIMIT = 0;
const PAGE_KEYS = 1_000;
/** A page also ends after about this many bytes, so that large values need little memory. */
const PAGE_BYTES = 8 * 1024 * 1024;

type KeyRange =
  | { readonly prefix: Uint8Array }
  | { readonly key: Uint8Array; readonly end: Uint8Array };
/** A page that was cut short has no `servedBy`. */
export type Page = Pick<RangeResult, 'pairs' | 'more' | 'count' | 'revision'> & {
  readonly servedBy?: number;
};

/** Yields pages until `limit` pairs are read. There is at least one page, which may be empty. */
export async function* readPages(
  client: RelevoClient,
  keys: KeyRange,
  limit: number,
  options: RangeOptions,
): AsyncGenerator<Page> {
  const start = 'prefix' in keys ? keys.prefix : keys.key;
  const end = 'prefix' in keys ? endOfPrefix(keys.prefix) : keys.end;
  // The server refuses an empty key, so an empty prefix starts at the smallest key, one zero byte.
  let key = start.length === 0 ? new Uint8Array(1) : start;
  let revision = options.revision ?? NEWEST_REVISION;
  let remaining = limit === NO_LIMIT ? Infinity : limit;
  for (;;) {
    const size = Math.min(PAGE_KEYS, remaining);
    const page = await readPage(client, { key, end }, { ...options, limit: size, revision });
    // The following pages must use the revision of the first page.
    if (revision === NEWEST_REVISION) revision = page.revision;
    yield { ...page, revision };
    remaining -= page.pairs.length;
    const last = page.pairs.at(-1);
    if (!page.more || last === undefined || remaining <= 0) return;
    key = keyAfter(last.key);
  }
}

/** Cancels the call when the page has `PAGE_BYTES`, and further pairs arrive. The `count` of such a page is 0. */
async function readPage(
  client: RelevoClient,
  keys: KeySelector,
  options: RangeOptions,
): Promise<Page> {
  const pageIsFull = new Error('the page is full');
  let pairs: Pair[] = [];
  let bytes = 0;
  let revision = 0;
  const onPart: RangeOptions['onPart'] = (part) => {
    // After a lost connection, the parts begin again.
    if (part.isFirst) {
      pairs = [];
      bytes = 0;
      revision = part.revision;
    }
    for (const pair of part.pairs) {
      if (bytes >= PAGE_BYTES) throw pageIsFull;
      pairs.push(pair);
      bytes += pair.key.length + pair.value.length;
    }
  };
  try {
    const result = await client.range(keys, { ...options, onPart });
    return { ...result, pairs };
  } catch (error) {
    if (error !== pageIsFull) throw error;
    return { pairs, revision, more: true, count: 0 };
  }
}

/** Yields the pairs in the order of their keys, by linearizable reads. */
export async function* readPairs(
  invocation: Invocation,
  keys: KeyRange,
  revision = NEWEST_REVISION,
): AsyncGenerator<Pair> {
  const options = { ...invocation.callOptions(), revision };
  for await (const { pairs } of readPages(await invocation.client(), keys, NO_LIMIT, options))
    yield* pairs;
}

/** A prefix that ends with a slash, and the number of keys below it. */
export interface Folder {
  readonly key: Buffer;
  readonly count: number;
}

/** Like `readPages`, but a subfolder stands for all its keys, and counts once towards `limit`. */
export async function* readLevel(
  client: RelevoClient,
  keys: { readonly prefix: Uint8Array },
  limit: number,
  options: RangeOptions,
): AsyncGenerator<Omit<Page, 'pairs'> & { readonly pairs: readonly (Pair | Folder)[] }> {
  let revision = options.revision ?? NEWEST_REVISION;
  let servedBy = 0;
  // One zero byte is both the smallest key, and the mark for a range without an end.
  const toBytes = (key: string | null): Buffer =>
    Buffer.from(key === null || key === '' ? '\0' : key, 'latin1');
  const readKeys: ReadRange<Keyed> = async (query) => {
    const view = { limit: query.limit, countOnly: query.limit === COUNT_ONLY, keysOnly: true };
    const range = { key: toBytes(query.from), end: toBytes(query.to) };
    const { pairs, ...result } = await client.range(range, { ...options, ...view, revision });
    if (revision === NEWEST_REVISION) revision = result.revision;
    servedBy = result.servedBy;
    return { ...result, pairs: pairs.map(({ key }) => ({ key: key.toString('latin1') })) };
  };
  const prefix = Buffer.from(keys.prefix).toString('latin1');
  let remaining = limit === NO_LIMIT ? Infinity : limit;
  for (let start: string | null = prefix; start !== null && remaining > 0;) {
    const { entries, count, next }: FolderPage<Keyed> = await readFolderPage(
      readKeys,
      prefix,
      start,
    );
    // Only the values that are shown are read.
    const rows = entries.slice(0, remaining).map(async (entry) => {
      const key = toBytes(entry.key);
      if (entry.kind === 'folder') return [{ key, count: entry.count }];
      // Node warns of more than ten listeners on one signal.
      const signal = options.signal && AbortSignal.any([options.signal]);
      return (await client.range({ key }, { ...options, revision, signal })).pairs;
    });
    yield {
      pairs: (await Promise.all(rows)).flat(),
      count,
      revision,
      servedBy,
      more: next !== null,
    };
    remaining -= rows.length;
    start = next;
  }
}
