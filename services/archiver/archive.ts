/** Lists an archive, and reads and checks single files. layout.ts explains location, life, series and base. */
import {
  formatTime,
  Malformed,
  parseStateLine,
  parseTime,
  type StateLine,
} from '#core/kv/index.js';
import { concatenate } from '#core/collections/concatenate.js';
import {
  ARCHIVE_HEADER,
  describeOtherFormat,
  LineFileReader,
  type ArchiveHeader,
} from '#core/storage/index.js';
import { BASE_FILE, fileName, groupByLife, NO_FOLDER, type Series } from './layout.js';
import { catching, store, type Hash, type Steps } from './ports.js';

const HEADER_BYTES_MAX = 4_096;
const LINE_FEED = 10;
/** The limits for the files that are prefetched. */
const AHEAD_FILES_MAX = 32;
const AHEAD_BYTES_MAX = 16 * 1024 * 1024;

/**
 * How many older series `findEnd` searches. An older series can end after a newer series only after damage, or with a
 * second archiver.
 */
const OVERLAPPING_SERIES_MAX = 16;

/** In a file, this time (1970) means that the archiver did not know the time. */
export const UNKNOWN_TIME = 0;

export interface Position {
  readonly revision: number;
  /** Milliseconds since 1970, or `UNKNOWN_TIME`. */
  readonly timeMs: number;
}

export const describePosition = ({ revision, timeMs }: Position): string =>
  `${revision} (${timeMs === UNKNOWN_TIME ? 'time unknown' : formatTime(timeMs)})`;

export interface Header extends Position, Pick<ArchiveHeader, 'previous'> {}

/** A series, and the header of its last readable file. */
export interface SeriesEnd {
  readonly series: Series;
  readonly end: Header;
}

export interface FileSummary extends Header {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** The archive cannot give what was asked for. A retry does not help. */
export class Refusal extends Error {}
/** A file is missing or wrong. */
export class Unusable extends Refusal {
  constructor(
    readonly file: string,
    message: string,
  ) {
    super(message);
  }
}
/** A file needs another release. Such a file must not be deleted. */
export class OtherFormat extends Unusable {}

/** Each `file` is the number of a file in its series. The methods throw `Unusable` or `CallFailed`. */
export class Archive {
  readonly location: string;
  readonly createHash: () => Hash;
  /** The headers that were read, by the name and size of their files. */
  readonly #headers = new Map<string, Header>();

  constructor(location: string, createHash: () => Hash) {
    // Trailing slashes are removed, but the root folder stays `/`.
    this.location = location.replace(/(?<=.)[\\/]+$/, '');
    this.createHash = createHash;
  }

  *list(): Steps<Map<string, Series[]>> {
    return groupByLife(yield* store('list'));
  }

  /** Returns the location of one life. */
  locationOf(folder: string): string {
    return folder === NO_FOLDER ? this.location : `${this.location}/${folder}`;
  }

