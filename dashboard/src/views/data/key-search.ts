/** Runs the search within keys for the tab Keys. One scan runs at a time, and a new scan replaces it. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { KeyStore } from '../../data/key-store.js';
import { NEW_SEARCH, searchKeys, type Search } from '../../data/tree.js';

/** A scan stops at the last key, or at a limit of `searchKeys`. */
type ScanStatus =
  | { readonly name: 'running' }
  | { readonly name: 'stopped' }
  | { readonly name: 'failed'; readonly error: unknown };

interface KeySearch {
  readonly search: Search;
  readonly status: ScanStatus;
  /** Continues after the last key that was read. */
  readonly searchFurther: () => void;
}

/** Scans from the first key, and again when `writes` changes. The old matches stay until the first new response. */
export function useKeySearch(store: KeyStore, searchText: string, writes: number): KeySearch {
  const [search, setSearch] = useState(NEW_SEARCH);
  const [status, setStatus] = useState<ScanStatus>({ name: 'running' });
  const currentScan = useRef<AbortController | null>(null);

  const scan = async (from: Search): Promise<void> => {
    currentScan.current?.abort();
    currentScan.current = new AbortController();
    const { signal } = currentScan.current;
    setStatus({ name: 'running' });

    try {
      for await (const next of searchKeys(store, searchText, from)) {
        if (signal.aborted) return;
        setSearch(next);
      }
      if (!signal.aborted) setStatus({ name: 'stopped' });
    } catch (error) {
      if (!signal.aborted) setStatus({ name: 'failed', error });
    }
  };

  useEffect(() => {
    void scan(NEW_SEARCH);
    return () => currentScan.current?.abort();
  }, [store, searchText, writes]);

  return { search, status, searchFurther: () => void scan(search) };
}
