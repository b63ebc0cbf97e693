/**
 * The names of the files in a node's data directory, which FORMAT.md describes. The paths are relative to that
 * directory, and have forward slashes on all platforms.
 */

export const README = 'README.txt';
export const IDENTITY = 'identity.json';
export const VOTE = 'vote.json';
/** This file names an entry that the log must reach. */
export const COMMITTED = 'committed.json';
/** The current keys and values, for people. The node writes this file, and the storage never reads it. */
export const KEYS = 'keys.txt';
/** This file exists from the beginning of a restore until its end. */
export const RESTORING = 'unfinished-restore.txt';
/** The directory of the log. Each of its numbered files is a segment. */
export const LOG = 'log';
/** This file exists while a segment is being truncated. */
export const CUT = 'log/cut.json';
export const SNAPSHOTS = 'snapshots';
/** This directory exists only after a file was set aside. */
export const QUARANTINE = 'quarantine';
/** The suffix of incomplete files. Recovery removes them. */
export const UNFINISHED = '.tmp';
/** The suffix of a snapshot that is being received. Recovery removes such a file too. */
export const PARTIAL = '.part';

/** A node overwrites or removes these files. */
export const CHANGED_FILES =
  /^(?:(?:README|keys)\.txt|(?:vote|committed|addresses|lock)\.json|.*\.(?:tmp|part))$/i;

const SUFFIX = '.jsonl';

/** Leading zeros make the names sort like their numbers. */
const NAME_DIGITS = 20;
const NUMBERED_NAME = new RegExp(`^[0-9]{${NAME_DIGITS}}\\${SUFFIX}$`);

const numbered = (value: number): string => String(value).padStart(NAME_DIGITS, '0') + SUFFIX;

/** Returns the segment whose first entry is, or will be, `first`. */
export const segmentPath = (first: number): string => `${LOG}/${numbered(first)}`;

export const snapshotPath = (index: number): string => `${SNAPSHOTS}/${numbered(index)}`;

/** Returns the number in the name of a segment or a snapshot, or null for any other name. */
export function numberInName(name: string): number | null {
  if (!NUMBERED_NAME.test(name)) return null;
  const value = Number(name.slice(0, NAME_DIGITS));
  return Number.isSafeInteger(value) ? value : null;
}

/** Whether a node cannot do without its file of this name. `name` has no directory. */
export const isEssentialName = (name: string): boolean =>
  NUMBERED_NAME.test(name) ||
  [IDENTITY, VOTE, COMMITTED].includes(name) ||
  `${LOG}/${name}` === CUT;

/** Returns the numbers of the segments or snapshots in a directory listing, in ascending order. */
export const parseFileNumbers = (names: readonly string[]): number[] =>
  names.flatMap((name) => numberInName(name) ?? []).sort((a, b) => a - b);
