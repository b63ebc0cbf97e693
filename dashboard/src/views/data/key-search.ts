/** Runs the search within keys for the tab Keys. It scans again whenever the store has changed. */
import { COUNT_ONLY, readLatest, singleKey, type KeyStore } from '../../data/key-store.js';
import { NEW_SEARCH, searchKeys, type Search } from '../../data/tree.js';
import type { Attempt } from '../../state/reading.js';

export interface Scan {
  readonly search: Search;
  /** The store's revision when the scan began. */
  readonly revision: number;
  /** How many parts are complete. A part ends at the last key, or at a limit of `searchKeys`. */
  readonly parts: number;
}

/** Continues the last scan until it has `parts` parts. A repeated scan is shown only when it is complete. */
export async function scanKeys(
  store: KeyStore,
  { searchText, parts }: { searchText: string; parts: number },
  { last, isRefresh, signal, report }: Attempt<Scan>,
): Promise<Scan> {
  const { revision } =
    last === undefined || isRefresh
      ? await readLatest(store, { ...singleKey('\0'), limit: COUNT_ONLY })
      : last;
  const isRepeated = last !== undefined && last.revision !== revision;
  let scan = last === undefined || isRepeated ? { search: NEW_SEARCH, revision, parts: 0 } : last;

  while (scan.parts < parts) {
    for await (const search of searchKeys(store, searchText, scan.search)) {
      signal.throwIfAborted();
      scan = { ...scan, search };
      if (!isRepeated) report(scan);
    }
    scan = { ...scan, parts: scan.parts + 1 };
  }
  return scan;
}
