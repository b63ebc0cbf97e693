/**
 * Finds the series of a life that have expired, and gaps between the other series. This code reads only a listing and a
 * few headers.
 */
import { OtherFormat, UNKNOWN_TIME, Unusable, type Archive, type Position } from './archive.js';
import { BASE_FILE, fileName, type Series } from './layout.js';
import { catching, type Steps } from './ports.js';
import type { SeriesWriter } from './series-writer.js';
import { joinSpans, type Span } from './verify.js';

const isOlder = ({ timeMs }: Position, oldestMs: number): boolean =>
  timeMs !== UNKNOWN_TIME && timeMs < oldestMs;

/** Returns the series that end before `oldestMs`, and that a base from before `oldestMs` follows. */
export function* findExpired(
  archive: Archive,
  allSeries: readonly Series[],
  oldestMs: number,
  nowMs: number,
): Steps<Series[]> {
  let expired: Series[] = [];
  /** The highest revision of a later base from before `oldestMs`. */
  let supersededUpTo: number | null = null;
  for (const series of allSeries.toReversed()) {
    const base = yield* catching(Unusable, archive.readHeader(series, BASE_FILE));
    if (supersededUpTo !== null && !(base instanceof OtherFormat)) {
      const end = (yield* archive.findEnd([series]))?.end;
      const endMs = yield* lastKnownTime(archive, series);
      // A series that follows a recent one only looks old, because the clocks were behind.
      if (endMs >= oldestMs && endMs <= nowMs) expired = [];
      if (endMs < oldestMs && (end?.revision ?? 0) <= supersededUpTo) expired.unshift(series);
    }
    if (!(base instanceof Unusable) && isOlder(base, oldestMs))
      supersededUpTo = Math.max(supersededUpTo ?? 0, base.revision);
  }
  return expired;
}

function* lastKnownTime(archive: Archive, series: Series): Steps<number> {
  for (const file of [...series.sizes.keys()].reverse()) {
    const header = yield* catching(Unusable, archive.readHeader(series, file));
    if (!(header instanceof Unusable) && header.timeMs !== UNKNOWN_TIME) return header.timeMs;
  }
  return UNKNOWN_TIME;
}

/**
 * Remembers what earlier listings have shown, to notice a file that shrinks and a series that disappears as a whole.
 */
export class Inventory {
  readonly #damaged = new Set<string>();
  /** The older series as they were first listed, by the names of their bases. */
  #listed = new Map<string, Series>();
  /** The oldest revision that the life in this folder is known to have had. */
  #oldest: { readonly folder: string; readonly revision: number } | null = null;

  addDamaged(name: string): void {
    this.#damaged.add(name);
  }

  /** Call this method when a series was verified. The files of that series may reuse the names of lost files. */
  addVerified(writer: SeriesWriter): void {
    const { folder, base } = writer;
    for (const file of writer.sizes.keys()) this.#damaged.delete(fileName(writer, file));
    if (this.#oldest?.folder !== folder) this.#oldest = { folder, revision: base.revision };
  }

  /** Whether the series lack a revision after `oldestMs`. */
  *hasGap(
    archive: Archive,
    older: readonly Series[],
    writer: SeriesWriter,
    oldestMs: number,
  ): Steps<boolean> {
    const spans: Span<Position>[] = [{ first: writer.base, last: writer.last }];
    let oldestRevision = this.#oldest?.revision ?? Infinity;
    const listed = new Map<string, Series>();
    for (const series of older) {
      const baseName = fileName(series, BASE_FILE);
      const firstListed = this.#listed.get(baseName) ?? series;
      listed.set(baseName, firstListed);
      const span = yield* catching(Unusable, this.#readSpan(archive, series, firstListed));
      if (!(span instanceof Unusable)) spans.push(span);
      // The oldest series had revisions that no other series has.
      else if (series === older[0]) oldestRevision = 0;
    }
    this.#listed = listed;
    const joined = joinSpans(spans);
    oldestRevision = Math.min(oldestRevision, joined[0]?.first.revision ?? Infinity);
    const gaplessFrom = (joined.at(-1)?.first ?? writer.base).revision;
    this.#oldest = { folder: writer.folder, revision: oldestRevision };
    const coversRetention = spans.some(
      ({ first }) => first.revision >= gaplessFrom && isOlder(first, oldestMs),
    );
    return gaplessFrom > oldestRevision && !coversRetention;
  }

  /** Returns what the series has before its first lost or damaged file. Throws `Unusable` if that file is its base. */
  *#readSpan(archive: Archive, series: Series, firstListed: Series): Steps<Span<Position>> {
    const isIntact = (file: number): boolean => {
      const bytes = series.sizes.get(file);
      if (bytes === undefined || bytes !== (firstListed.sizes.get(file) ?? bytes)) return false;
      return !this.#damaged.has(fileName(series, file));
    };
    if (!isIntact(BASE_FILE)) throw archive.damaged(series, BASE_FILE, 'it is lost');
    const sizes = new Map<number, number>();
    for (let file = BASE_FILE; isIntact(file); file++) sizes.set(file, series.sizes.get(file) ?? 0);
    const first = yield* archive.readHeader(series, BASE_FILE);
    const found = yield* archive.findEnd([{ ...series, sizes }]);
    return { first, last: found?.end ?? first };
  }
}
