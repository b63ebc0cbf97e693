/** Reads a whole life, and finds the spans of revisions that can be restored. Between two spans is a gap. */
import { OtherFormat, Unusable, type Archive, type FileSummary } from './archive.js';
import { BASE_FILE, type Series } from './layout.js';
import { catching, type Steps } from './ports.js';
import { KeysDigest, NEWEST, SeriesReader, type Moment } from './series-reader.js';

/** All revisions from `first` to `last` can be restored. */
export interface Span<End> {
  readonly first: End;
  last: End;
}

export interface Verification {
  readonly spans: Span<FileSummary>[];
  readonly problems: string[];
  files: number;
  bytes: number;
}

/** Reads a series up to the moment or its first damaged file of changes. Throws `Unusable` if the base is damaged. */
export function* digestSeries(archive: Archive, series: Series, moment: Moment = NEWEST) {
  const keys = new KeysDigest(archive);
  const reader = new SeriesReader(archive, series, keys);
  const { endedBy } = yield* reader.readChanges(moment);
  const state = yield* reader.readBase();
  const damage = endedBy instanceof Unusable ? endedBy : null;
  return { ...state, last: state.files.at(-1) ?? state.files[0], digest: keys.end(), damage };
}

/** Throws `OtherFormat` or `CallFailed`. */
export function* verifyLife(archive: Archive, allSeries: readonly Series[]): Steps<Verification> {
  const result: Verification = { spans: [], problems: [], files: 0, bytes: 0 };
  const intact = [];
  for (const series of allSeries) {
    const state = yield* catching(Unusable, digestSeries(archive, series));
    const damage = state instanceof Unusable ? state : state.damage;
    if (damage instanceof OtherFormat) throw damage;
    if (damage !== null) result.problems.push(damage.message);
    if (state instanceof Unusable) continue;
    const { files, last, digest } = state;
    const [first] = files;
    const before = intact.at(-1);
    // A base at the last revision of the series before it must have the same keys.
    if (before?.last.revision === first.revision) {
      const { revision } = first;
      const base = yield* digestSeries(archive, series, { kind: 'revision', revision });
      const { message } = archive.damaged(
        series,
        BASE_FILE,
        'the changes before it lead to other keys',
      );
      if (base.digest !== before.digest) result.problems.push(message);
    }
    intact.push({ first, last, digest });
    result.files += files.length;
    for (const { bytes } of files) result.bytes += bytes;
  }
  for (const span of joinSpans(intact)) result.spans.push(span);
  return result;
}

/** Joins the spans that touch or overlap. */
export function joinSpans<End extends { readonly revision: number }>(
  spans: readonly Span<End>[],
): Span<End>[] {
  const joined: Span<End>[] = [];
  for (const { first, last } of spans.toSorted((a, b) => a.first.revision - b.first.revision)) {
    const before = joined.at(-1);
    if (before === undefined || before.last.revision < first.revision) joined.push({ first, last });
    else if (last.revision >= before.last.revision) before.last = last;
  }
  return joined;
}
