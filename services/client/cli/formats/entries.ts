/** What the parsers of all formats share: errors that name their place, and the check that each key comes once. */
import { PreconditionFailed, UsageError } from '../exit-code.js';
import { formatBytes } from '../output/bytes.js';
import type { Entry } from '../undo/plan.js';

/** `location` names the entry in an error, as in `keys.txt, line 3`. */
export type LocatedEntry = Entry & { readonly location: string };

export const invalid = (location: string, problem: string): Error =>
  new PreconditionFailed(`${location}: ${problem}; nothing was changed`);

/** Sorts by key. Throws if two entries have the same key. */
export function sortUnique(entries: LocatedEntry[]): Entry[] {
  entries.sort((a, b) => a.key.compare(b.key));
  return entries.map(({ location, ...entry }, index) => {
    const previous = entries[index - 1];
    if (!previous?.key.equals(entry.key)) return entry;
    throw invalid(location, `the key ${formatBytes(entry.key)} is also in ${previous.location}`);
  });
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
