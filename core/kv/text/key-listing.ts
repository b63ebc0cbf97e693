/**
 * Produces the text of keys.txt, the file in which people can read a node's data with `cat`. The file has the line `#
 * revision 42`, and then `key = value` for each key, in the order of their bytes. The text depends only on the keys,
 * values and leases of that revision, so it is the same on all nodes.
 */
import type { RangeCursor } from '../ranges/range-cursor.js';
import { ReadableBytes } from './readable-bytes.js';
import type { Store } from '../store.js';
import { StoredPair } from '../data/stored-pair.js';

/** This many keys take about 1 ms. A slice also ends after 256 KiB of keys and values. */
const KEYS_PER_SLICE = 1_000;

const ALL_KEYS = {
  kind: 'range',
  key: '\0',
  end: '\0',
  limit: 0,
  keysOnly: false,
  countOnly: false,
} as const;

/** Reads one revision in slices, while writes and compactions continue. Close the listing when you stop early. */
export class KeyListing {
  readonly revision: number;
  readonly #cursor: RangeCursor;
  readonly #text = new ReadableBytes();
  #keyCount = 0;
  #hasEnded = false;

  private constructor(cursor: RangeCursor, revision: number) {
    this.#cursor = cursor;
    this.revision = revision;
    this.#text.addAscii(`# revision ${revision}\n`);
  }

  /** Returns null if the store has not reached this revision, has compacted it, or has dropped its keys. */
  static at(store: Store, revision: number): KeyListing | null {
    if (store.areKeysDropped) return null;
    const cursor = store.beginRange({ ...ALL_KEYS, revision });
    return 'kind' in cursor ? null : new KeyListing(cursor, revision);
  }

  get keys(): number {
    return this.#keyCount;
  }

  /** Whether the listing was closed before its end. The node closes a listing when the node is short of memory. */
  get isAborted(): boolean {
    return !this.#cursor.isOpen && !this.#hasEnded;
  }

  /**
   * Returns the next lines as UTF-8, or null at the end. The result may be empty, and is valid until the next call.
   * Throws if the listing `isAborted`.
   */
  next(keysMax = KEYS_PER_SLICE): Uint8Array | null {
    if (this.#hasEnded) return null;
    const text = this.#text;
    const { pairs } = this.#cursor.next(keysMax);
    this.#hasEnded = !this.#cursor.isOpen;
    for (const pair of pairs) {
      if (!(pair instanceof StoredPair))
        throw new TypeError('a range with values has only stored pairs.');
      text.addLine(pair.keyBytes, pair.valueBytes, pair.lease);
    }
    this.#keyCount += pairs.length;
    return text.take();
  }

  close(): void {
    this.#cursor.close();
  }
}
