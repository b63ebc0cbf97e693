/**
 * Reads the keys with a prefix in pages, for `relevo ls`. All pages have the revision of the first one, so together
 * they are a consistent list.
 */
import { endOfPrefix } from '../index.js';
import type { Pair, RangeOptions, RelevoClient } from '../index.js';
import { keyAfter } from './output/bytes.js';

const PAGE_SIZE = 1_000;

export interface Page {
  readonly pairs: readonly Pair[];
  readonly revision: number;
  /** The number of keys from the first key of this page to the end of the range. */
  readonly count: number;
}

/** Yields pages until it has `limit` pairs; 0 means no limit. There is at least one page, which may be empty. */
export async function* readPages(
  client: RelevoClient,
  prefix: Uint8Array,
  limit: number,
  options: RangeOptions,
): AsyncGenerator<Page> {
  const end = endOfPrefix(prefix);
  // The server refuses an empty key, so the smallest possible key stands for it.
  let key = prefix.length === 0 ? new Uint8Array(1) : prefix;
  let revision = options.revision ?? 0;
  let remaining = limit;
  for (;;) {
    const size = limit === 0 ? PAGE_SIZE : Math.min(PAGE_SIZE, remaining);
    const page = await client.range({ key, end }, { ...options, limit: size, revision });
    if (revision === 0) revision = page.revision;
    yield { pairs: page.pairs, revision, count: page.count };
    remaining -= page.pairs.length;
    const last = page.pairs.at(-1);
    if (!page.more || last === undefined || (limit !== 0 && remaining <= 0)) return;
    key = keyAfter(last.key);
  }
}