  *readHeader(series: Series, file: number): Steps<Header> {
    const key = `${fileName(series, file)} ${series.sizes.get(file) ?? 'missing'}`;
    const known = this.#headers.get(key);
    if (known !== undefined) return known;
    let start: Uint8Array = new Uint8Array();
    yield* this.#readChunks(series, file, [], (chunk) => {
      start = concatenate([start, chunk]);
      return !start.includes(LINE_FEED) && start.length <= HEADER_BYTES_MAX;
    });
    const parsed = ARCHIVE_HEADER.read(start, 0, start.indexOf(LINE_FEED));
    if (parsed === null) {
      this.#refuseFormat(series, file, describeOtherFormat(start));
      throw this.damaged(series, file, 'line 1 is not the header of a Relevo archive');
    }
    const header = this.#checkHeader(series, file, parsed);
    this.#headers.set(key, header);
    return header;
  }

  /**
   * Returns the series with the highest revision in a readable header, and that header. The newer series wins a tie.
   */
  *findEnd(allSeries: readonly Series[]): Steps<SeriesEnd | null> {
    let found = null;
    let olderCount = 0;
    for (const series of allSeries.toReversed()) {
      if (found !== null && ++olderCount > OVERLAPPING_SERIES_MAX) break;
      for (const file of [...series.sizes.keys()].reverse()) {
        const end = yield* catching(Unusable, this.readHeader(series, file));
        if (end instanceof Unusable) continue;
        if (found === null || end.revision > found.end.revision) found = { series, end };
        break;
      }
    }
    return found;
  }

  /** Streams the lines to `onLine`. The lines are verified only when this method returns. */
  *read(series: Series, file: number, onLine: (line: StateLine) => void): Steps<FileSummary> {
    const parseErrors: string[] = [];
    let headCount = 0;
    const add = (text: string): void => {
      if (parseErrors.length > 0) return;
      try {
        const line = parseStateLine(text);
        if (line.kind === 'head') headCount += 1;
        onLine(line);
      } catch (error) {
        if (!(error instanceof Malformed)) throw error;
        parseErrors.push(error.message);
      }
    };
    const reader = new LineFileReader(ARCHIVE_HEADER, { add });
    const hash = this.createHash();
    const isBase = file === BASE_FILE;
    yield* this.#readChunks(series, file, isBase ? [] : filesToPrefetch(series, file), (chunk) => {
      hash.update(chunk);
      reader.feed(chunk);
      return true;
    });
    const result = reader.end();
    this.#refuseFormat(series, file, reader.formatProblem);
    if (typeof result === 'string') throw this.damaged(series, file, result);
    if (parseErrors.length > 0) {
      const problem = `it is intact, but this release cannot read its format: a line ${parseErrors[0]}`;
      const remedy = 'Nothing was changed. Use the release that wrote it, or a later one.';
      this.#refuseFormat(series, file, `${problem}. ${remedy}`);
    }
    if (headCount !== (isBase ? 1 : 0))
      throw this.damaged(series, file, `it is not a ${isBase ? 'base' : 'file of changes'}`);
    const header = this.#checkHeader(series, file, result.header);
    const name = fileName(series, file);
    return { ...header, name, bytes: result.size, sha256: hash.digest('hex') };
  }

  damaged(series: Series, file: number, problem: string): Unusable {
    const name = fileName(series, file);
    return new Unusable(name, `${name} in ${this.location}: ${problem}`);
  }

  #checkHeader(series: Series, file: number, header: ArchiveHeader): Header {
    const { source, revision, takenAt, previous } = header;
    const folder = this.locationOf(series.folder).split(/[\\/]/).at(-1) ?? '';
    // An operator may have copied a life into a folder with any other name.
    if (folder.startsWith('life-') && source !== fileName({ folder, id: series.id }, file))
      throw this.damaged(series, file, `it was written as ${JSON.stringify(source)}`);
    const timeMs = parseTime(takenAt);
    if (timeMs < 0) throw this.damaged(series, file, 'its header has no valid time');
    return { revision, timeMs, previous };
  }

  #refuseFormat(series: Series, file: number, problem: string | null): void {
    if (problem !== null)
      throw new OtherFormat(fileName(series, file), this.damaged(series, file, problem).message);
  }

  *#readChunks(
    series: Series,
    file: number,
    ahead: readonly string[],
    onChunk: (chunk: Uint8Array) => boolean,
  ): Steps<void> {
    const result =
      series.sizes.has(file) && (yield* store('read', fileName(series, file), ahead, onChunk));
    if (result !== true) throw this.damaged(series, file, result || 'it is missing');
  }
}

function filesToPrefetch(series: Series, file: number): string[] {
  const names = [];
  let bytes = 0;
  for (let next = file + 1; names.length < AHEAD_FILES_MAX; next++) {
    bytes += series.sizes.get(next) ?? Infinity;
    if (bytes > AHEAD_BYTES_MAX) break;
    names.push(fileName(series, next));
  }
  return names;
}
