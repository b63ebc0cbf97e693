/**
 * `flips`: each damage to each file of small directories is either detected with a message, or harmless. Recovery never
 * returns a value that was not written, or a vote from a damaged file.
 */
import { entryText } from '#core/raft/testing/entry-text.js';
import type { RecoveredWithLines } from '#simulator/cluster/storage-harness.js';
import { readHeader, readNote } from '#core/storage/log/notes-and-headers.js';
import { alterations, linesOf, type Alteration, type Thoroughness } from './alterations.js';
import { CUT } from '#core/storage/paths.js';
import {
  CUT_FROM,
  isRecovered,
  smallDirectories,
  startOn,
  type Files,
} from './small-directories.js';

export interface FlipTally {
  tried: number;
  refused: number;
  harmless: number;
  /** The damage was treated as a tail that was never synced, which agrees with the notes in the directory. */
  cut: number;
  readonly kinds: Map<string, number>;
  /** The first cases that are neither detected nor harmless. */
  readonly wrong: string[];
}

const WRONG_MAX = 20;

/** `only`: the directories to check. Default: all. */
export function tryAlterations(
  thoroughness: Thoroughness,
  only: readonly string[] | null = null,
): FlipTally {
  const tally: FlipTally = {
    tried: 0,
    refused: 0,
    harmless: 0,
    cut: 0,
    kinds: new Map(),
    wrong: [],
  };
  for (const [name, files] of smallDirectories()) {
    if (only?.includes(name) === false) continue;
    const { found } = startOn(files);
    if (!isRecovered(found)) throw new Error(`${name}: ${found.message}`);
    for (const [path, bytes] of files) {
      if (path.endsWith('/') || path === 'README.txt') continue;
      const others = [...files].filter(([other]) => other !== path && !other.endsWith('/'));
      const contents = others.map(([, other]) => other);
      for (const one of alterations(bytes, contents, thoroughness)) {
        // Without its announcement, a truncation has not begun. That is another valid directory.
        if (path === CUT && one.bytes === null) continue;
        verify(tally, found, files, path, one, name);
      }
    }
  }
  return tally;
}

function verify(
  tally: FlipTally,
  whole: RecoveredWithLines,
  files: Files,
  path: string,
  alteration: Alteration,
  directory: string,
): void {
  const altered = new Map(files);
  if (alteration.bytes === null) altered.delete(path);
  else altered.set(path, alteration.bytes);
  const { found, hasChanged } = startOn(altered);
  tally.tried++;
  tally.kinds.set(alteration.kind, (tally.kinds.get(alteration.kind) ?? 0) + 1);
  const wrong = isRecovered(found)
    ? faultOf(found, whole, altered)
    : faultOfRefusal(found.code, found.message, path, hasChanged);
  if (wrong !== null) {
    const { kind, what } = alteration;
    if (tally.wrong.length < WRONG_MAX) {
      tally.wrong.push(`${directory}: ${path}, ${kind} ${what}: ${wrong}`);
    }
  } else if (!isRecovered(found)) tally.refused++;
  else if (found.entries.length === whole.entries.length) tally.harmless++;
  else tally.cut++;
}

/** The message must name a file and say what to do, and no file may be changed. */
function faultOfRefusal(
  code: string,
  message: string,
  path: string,
  hasChanged: boolean,
): string | null {
  if (code === 'blank') return 'the directory counts as blank';
  if (code === 'other-format') return `damage counts as another format: ${message}`;
  if (hasChanged) return `it is refused, and something was changed: ${message}`;
  const folder = path.split('/')[0] ?? path;
  if (!message.includes(folder)) return `the refusal does not name the place: ${message}`;
  return message.includes('Nothing was changed.') ? null : `the refusal has no remedy: ${message}`;
}

function faultOf(
  found: RecoveredWithLines,
  whole: RecoveredWithLines,
  files: Files,
): string | null {
  if (plain(found.vote) !== plain(whole.vote)) return `the vote is ${plain(found.vote)}`;
  if (plain(found.identity) !== plain(whole.identity)) return 'the identity is another one';
  if (found.commitIndex > whole.commitIndex) return `${found.commitIndex} counts as committed`;
  for (const entry of found.entries) {
    const original = whole.entries.find(({ index }) => index === entry.index);
    if (original === undefined || entryText(entry) !== entryText(original)) {
      return `entry ${entry.index} is not what was written`;
    }
  }
  const last = found.entries.at(-1)?.index ?? found.base.index;
  const confirmed = confirmedBy(files);
  if (last < confirmed) return `the log ends at ${last}, and ${confirmed} is confirmed`;
  return faultOfSnapshot(found, whole);
}

/** A missing snapshot is not a loss while the log has all its entries. */
function faultOfSnapshot(found: RecoveredWithLines, whole: RecoveredWithLines): string | null {
  if (found.base.index > (found.snapshot?.index ?? 0))
    return 'the log begins after an index that no snapshot covers';
  if (found.snapshot === null) return null;
  return plain(found.snapshot) === plain(whole.snapshot) &&
    plain(found.stateLines) === plain(whole.stateLines)
    ? null
    : 'the snapshot is not what was written';
}

const plain = (value: unknown): string => JSON.stringify(value);

/**
 * A simple version of recovery: the largest index that any complete line of the log confirms. An announced truncation
 * lowers it.
 */
function confirmedBy(files: Files): number {
  let confirmed = 0;
  for (const [path, bytes] of files) {
    if (!/^log\/[0-9]{20}\.jsonl$/.test(path)) continue;
    for (const line of linesOf(bytes)) {
      const end = line.length - 1;
      const note = readNote(line, 0, end)?.synced ?? 0;
      confirmed = Math.max(confirmed, note, readHeader(line, 0, end)?.after.index ?? 0);
    }
  }
  return files.has(CUT) ? Math.min(confirmed, CUT_FROM - 1) : confirmed;
}

export function flipCounters(tally: FlipTally, seconds: number): string {
  const kinds = [...tally.kinds].map(([name, count]) => `${name} ${count}`).join(', ');
  return (
    `alterations: ${tally.tried} of single files (${kinds}): ${tally.refused} refused with file and remedy, ` +
    `${tally.harmless} harmless, ${tally.cut} cut as a tail that nothing confirms, ` +
    `${tally.wrong.length} wrong; ${seconds.toFixed(0)} s`
  );
}
