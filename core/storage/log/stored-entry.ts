/**
 * Raft entries that refer to the bytes of their log line. With them, a follower writes the leader's lines without
 * encoding them again. A long command is also in memory only once, as bytes, and is decoded when it is applied.
 */
import type { Entry, EntryBody } from '../../raft/index.js';
import { TAIL_BYTES, decodeUtf8 } from '../sealed-line.js';

/** A run is the lines of consecutive entries in one buffer. Line `n` has the bytes [starts[n], starts[n + 1]). */
export interface LineRun {
  readonly bytes: Uint8Array;
  starts: readonly number[];
}

/** An entry with a reference to its line. For other code and for JSON it is a normal entry. */
export class StoredEntry implements Entry {
  readonly #run: LineRun;
  readonly #at: number;

  constructor(
    readonly index: Entry['index'],
    readonly term: Entry['term'],
    readonly body: EntryBody,
    run: LineRun,
    at: number,
  ) {
    this.#run = run;
    this.#at = at;
  }

  /** Returns the run with the line of the entry, or null if it has none. */
  static runOf(entry: Entry | undefined): LineRun | null {
    return entry !== undefined && #run in entry ? entry.#run : null;
  }

  /** Returns the number of the entry's line in its run, or -1. */
  static lineInRun(entry: Entry | undefined): number {
    return entry !== undefined && #at in entry ? entry.#at : -1;
  }
}

/** From this average length on, the lines of a run are only in memory as bytes. */
const LONG_LINE_BYTES = 128;
const OPENING_BYTES = 400;
export const COMMA = ','.charCodeAt(0);

/**
 * Returns an equal entry whose text is decoded from its line when it is needed, so that it is in memory only once.
 * Short texts stay, because the objects that replace them need as much. `run` has its line, and begins with the entry
 * `first`.
 */
export function withLazyText(entry: Entry, run: LineRun & { readonly first: number }): Entry {
  const { index, term: entryTerm, body } = entry;
  const { first, starts } = run;
  // In V8, one substring keeps the text of the whole run in memory. So all lines of a run are treated alike.
  const bytes = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  if (body.kind !== 'command' || bytes < LONG_LINE_BYTES * (starts.length - 1)) return entry;
  const at = index - first;
  const command = new StoredCommand(body.length ?? body.text.length, run, at);
  return new StoredEntry(index, entryTerm, command, run, at);
}

/** Makes a command from its line. `run` has that line, and begins with the entry `first`. */
export function createLazyEntry(
  run: LineRun & { readonly first: number },
  index: Entry['index'],
  entryTerm: Entry['term'],
): Entry {
  const at = index - run.first;
  const length = textEnd(run, at) - textStart(run, at);
  return new StoredEntry(index, entryTerm, new StoredCommand(length, run, at), run, at);
}

/** Returns where the text of line `at` begins: after the index and the term. */
function textStart({ bytes, starts }: LineRun, at: number): number {
  return bytes.indexOf(COMMA, bytes.indexOf(COMMA, starts[at]) + 1) + 1;
}

/** Returns where the text of line `at` ends: before the checksum and the line feed. */
function textEnd({ starts }: LineRun, at: number): number {
  return (starts[at + 1] ?? 0) - TAIL_BYTES - 1;
}

/** The body of a command whose text is decoded on each access. */
class StoredCommand {
  readonly kind = 'command';
  readonly #run: LineRun;
  readonly #at: number;
  /** The first letter of its name. With it, a search for rare commands need not read old lines again. */
  readonly #initial: number | undefined;

  constructor(
    /** The length of the text, or of its UTF-8. */
    readonly length: number,
    run: LineRun,
    at: number,
  ) {
    this.#run = run;
    this.#at = at;
    this.#initial = run.bytes[textStart(run, at) + 1];
  }

  get text(): string {
    const text = decodeUtf8(this.#bytes());
    if (text === null) throw new Error('a line of the log in memory is not UTF-8');
    return text;
  }

  /** The start of the text, for display. It may end in the middle of a character. */
  get opening(): string {
    return new TextDecoder().decode(this.#bytes().subarray(0, OPENING_BYTES));
  }

  startsWith(ascii: string): boolean {
    if (ascii.length > 1 && ascii.charCodeAt(1) !== this.#initial) return false;
    const { bytes } = this.#run;
    const start = textStart(this.#run, this.#at);
    for (let at = 0; at < ascii.length; at++) {
      if (bytes[start + at] !== ascii.charCodeAt(at)) return false;
    }
    return ascii.length <= this.length;
  }

  #bytes(): Uint8Array {
    const run = this.#run;
    return run.bytes.subarray(textStart(run, this.#at), textEnd(run, this.#at));
  }
}
