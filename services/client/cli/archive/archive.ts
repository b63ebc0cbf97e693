/**
 * Lists and reads the files of an archive. A series is a base (file 0) and the changes after it. A name has only these
 * two numbers and is never written twice, so two archivers cannot continue a series in different ways.
 */
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import {
  FormatLevelCheck,
  Malformed,
  parseStateLine,
  type StateLine,
} from '../../../../core/kv/index.js';
import { PROGRAM } from '../../../../core/session/versions.js';
import {
  ARCHIVE_HEADER,
  describeOtherFormat,
  LineFileReader,
  type ArchiveHeader,
} from '../../../../core/storage/index.js';
import { Interrupted, PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { openTarget } from '../../../archiver/store/index.js';
import type { Target } from '../../../archiver/store/target.js';

const HEADER_BYTES_MAX = 4_096;

export interface Series {
  readonly id: number;
  /** The numbers of the files that exist, ascending. */
  readonly files: readonly number[];
}

export interface FileSummary extends ArchiveHeader {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** A file is missing or wrong. Unlike an error of the target, this does not pass with time. */
export class ArchiveDamaged extends PreconditionFailed {}

export const fileName = (series: number, file: number): string =>
  `${String(series).padStart(8, '0')}-${String(file).padStart(8, '0')}.jsonl`;

export function isArchiveLocation(source: string): boolean {
  try {
    return source.includes('://') || statSync(source).isDirectory();
  } catch {
    return false;
  }
}

/** The methods throw `ArchiveDamaged`, or `PreconditionFailed` if the target can't be read or a file has another format. */
export class Archive {
  readonly location: string;
  readonly target: Target;
  readonly #signal: AbortSignal;

  constructor({ signal }: Invocation, location: string) {
    this.location = location;
    this.#signal = signal;
    this.target = openTarget(location, signal);
  }

  /** Returns the series, the oldest first. Other files are ignored. */
  async list(): Promise<Series[]> {
    const files = await this.target.list().catch((error: unknown) => this.#fail(error));
    const names = files.map(({ name }) => name);
    const all: { id: number; files: number[] }[] = [];
    for (const name of names.filter((each) => /^\d{8}-\d{8}\.jsonl$/.test(each)).sort()) {
      const [id = 0, file = 0] = name.split(/[-.]/).map(Number);
      if (all.at(-1)?.id !== id) all.push({ id, files: [] });
      all.at(-1)?.files.push(file);
    }
    return all;
  }

  async readHeader(series: Series, file = 0): Promise<ArchiveHeader> {
    let start = Buffer.alloc(0);
    for await (const chunk of this.#readChunks(series, file)) {
      start = Buffer.concat([start, chunk]);
      if (start.length > HEADER_BYTES_MAX) break;
    }
    const header = ARCHIVE_HEADER.read(start, 0, start.indexOf('\n'));
    if (header !== null) return header;
    this.#refuseFormat(series, file, describeOtherFormat(start));
    throw this.damaged(series, file, 'line 1 is not the header of a Relevo archive');
  }

  /** Streams the lines to `onLine`. They are verified only when the promise resolves. */
  async read(
    series: Series,
    file: number,
    onLine: (line: StateLine) => void,
  ): Promise<FileSummary> {
    const unreadable: string[] = [];
    const add = (text: string): void => {
      if (unreadable.length > 0) return;
      try {
        onLine(parseStateLine(text));
      } catch (error) {
        if (!(error instanceof Malformed)) throw error;
        unreadable.push(error.message);
      }
    };
    const reader = new LineFileReader(
      ARCHIVE_HEADER,
      new FormatLevelCheck(PROGRAM.formatMax, { add }),
    );
    const hash = createHash('sha256');
    for await (const chunk of this.#readChunks(series, file)) {
      hash.update(chunk);
      reader.feed(chunk);
    }
    const result = reader.end();
    this.#refuseFormat(series, file, reader.formatProblem);
    if (typeof result === 'string') throw this.damaged(series, file, result);
    // Only a base names its format level. In a file of changes, a newer level shows as a line that is not known here.
    if (unreadable.length > 0) {
      const problem = `it is intact, but this release cannot read its format: a line ${unreadable[0]}`;
      this.#refuseFormat(
        series,
        file,
        `${problem}. Nothing was changed. Use the release that wrote it, or a later one.`,
      );
    }
    const name = fileName(series.id, file);
    return { ...result.header, name, bytes: result.size, sha256: hash.digest('hex') };
  }

  damaged({ id }: Series, file: number, problem: string): ArchiveDamaged {
    return new ArchiveDamaged(`${fileName(id, file)} in ${this.location}: ${problem}`);
  }

  #refuseFormat({ id }: Series, file: number, problem: string | null): void {
    if (problem !== null)
      throw new PreconditionFailed(`${fileName(id, file)} in ${this.location}: ${problem}`);
  }

  async *#readChunks(series: Series, file: number): AsyncGenerator<Uint8Array> {
    if (!series.files.includes(file)) throw this.damaged(series, file, 'it is missing');
    try {
      yield* this.target.read(fileName(series.id, file));
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): never {
    if (this.#signal.aborted) throw new Interrupted();
    throw new PreconditionFailed(`cannot read ${this.location}: ${describeError(error)}`);
  }
}

/** A failed connection to a host with several addresses has only a code. */
export function describeError(error: unknown): string {
  const { message, code = 'unknown error' } = error as NodeJS.ErrnoException;
  return message || code;
}

/** A handler for `catch` that returns damage as a value, and rethrows all other errors. */
export function catchDamage(error: unknown): ArchiveDamaged {
  if (error instanceof ArchiveDamaged) return error;
  throw error;
}

/** Each command that makes a new cluster prints this, because the archiver refuses that cluster only in its own log. */
export const NEW_LOCATION_REMINDER =
  'if you keep an archive, give it an empty location: the old one takes no changes of the new cluster';
