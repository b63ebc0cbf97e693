/** Reads one moment of an archive, for `restore` and `revert`. A moment that the archive lacks is an error. */
import { fromBytes, keyLine, NO_LEASE, type LeaseId } from '../../../../core/kv/index.js';
import { BackupWriter } from '../backup/backup-writer.js';
import { withScratchFile } from '../backup/plain-file.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import type { Moment } from '../moment.js';
import type { Entry } from '../undo/plan.js';
import { Archive, ArchiveDamaged, catchDamage } from './archive.js';
import { isAfter, readSeries, type KeyConsumer, type SeriesState } from './series-reader.js';

/** The time to live of a lease that ended before the archiver could ask for it. */
const UNKNOWN_TTL_SECONDS = 60;

/** Calls `use` with the path of a temporary backup of this moment. Infinity is the newest one. */
export function withArchivedBackup<Result>(
  invocation: Invocation,
  location: string,
  moment: Moment,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  return withScratchFile(async (file, path) => {
    const writer = new BackupWriter(file, 'archive');
    const used = new Set<LeaseId>();
    const { ttls, auth } = await readMoment(invocation, location, moment, {
      // Buffers do not count towards the limit of the JavaScript heap.
      convert: (pair) => ({ line: Buffer.from(keyLine(pair)), lease: pair.lease }),
      begin: (revision) => writer.begin(revision),
      add({ line, lease }) {
        writer.addLines([line.toString()]);
        if (lease !== NO_LEASE) used.add(lease);
      },
    });
    const leases = new Map([...used].map((id) => [id, ttls.get(id) ?? UNKNOWN_TTL_SECONDS]));
    writer.addTables({ leases, auth });
    writer.end(writer.keys);
    return use(path);
  });
}

/** Returns the sorted keys with this prefix, and the revision of the moment. */
export async function readArchivedKeys(
  invocation: Invocation,
  location: string,
  moment: Moment,
  prefix: Uint8Array,
): Promise<{ revision: number; entries: Entry[] }> {
  const start = fromBytes(prefix);
  const entries: Entry[] = [];
  const { revision } = await readMoment<Entry>(invocation, location, moment, {
    convert: ({ key, value, lease }) =>
      key.startsWith(start)
        ? { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1'), lease }
        : null,
    add: (entry) => entries.push(entry),
  });
  return { revision, entries };
}

async function readMoment<Item>(
  invocation: Invocation,
  location: string,
  moment: Moment,
  consumer: KeyConsumer<Item>,
): Promise<SeriesState> {
  const archive = new Archive(invocation, location);
  const wanted = typeof moment === 'number' ? `revision ${moment}` : moment.toISOString();
  const lacks = (why: string): Error =>
    new PreconditionFailed(`${location} does not have ${wanted}: ${why}`);
  /** The header of the base after the current series. */
  let next = null;
  for (const series of (await archive.list()).reverse()) {
    const base = await archive.readHeader(series).catch(catchDamage);
    if (
      base instanceof ArchiveDamaged ||
      isAfter(moment, base.revision, Date.parse(base.takenAt))
    ) {
      next = base;
      continue;
    }
    const state = await readSeries(archive, series, moment, consumer);
    const last = state.changes.at(-1) ?? state.base;
    const reached = describe(state.revision, new Date(state.timeMs).toISOString());
    const isPastEnd =
      typeof moment === 'number' ? moment > last.revision : moment > new Date(last.takenAt);
    if (isPastEnd) {
      if (next instanceof ArchiveDamaged) throw next;
      if (next === null && Number.isFinite(moment)) throw lacks(`it ends at ${reached}`);
      if (next !== null && next.previous !== last.sha256)
        throw lacks(`it has a gap between ${reached} and ${describe(next.revision, next.takenAt)}`);
    }
    const newest = isPastEnd && next === null ? ', the newest' : '';
    if (!invocation.print.isJson) invocation.print.note(`Read ${reached}${newest} of the archive.`);
    if (moment === Infinity && base.previous === null && series.id > 1) {
      invocation.print.note(
        `This state follows a gap, which ended at ${base.takenAt}. If a wiped or another cluster has written it, ` +
          'give --at an earlier revision; `relevo archive verify` lists them.',
      );
    }
    return state;
  }
  if (next === null) throw new PreconditionFailed(`${location} has no files of an archive`);
  if (next instanceof ArchiveDamaged) throw next;
  throw lacks(`it begins at ${describe(next.revision, next.takenAt)}`);
}

const describe = (revision: number, time: string): string => `revision ${revision} (${time})`;
