/** Compares a location with the cluster, and decides how the archive goes on. It writes nothing. */
import { UNKNOWN_TIME, Unusable, type Archive, type SeriesEnd } from './archive.js';
import { confirmCluster, type Sample, type Start } from './collector.js';
import { lifeName, newestGeneration } from './layout.js';
import { cluster, Compacted, type Host, type Steps } from './ports.js';
import { KeysDigest, NEWEST, SeriesReader, type SeriesState } from './series-reader.js';
import { newerSample, SeriesWriter, type BasePlan } from './series-writer.js';
import { isBehind, probe, type Probe } from './timekeeper.js';

type Resumption =
  | { readonly kind: 'continue'; readonly writer: SeriesWriter; readonly start: Start }
  | { readonly kind: 'base'; readonly plan: BasePlan };

/**
 * The cluster has the same keys as a series at its last intact revision. `damage` names the file after that, if any.
 */
interface Match {
  readonly kind: 'same-keys';
  readonly state: SeriesState;
  readonly start: Start;
  readonly damage: Unusable | null;
}

type Comparison = Match | { readonly kind: 'replaced' | 'not-comparable'; readonly reason: string };

/**
 * `onDamage` gets the name of each file that cannot be used. If the result continues from an archived revision (`start`
 * or `plan.from`), the cluster's watch is already open after that revision.
 */
export function* resume(
  host: Host,
  archive: Archive,
  onDamage: (name: string) => void,
): Steps<Resumption> {
  const probed = yield* probe(host);
  const lives = yield* archive.list();
  const generation = newestGeneration(probed, lives.keys());
  const folder = lifeName(probed, generation);
  const allSeries = lives.get(folder) ?? [];
  const nextId = (allSeries.at(-1)?.id ?? 0) + 1;
  const newBase = (why: string, overrides: Partial<BasePlan> = {}): Resumption => {
    host.log(why);
    const plan = { folder, id: nextId, identity: probed, from: null, ...overrides };
    return { kind: 'base', plan };
  };

  const found = yield* archive.findEnd(allSeries);
  if (found === null) return newBase(`beginning ${archive.locationOf(folder)}`);
  const comparison = yield* compareAndWatch(host, archive, found, probed, onDamage);
  if (comparison.kind === 'replaced') {
    const why = `a new life begins, because the cluster was wiped or restored: ${comparison.reason}`;
    return newBase(why, { folder: lifeName(probed, generation + 1), id: 1 });
  }
  if (comparison.kind !== 'same-keys')
    return newBase(`the archive gets a GAP, and a new base: ${comparison.reason}`);

  const { state, start, damage } = comparison;
  const writer = new SeriesWriter(host, found.series, state.files);
  const from = { ...start, sha256: writer.last.sha256 };
  if (probed.offsetMs !== null && isBehind(host.now() + probed.offsetMs, state.highestMs))
    return newBase('the clocks have gone back', { from: { ...from, timeMs: UNKNOWN_TIME } });
  if (damage !== null) return newBase(damage.message, { from });
  // Only the series with the highest id may grow, but an earlier series has the highest revision.
  if (found.series !== allSeries.at(-1))
    return newBase('the last series is not the newest', { from });
  host.log(`continuing ${archive.locationOf(folder)} after revision ${start.revision}`);
  return { kind: 'continue', writer, start };
}

/**
 * Compares the keys of the series and of the cluster at the last intact revision, and opens the watch after that
 * revision.
 */
function* compareAndWatch(
  host: Host,
  archive: Archive,
  { series, end }: SeriesEnd,
  identity: Probe,
  onDamage: (name: string) => void,
): Steps<Comparison> {
  const clusterRevision = yield* cluster('readRevision');
  if (clusterRevision < end.revision) {
    const reason = `it is at revision ${clusterRevision}, and ${series.folder} at ${end.revision}`;
    return { kind: 'replaced', reason };
  }
  try {
    const archivedKeys = new KeysDigest(archive);
    const reader = new SeriesReader(archive, series, archivedKeys);
    // The changes come first: they give the last intact revision, and `readBase` merges them into the base.
    const { at, endedBy } = yield* reader.readChanges(NEWEST);
    const damage = endedBy instanceof Unusable ? endedBy : null;
    if (damage !== null) onDamage(damage.file);
    yield* cluster('watchAfter', at.revision);
    const clusterKeys = new KeysDigest(archive);
    const sample = yield* digestCluster(clusterKeys, at.revision);
    const state = yield* reader.readBase();
    const { revision, timeMs, auth } = state;
    const start: Start = { revision, timeMs, auth, identity, sample };
    yield* confirmCluster(host, start);
    if (clusterKeys.end() !== archivedKeys.end())
      return { kind: 'replaced', reason: `it has other keys than ${series.folder}` };
    return { kind: 'same-keys', state, start, damage };
  } catch (error) {
    if (error instanceof Compacted)
      return { kind: 'not-comparable', reason: 'the cluster has compacted its history' };
    if (!(error instanceof Unusable)) throw error;
    onDamage(error.file);
    return { kind: 'not-comparable', reason: error.message };
  }
}

/**
 * Adds the cluster's keys at this revision to the digest. Returns the most recently changed key as a sample, or null if
 * there are no keys.
 */
function* digestCluster(digest: KeysDigest, revision: number): Steps<Sample | null> {
  let sample: Sample | null = null;
  yield* cluster('copyKeys', revision, {
    begin: () => digest.begin(),
    add(pair) {
      digest.add(digest.convert(pair));
      sample = newerSample(sample, pair, revision);
    },
  });
  return sample;
}
