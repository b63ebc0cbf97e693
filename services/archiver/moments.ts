/** Reads one moment of an archive, for `restore` and `undo`. It returns the exact state, or refuses. */
import { formatTime, type Pair } from '#core/kv/index.js';
import { describePosition, Refusal, UNKNOWN_TIME, Unusable, OtherFormat } from './archive.js';
import type { Archive, Position, SeriesEnd } from './archive.js';
import { BASE_FILE, lastFileOf, NO_FOLDER, type Series } from './layout.js';
import { catching, type Steps } from './ports.js';
import {
  compareWith,
  NEWEST,
  SeriesReader,
  type KeyConsumer,
  type Moment,
  type SeriesState,
} from './series-reader.js';

interface Life {
  readonly folder: string;
  readonly allSeries: readonly Series[];
  /** The series with the highest revision and its end, or null if no file is readable. */
  readonly newest: SeriesEnd | null;
}

const NO_KEYS: KeyConsumer<never> = {
  convert: () => null,
  begin: () => undefined,
  add: () => undefined,
};

/** Returns the lives, sorted by the times of their ends. */
export function* listLives(archive: Archive): Steps<Life[]> {
  const lives: Life[] = [];
  for (const [folder, allSeries] of yield* archive.list())
    lives.push({ folder, allSeries, newest: yield* archive.findEnd(allSeries) });
  return lives.sort((a, b) => (a.newest?.end.timeMs ?? 0) - (b.newest?.end.timeMs ?? 0));
}

/**
 * Gives the keys of the moment to the consumer. Throws `Refusal` or `CallFailed`. `ownLife` is the name of a running
 * cluster's life. If the archive has several lives, `ownLife` is read, unless it has several generations (layout.ts).
 */
export function* readMoment<Item>(
  archive: Archive,
  moment: Moment,
  consumer: KeyConsumer<Item>,
  ownLife: string | null = null,
): Steps<SeriesState> {
  const { allSeries, newest } = chooseLife(archive, yield* listLives(archive), ownLife);
  // A series that follows the newest readable series may have had later revisions.
  // Reading its header throws the reason.
  if (moment.kind === 'newest') {
    const later = allSeries.filter(({ id }) => id > (newest?.series.id ?? -1));
    for (const series of later) yield* archive.readHeader(series, lastFileOf(series));
  }
  const candidates = moment.kind === 'newest' && newest !== null ? [newest.series] : allSeries;
  let refusal: Refusal | null = null;
  let nextBase: Position | null = null;
  for (const series of candidates.toReversed()) {
    try {
      const base = yield* archive.readHeader(series, BASE_FILE);
      if (compareWith(moment, base) > 0) nextBase = base;
      // Series can overlap, so an older series may have a moment that a newer series has refused.
      else if (refusal === null || !(yield* endsBefore(archive, series, moment)))
        return yield* readSeries(archive, series, moment, consumer, nextBase);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      refusal ??= error;
    }
  }
  const beginning = nextBase === null ? '' : describePosition(nextBase);
  const why = `it begins at revision ${beginning}. Give a later revision or time`;
  throw refusal ?? missingMoment(archive, moment, why);
}

/**
 * Gives the changes after a revision to `onChange`, in their order, up to the end of the archive or its first gap.
 * Returns the last revision that was read. `readMoment` explains `ownLife` and the errors.
 */
export function* readChangesAfter(
  archive: Archive,
  revision: number,
  onChange: (change: Pair) => void,
  ownLife: string | null = null,
): Steps<number> {
  let reached = revision;
  for (const series of chooseLife(archive, yield* listLives(archive), ownLife).allSeries) {
    const base = yield* catching(Unusable, archive.readHeader(series, BASE_FILE));
    if (base instanceof Unusable || base.revision > reached) continue;
    if (yield* endsBefore(archive, series, { kind: 'revision', revision: reached + 1 })) continue;
    if ((yield* catching(Unusable, verifyStart(archive, series, base))) instanceof Unusable)
      continue;
    const after = reached;
    const { at } = yield* new SeriesReader(archive, series, NO_KEYS).readChanges(
      NEWEST,
      (change) => {
        // Series can overlap.
        if (change.modRevision > after) onChange(change);
      },
    );
    reached = Math.max(reached, at.revision);
  }
  return reached;
}

/** Throws `Unusable` unless the changes of the series really begin at `base`, which is only what a header says. */
function* verifyStart(archive: Archive, series: Series, base: Position): Steps<void> {
  const reader = new SeriesReader(archive, series, NO_KEYS);
  yield* reader.readChanges({ kind: 'revision', revision: base.revision + 1 });
  yield* reader.readBase();
}

function chooseLife(archive: Archive, lives: readonly Life[], ownLife: string | null): Life {
  const ownLives = lives.filter(({ folder }) => folder.split('.')[0] === ownLife);
  const [life, other] = ownLives.length === 1 ? ownLives : lives;
  if (life === undefined) throw new Refusal(`${archive.location} has no files of an archive`);
  // An undo from the wrong archive would write the values of another cluster.
  const isForeign = ownLife !== null && ownLives.length === 0 && life.folder !== NO_FOLDER;
  if (other === undefined && isForeign) {
    throw new Refusal(
      `${archive.location} is the archive of another cluster, or of an earlier life. To use it anyway, give ${archive.locationOf(life.folder)}`,
    );
  }
  if (other === undefined) return life;
  const lines = lives.map(({ folder, newest }) => {
    const end = newest
      ? `ends at revision ${describePosition(newest.end)}`
      : 'has no readable file';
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
  const end = yield* catching(Unusable, archive.readHeader(series, lastFileOf(series)));
  if (end instanceof Unusable || end.timeMs === UNKNOWN_TIME) return false;
  return compareWith(moment, end) < 0;
}

/** Reads the moment from one series, or throws a `Refusal`. `nextBase` begins the following series, if there is one. */
function* readSeries<Item>(
  archive: Archive,
  series: Series,
  moment: Moment,
  consumer: KeyConsumer<Item>,
  nextBase: Position | null,
): Steps<SeriesState> {
  const reader = new SeriesReader(archive, series, consumer);
  const { at, endedBy } = yield* reader.readChanges(moment);
  // A refusal names a revision that can be restored, so the base must be verified before a refusal too.
  const state = yield* reader.readBase();
  const reached = `revision ${describePosition(at)}`;
  if (endedBy instanceof OtherFormat) throw endedBy;
  if (endedBy instanceof Unusable)
    throw new Refusal(`${endedBy.message}. The files before it reach ${reached}`);
  if (moment.kind === 'time' && at.timeMs === UNKNOWN_TIME) {
    const why = `the archiver did not know the time of revision ${at.revision}, because it was away or a clock was wrong`;
    throw missingMoment(archive, moment, `${why}. Give a revision`);
  }
  if (endedBy === 'end' && moment.kind !== 'newest') {
    const gap =
      nextBase && `it has a gap between ${reached} and revision ${describePosition(nextBase)}`;
    throw missingMoment(archive, moment, gap ?? `it ends at ${reached}`);
  }
  return state;
}

function missingMoment({ location }: Archive, moment: Moment, why: string): Refusal {
  let wanted = 'its newest state';
  if (moment.kind === 'time') wanted = formatTime(moment.timeMs);
  if (moment.kind === 'revision') wanted = `revision ${moment.revision}`;
  return new Refusal(`${location} does not have ${wanted}: ${why}`);
}
