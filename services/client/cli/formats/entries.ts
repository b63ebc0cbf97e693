/** What the parsers of all formats share: a list of entries within the limits, in which each key comes once. */
import { UsageError } from '../exit-code.js';
import { invalid, KEYS_MAX, SIZE_LIMITS, TOO_MANY_KEYS } from '../input-limits.js';
import { formatBytes } from '../output/bytes.js';
import type { Entry } from '../undo/plan.js';

export class EntryList {
  readonly #entries: { readonly entry: Entry; readonly location: string }[] = [];
  readonly #isLimited: boolean;
  #bytes = 0;

  /** An export of ours may have any number of keys. */
  constructor(isLimited = true) {
    this.#isLimited = isLimited;
  }

  /** `location` names the entry in an error, as in `keys.txt, line 3`. Throws beyond a limit. */
  add(entry: Entry, location: string): void {
    this.#entries.push({ entry, location });
    this.#bytes += entry.key.length + entry.value.length;
    if (!this.#isLimited) return;
    if (this.#entries.length > KEYS_MAX) throw invalid(location, TOO_MANY_KEYS);
    // A small file can get here, because each key repeats the names of the objects around it.
    if (this.#bytes > SIZE_LIMITS.json.bytes)
      throw invalid(location, `with all keys written in full, ${SIZE_LIMITS.json.problem}`);
  }

  /** Sorts by key. Throws if two entries have the same key. */
  sorted(): Entry[] {
    this.#entries.sort((a, b) => a.entry.key.compare(b.entry.key));
    return this.#entries.map(({ entry, location }, index) => {
      const previous = this.#entries[index - 1];
      if (!previous?.entry.key.equals(entry.key)) return entry;
      throw invalid(location, `the key ${formatBytes(entry.key)} is also in ${previous.location}`);
    });
  }
}

/**
 * Merges the sorted entries of several files. For each key, the last file wins. As in Helm's values, a `{}` yields to
 * the keys that another file has below it.
 */
export function mergeFiles(files: readonly Entry[][]): Entry[] {
  if (files.length === 1) return files[0] ?? [];
  const yields = ({ key, value }: Entry, own: readonly Entry[]): boolean =>
    value.equals(EMPTY_OBJECT) && files.some((other) => other !== own && hasKeyBelow(other, key));
  // The sort is stable.
  const all = files
    .flatMap((file) => file.map((entry) => ({ entry, file })))
    .sort((a, b) => a.entry.key.compare(b.entry.key));
  return all
    .filter(({ entry }, index) => all[index + 1]?.entry.key.equals(entry.key) !== true)
    .filter(({ entry, file }) => !yields(entry, file))
    .map(({ entry }) => entry);
}

const EMPTY_OBJECT = Buffer.from('{}');

function hasKeyBelow(sorted: readonly Entry[], key: Buffer): boolean {
  const prefix = Buffer.concat([key, Buffer.from('/')]);
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]?.key.compare(prefix) === -1) low = middle + 1;
    else high = middle;
  }
  return sorted[low]?.key.subarray(0, prefix.length).equals(prefix) === true;
}

/** For a syntax error: a no-break space or a typographic quote looks like the right character. */
export function nameLookalike(text: string, offset: number): string {
  const unit = text.charCodeAt(offset);
  return unit > 0x7e ? ` U+${unit.toString(16).toUpperCase().padStart(4, '0')}` : '';
}

export function decodeBase64(text: unknown, location: string): Buffer {
  const bytes = Buffer.from(typeof text === 'string' ? text : '', 'base64');
  if (bytes.toString('base64') !== text) throw invalid(location, 'its key or value is not base64');
  return bytes;
}

/**
 * Checks a prefix that is added to names, or cut from them. `app` would turn `port` into `appport`,
 * and also cover `apple/`.
 */
export function requireSeparator(prefix: Uint8Array): void {
  if (!/[\p{L}\p{N}]$/u.test(Buffer.from(prefix).toString())) return;
  throw new UsageError(`end the prefix with a separator, as in ${formatBytes(prefix)}/`);
}
