/** Compares a location with the cluster, and decides how the archive goes on. It writes nothing. */
import { UNKNOWN_TIME, Unusable, type Archive } from './archive.js';
import { confirmCluster, type Sample, type Start } from './collector.js';
import { lifeName, newestGeneration, type Series } from './layout.js';
import { attempt, cluster, Compacted, type Host, type Steps } from './ports.js';
import { KeysDigest, NEWEST, SeriesReader } from './series-reader.js';
import { newerSample, SeriesWriter, type BasePlan } from './series-writer.js';
import { isBehind, probe, type Probe } from './timekeeper.js';

type Resumption =
  | { readonly kind: 'continue'; readonly writer: SeriesWriter; readonly start: Start }
  | { readonly kind: 'base'; readonly plan: BasePlan };

/** `onDamage` gets the name of a file that cannot be used. The watch is open afterwards, unless the plan has no `from`. */
export function* resume(
  host: Host,
  archive: Archive,
  onDamage: (name: string) => void,
): Steps<Resumption> {
  const identity = yield* probe(host);
  const lives = yield* archive.list();
  const generation = newestGeneration(identity, lives.keys());
  const folder = lifeName(identity, generation);
  const all = lives.get(folder) ?? [];
  const plan: BasePlan = { folder, id: (all.at(-1)?.id ?? 0) + 1, identity, from: null };
  const newBase = (why: string, changes: Partial<BasePlan> = {}): Resumption => {
    host.log(why);
    return { kind: 'base', plan: { ...plan, ...changes } };
  };
  const afterGap = (why: string) => newBase(`the archive gets a GAP, and a new base: ${why}`);
  const newLife = (why: string) =>
    newBase(`a new life begins, because the cluster was wiped or restored: ${why}`, {
      folder: lifeName(identity, generation + 1),
      id: 1,
    });

  const found = yield* archive.findEnd(all);
  if (found === null) return newBase(`beginning ${archive.locationOf(folder)}`);
  const { series, end } = found;
  const newest = yield* cluster('readRevision');
  if (newest < end.revision)
    return newLife(`it is at revision ${newest}, and ${folder} at ${end.revision}`);
  const compared = yield* attempt(
    Compacted,
    attempt(Unusable, compare(host, archive, series, identity, onDamage)),
  );
  if (compared instanceof Compacted) return afterGap('the cluster has compacted its history');
  if (compared instanceof Unusable) {
    onDamage(compared.file);
    return afterGap(compared.message);
  }
  if (compared === null) return newLife(`it has other keys than ${folder}`);
  const { writer, start, damage } = compared;
  const from = { ...start, sha256: writer.last.sha256 };
  if (identity.offsetMs !== null && isBehind(host.now() + identity.offsetMs, compared.highestMs))
    return newBase('the clocks have gone back', { from: { ...from, timeMs: UNKNOWN_TIME } });
  if (damage !== null) return newBase(damage.message, { from });
  if (series !== all.at(-1)) return newBase('the last series is not the newest', { from });
  host.log(`continuing ${archive.locationOf(folder)} after revision ${start.revision}`);
  return { kind: 'continue', writer, start };
}

/** Reads the series as far as it is intact. Returns null if the cluster has other keys at that revision. */
function* compare(
  host: Host,
  archive: Archive,
  series: Series,
  identity: Probe,
  onDamage: (name: string) => void,
) {
  const [archived, live] = [new KeysDigest(archive), new KeysDigest(archive)];
  const reader = new SeriesReader(archive, series, archived);
  const { at, endedBy } = yield* reader.readChanges(NEWEST);
  const damage = endedBy instanceof Unusable ? endedBy : null;
  if (damage !== null) onDamage(damage.file);
  let sample = null as Sample | null;
  yield* cluster('watchAfter', at.revision);
  yield* cluster('copyKeys', at.revision, {
    begin: () => live.begin(),
    add(pair) {
      live.add(live.convert(pair));
      sample = newerSample(sample, pair, at.revision);
    },
  });
  const { revision, timeMs, highestMs, auth, files } = yield* reader.readBase();
  const start: Start = { revision, timeMs, auth, identity, sample };
  yield* confirmCluster(host, start);
  if (live.end() !== archived.end()) return null;
  return { writer: new SeriesWriter(host, series, files), start, damage, highestMs };
}
