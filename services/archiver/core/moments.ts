/** Reads one moment of an archive, for `restore` and `undo`. It returns the exact state, or refuses. */
import { formatTime } from '../../../core/kv/index.js';
import { describe, Refusal, UNKNOWN_TIME, Unusable, OtherFormat } from './archive.js';
import type { Archive, Position } from './archive.js';
import { lastFileOf, type Series } from './layout.js';
import { attempt, type Steps } from './ports.js';
import {
  compareWith,
  SeriesReader,
  type KeyConsumer,
  type Moment,
  type SeriesState,
} from './series-reader.js';

interface Life {
  readonly folder: string;
  readonly all: readonly Series[];
  /** It is null if no file is readable. */
  readonly newest: { readonly series: Series; readonly end: Position } | null;
}

/** Returns the lives by the times of their ends. */
export function* listLives(archive: Archive): Steps<Life[]> {
  const lives: Life[] = [];
  for (const [folder, all] of yield* archive.list())
    lives.push({ folder, all, newest: yield* archive.findEnd(all) });
  return lives.sort((a, b) => (a.newest?.end.timeMs ?? 0) - (b.newest?.end.timeMs ?? 0));
}

/**
 * Gives the keys of the moment to the consumer. Throws `Refusal` or `CallFailed`. `own` is the name of a running cluster's
 * life. It is taken from several lives, unless that cluster has had more than one history.
 */
export function* readMoment<Item>(
  archive: Archive,
  moment: Moment,
  consumer: KeyConsumer<Item>,
  own: string | null = null,
): Steps<SeriesState> {
  const { all, newest } = chooseLife(archive, yield* listLives(archive), own);
  // A series that follows the newest readable one may have had later revisions.
  if (moment.kind === 'newest') {
    const later = all.filter(({ id }) => id > (newest?.series.id ?? -1));
    for (const series of later) yield* archive.readHeader(series, lastFileOf(series));
  }
  const candidates = moment.kind === 'newest' && newest !== null ? [newest.series] : all;
  let refusal: Refusal | null = null;
  let next: Position | null = null;
  for (const series of candidates.toReversed()) {
    try {
      const base = yield* archive.readHeader(series, 0);
      if (compareWith(moment, base) > 0) next = base;
      // Series can overlap, so an older one may have what a newer one has refused.
      else if (refusal === null || !(yield* endsBefore(archive, series, moment)))
        return yield* readSeries(archive, series, moment, consumer, next);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      refusal ??= error;
    }
  }
  throw refusal ?? lacks(archive, moment, `it begins at revision ${next ? describe(next) : ''}`);
}

function chooseLife(archive: Archive, lives: readonly Life[], own: string | null): Life {
  const owned = lives.filter(({ folder }) => folder.split('.')[0] === own);
  const [life, other] = owned.length === 1 ? owned : lives;
  if (life === undefined) throw new Refusal(`${archive.location} has no files of an archive`);
  // An undo from the wrong archive would write the values of another cluster.
  if (other === undefined && own !== null && owned.length === 0 && life.folder !== '') {
    throw new Refusal(
      `${archive.location} is the archive of another cluster, or of an earlier life. To use it anyway, give ${archive.locationOf(life.folder)}`,
    );
  }
  if (other === undefined) return life;
  const lines = lives.map(({ folder, newest }) => {
    const end = newest ? `ends at revision ${describe(newest.end)}` : 'has no readable file';
    return `  ${archive.locationOf(folder)}  ${end}`;
  });
  throw new SeveralLives(archive.location, lines);
}

export class SeveralLives extends Refusal {
  constructor(
    location: string,
    /** One line for each life. */
    readonly lines: readonly string[],
  ) {
    super(
      `${location} has ${lines.length} lives of a cluster: each restore or wipe begins one. Give the location of one life`,
    );
  }
}

function* endsBefore(archive: Archive, series: Series, moment: Moment): Steps<boolean> {
  const end = yield* attempt(Unusable, archive.readHeader(series, lastFileOf(series)));
  if (end instanceof Unusable || end.timeMs === UNKNOWN_TIME) return false;
  return compareWith(moment, end) < 0;
}

/** `next` is the base of the following series. */
function* readSeries<Item>(
  archive: Archive,
  series: Series,
  moment: Moment,
  consumer: KeyConsumer<Item>,
  next: Position | null,
): Steps<SeriesState> {
  const reader = new SeriesReader(archive, series, consumer);
  const { at, endedBy } = yield* reader.readChanges(moment);
  // A refusal names a revision that can be restored, so it needs an intact base too.
  const state = yield* reader.readBase();
  const reached = `revision ${describe(at)}`;
  if (endedBy instanceof OtherFormat) throw endedBy;
  if (endedBy instanceof Unusable)
    throw new Refusal(`${endedBy.message}. The files before it reach ${reached}`);
  if (endedBy === 'end' && moment.kind !== 'newest') {
    const gap = next && `it has a gap between ${reached} and revision ${describe(next)}`;
    throw lacks(archive, moment, gap ?? `it ends at ${reached}`);
  }
  if (moment.kind === 'time' && at.timeMs === UNKNOWN_TIME) {
    const why = `the archiver did not know the time of revision ${at.revision}, because it was away or a clock was wrong`;
    throw lacks(archive, moment, `${why}. Give a revision`);
  }
  return state;
}

function lacks({ location }: Archive, moment: Moment, why: string): Refusal {
  let wanted = 'its newest state';
  if (moment.kind === 'time') wanted = formatTime(moment.timeMs);
  if (moment.kind === 'revision') wanted = `revision ${moment.revision}`;
  return new Refusal(`${location} does not have ${wanted}: ${why}`);
}
