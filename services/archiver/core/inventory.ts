/** Judges the older series of a life by a listing and a few headers: which have expired, and whether the others have a gap. */
import { OtherFormat, UNKNOWN_TIME, Unusable, type Archive, type Position } from './archive.js';
import { fileName, type Series } from './layout.js';
import { attempt, type Steps } from './ports.js';
import type { SeriesWriter } from './series-writer.js';
import { joinSpans } from './verify.js';

const isOlder = ({ timeMs }: Position, oldestMs: number): boolean =>
  timeMs !== UNKNOWN_TIME && timeMs < oldestMs;

/** Returns the series that end before `oldestMs`, and that a base from before `oldestMs` follows. */
export function* findExpired(
  archive: Archive,
  all: readonly Series[],
  oldestMs: number,
  nowMs: number,
): Steps<Series[]> {
  let expired: Series[] = [];
  /** The highest revision of a later base from before `oldestMs`. */
  let superseded: number | null = null;
  for (const series of all.toReversed()) {
    const base = yield* attempt(Unusable, archive.readHeader(series, 0));
    if (superseded !== null && !(base instanceof OtherFormat)) {
      const end = (yield* archive.findEnd([series]))?.end;
      const endMs = yield* lastKnownTime(archive, series);
      // A series that follows a recent one only looks old, because the clocks were behind.
      if (endMs >= oldestMs && endMs <= nowMs) expired = [];
      if (endMs < oldestMs && (end?.revision ?? 0) <= superseded) expired.unshift(series);
    }
    if (!(base instanceof Unusable) && isOlder(base, oldestMs))
      superseded = Math.max(superseded ?? 0, base.revision);
  }
  return expired;
}

function* lastKnownTime(archive: Archive, series: Series): Steps<number> {
  for (const file of [...series.sizes.keys()].reverse()) {
    const header = yield* attempt(Unusable, archive.readHeader(series, file));
    if (!(header instanceof Unusable) && header.timeMs !== UNKNOWN_TIME) return header.timeMs;
  }
  return UNKNOWN_TIME;
}

/** Remembers what earlier listings have shown, to notice a file that shrinks and a series that disappears as a whole. */
export class Inventory {
  readonly #damaged = new Set<string>();
  /** The older series as they were first listed, by the names of their bases. */
  #listed = new Map<string, Series>();
  #oldest: { readonly folder: string; readonly revision: number } | null = null;

  readonly addDamaged = (name: string): void => void this.#damaged.add(name);

  /** Call it when a series was verified. Its names may be those of lost files. */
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
    const spans: { first: Position; last: Position }[] = [
      { first: writer.base, last: writer.last },
    ];
    let oldest = this.#oldest?.revision ?? Infinity;
    const listed = new Map<string, Series>();
    for (const series of older) {
      const before = this.#listed.get(fileName(series, 0)) ?? series;
      listed.set(fileName(series, 0), before);
      const span = yield* attempt(Unusable, this.#readSpan(archive, series, before));
      if (!(span instanceof Unusable)) spans.push(span);
      // The oldest series had revisions that no other one has.
      else if (series === older[0]) oldest = 0;
    }
    this.#listed = listed;
    const joined = joinSpans(spans);
    oldest = Math.min(oldest, joined[0]?.first.revision ?? Infinity);
    const { first = writer.base } = joined.at(-1) ?? {};
    this.#oldest = { folder: writer.folder, revision: oldest };
    const reachesBack = spans.some(
      (span) => span.first.revision >= first.revision && isOlder(span.first, oldestMs),
    );
    return first.revision > oldest && !reachesBack;
  }

  *#readSpan(archive: Archive, series: Series, before: Series) {
    const isIntact = (file: number): boolean => {
      const bytes = series.sizes.get(file);
      if (bytes === undefined || bytes !== (before.sizes.get(file) ?? bytes)) return false;
      return !this.#damaged.has(fileName(series, file));
    };
    if (!isIntact(0)) throw archive.damaged(series, 0, 'it is lost');
    const sizes = new Map<number, number>();
    while (isIntact(sizes.size)) sizes.set(sizes.size, series.sizes.get(sizes.size) ?? 0);
    const first = yield* archive.readHeader(series, 0);
    return { first, last: (yield* archive.findEnd([{ ...series, sizes }]))?.end ?? first };
  }
}
