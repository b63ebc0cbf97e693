/** The paths in a data directory. They are relative to it, with forward slashes. */

export const README = 'README.txt';
export const IDENTITY = 'identity.json';
export const VOTE = 'vote.json';
/** An entry that the log must reach. The node writes it, and recovery reads it. */
export const COMMITTED = 'committed.json';
/** The current keys and values, for people. The node writes it, and storage never reads it. */
export const KEYS = 'keys.txt';
export const LOG = 'log';
/** Exists while entries are being removed from a file. */
export const CUT = 'log/cut.json';
export const DATA = 'data';
export const QUARANTINE = 'quarantine';
/** The suffix of incomplete files. Recovery removes them. */
export const UNFINISHED = '.tmp';
/** The suffix of a snapshot that is being received. Recovery removes it too. */
export const PARTIAL = '.part';

const SUFFIX = '.jsonl';

const numbered = (value: number): string => String(value).padStart(20, '0') + SUFFIX;

/** The segment whose first entry is, or will be, `first`. */
export const segmentPath = (first: number): string => `${LOG}/${numbered(first)}`;

export const snapshotPath = (index: number): string => `${DATA}/${numbered(index)}`;

/** The number in the name of a segment or a snapshot. Null for any other name. */
export function numberInName(name: string): number | null {
  if (!/^[0-9]{20}\.jsonl$/.test(name)) return null;
  const value = Number(name.slice(0, 20));
  return Number.isSafeInteger(value) ? value : null;
}
