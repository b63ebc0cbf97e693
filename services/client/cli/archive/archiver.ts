/**
 * Follows a cluster into an archive. It has no state outside the archive, so the recovery from an error is the same as
 * that from its own death: a new `Archiver` compares the archive with the cluster, and continues it.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { encodeStamp, tableLines, type Auth } from '../../../../core/kv/index.js';
import { changesFile } from '../../../../core/storage/index.js';
import { WriteFailed } from '../../../../runtime/lifecycle/atomic-file.js';
import { hasCode } from '../../index.js';
import { BackupWriter } from '../backup/backup-writer.js';
import { withScratchFile } from '../backup/plain-file.js';
import {
  ArchiveDamaged,
  catchDamage,
  describeError,
  fileName,
  type Archive,
  type FileSummary,
  type Series,
} from './archive.js';
import type { Reporter } from './reporter.js';
import { removeExpired } from './retention.js';
import { KeysDigest, readSeries } from './series-reader.js';
import { nullIfCompacted, type Batch, type Source } from './source.js';
import type { Upload } from '../../../archiver/store/target.js';
import { hasGap } from './verify.js';

/** A new base is due when the changes are as large as the old one, and have at least this size. */
const CHANGED_BYTES_MIN = 16 * 1024 * 1024;
/** It is also due after this many files, because a restore makes a request for each. */
const FILES_MAX = 5_000;
/** After a start or an error, changes may be overdue. */
const FIRST_INTERVAL_MS = 1_000;
const DAY_MS = 86_400_000;

/** The series that is being written. */
interface OpenSeries {
  readonly id: number;
  readonly base: FileSummary;
  readonly changes: FileSummary[];
  auth: Auth;
}

const lastFileOf = ({ base, changes }: OpenSeries): FileSummary => changes.at(-1) ?? base;
const linesOf = (auth: Auth): string[] => tableLines({ leases: new Map(), auth });

function isBaseDue({ base, changes }: OpenSeries): boolean {
  const changedBytes = changes.reduce((sum, { bytes }) => sum + bytes, 0);
  return changes.length >= FILES_MAX || changedBytes >= Math.max(CHANGED_BYTES_MIN, base.bytes);
}

export class Archiver {
  readonly #source: Source;
  readonly #archive: Archive;
  readonly #reporter: Reporter;

  constructor(source: Source, archive: Archive, reporter: Reporter) {
    this.#source = source;
    this.#archive = archive;
    this.#reporter = reporter;
  }

  /** Runs until an error or Ctrl+C. */
  async run(): Promise<never> {
    const source = this.#source;
    const { archiveIntervalMs } = source.invocation.settings;
    const newest = (await this.#archive.list()).at(-1);
    let series =
      (newest && (await this.#resume(newest))) ?? (await this.#writeBase((newest?.id ?? 0) + 1));
    await this.#applyRetention();
    this.#reporter.hasGap = await hasGap(this.#archive);
    for (
      let waitMs = Math.min(FIRST_INTERVAL_MS, archiveIntervalMs);
      ;
      waitMs = archiveIntervalMs
    ) {
      const wanted = await source.readRevision();
      const batch = await source.collect(waitMs, Date.parse(lastFileOf(series).takenAt));
      const collectedMs = Date.now();
      if (batch !== null) await this.#append(series, batch);
      const isCurrent =
        source.position >= wanted || (batch === null && (await source.lacksOnlyRecords(wanted)));
      if (isCurrent) await this.#appendUsers(series, collectedMs);
      // Only a start makes a gap, but the operator can remove it at any time.
      this.#reporter.hasGap &&= await hasGap(this.#archive).catch(() => true);
      this.#reporter.report(isCurrent);
      if (!isBaseDue(series)) continue;
      const next = await this.#writeBase(series.id + 1, series).catch((error: unknown) => {
        if (!(error instanceof WriteFailed) && !hasCode(error, 'revision-compacted')) throw error;
        this.#reporter.log(`the new base must wait: ${describeError(error)}`);
        return null;
      });
      if (next === null) continue;
      series = next;
      await this.#applyRetention();
    }
  }

  /** Returns null if the archive needs a new base, after a gap. Throws if the cluster has another history. */
  async #resume(series: Series): Promise<OpenSeries | null> {
    const [source, archive] = [this.#source, this.#archive];
    const { revision, source: owner } = await archive.readHeader(series, series.files.at(-1));
    const refuse = (why: string): Error =>
      new Error(
        `${archive.location} ends at revision ${revision}, but the cluster ${why}. ` +
          'It was wiped or restored, or is another cluster. Give it an empty location',
      );
    const reportGap = (why: string): null => {
      this.#reporter.log(`the archive gets a GAP, and a new base: ${why}`);
      return null;
    };
    // Nothing tells a copy for a test from the successor of a lost cluster, so neither may write here.
    if (source.id !== owner) throw refuse(`has the id ${source.id} instead of ${owner}`);
    const newest = await source.readRevision();
    if (newest < revision) throw refuse(`is only at revision ${newest}`);
    let live = new KeysDigest();
    const range = await source
      .copyKeys(revision, {
        begin: () => void (live = new KeysDigest()),
        add: (pairs) => pairs.forEach((pair) => live.add(live.convert(pair))),
      })
      .catch(nullIfCompacted);
    if (range === null) return reportGap(`the cluster has compacted revision ${revision}`);
    source.watchAfter(revision);
    const archived = new KeysDigest();
    const state = await readSeries(archive, series, Infinity, archived).catch(catchDamage);
    if (state instanceof ArchiveDamaged) return reportGap(state.message);
    if (!live.equals(archived)) throw refuse('has other keys at that revision');
    this.#reporter.log(`continuing ${archive.location} after revision ${revision}`);
    return { id: series.id, base: state.base, changes: [...state.changes], auth: state.auth };
  }

  /** Writes the state at the end of the series `before`, or else the newest state. Then it reads the file back. */
  #writeBase(id: number, before?: OpenSeries): Promise<OpenSeries> {
    const [source, archive] = [this.#source, this.#archive];
    const { invocation, client } = source;
    const last = before && lastFileOf(before);
    return withScratchFile(async (file, path) => {
      const auth = before?.auth ?? (await source.readUsers());
      const writer = new BackupWriter(file, source.clusterId);
      const link = last ? { previous: last.sha256, takenAt: last.takenAt } : { previous: null };
      const range = await source.copyKeys(last?.revision ?? 0, {
        begin: (revision) => writer.begin(revision, { ...link, source: source.id, revision }),
        add: (pairs) => writer.add(pairs),
      });
      if (last === undefined) source.watchAfter(range.revision);
      const leases = await client.lease.list(invocation.callOptions());
      writer.addTables({ leases: new Map(leases.map(({ lease, ttl }) => [lease, ttl])), auth });
      const sha256 = writer.end(range.count);
      const { bytes, keys } = writer;
      const name = fileName(id, 0);
      await this.#upload(name, { bytes, sha256, open: () => createReadStream(path) }, last);
      const base = await archive.read({ id, files: [0] }, 0, () => undefined);
      if (base.sha256 !== sha256) throw new Error(`${name} differs from what was written`);
      this.#reporter.log(`wrote the base ${name}: revision ${base.revision}, ${keys} keys`);
      return { id, base, changes: [], auth };
    });
  }

  /** Users have no revisions. So they get a file of their own, which repeats the last revision with a later time. */
  async #appendUsers(series: OpenSeries, timeMs: number): Promise<void> {
    const auth = await this.#source.readUsers();
    const lines = linesOf(auth);
    if (lines.join() === linesOf(series.auth).join()) return;
    const stamp = { revision: lastFileOf(series).revision, timeMs };
    await this.#append(series, { ...stamp, lines: [encodeStamp(stamp), ...lines] });
    series.auth = auth;
  }

  async #append(series: OpenSeries, { revision, timeMs, lines }: Batch): Promise<void> {
    const last = lastFileOf(series);
    const takenAt = new Date(timeMs).toISOString();
    const header = { source: this.#source.id, revision, takenAt, previous: last.sha256 };
    const data = Buffer.concat(changesFile(header, lines));
    const sha256 = createHash('sha256').update(data).digest('hex');
    const name = fileName(series.id, series.changes.length + 1);
    const nextBase = fileName(series.id + 1, 0);
    await this.#upload(name, { bytes: data.length, sha256, open: () => [data] }, last, nextBase);
    series.changes.push({ ...header, name, bytes: data.length, sha256 });
  }

  /** Retries while the target fails. Throws if the archive no longer ends with the file `last`. */
  async #upload(
    name: string,
    upload: Upload,
    last?: FileSummary,
    nextBase?: string,
  ): Promise<void> {
    const { target, location } = this.#archive;
    const attempt = async (): Promise<string | null> => {
      if (last && (await target.sizeOf(last.name)) !== last.bytes)
        return `${last.name} has changed or disappeared`;
      // A restore reads the newest series, so it would miss the changes in this one.
      if (nextBase !== undefined && (await target.sizeOf(nextBase)) !== null)
        return `another archiver has written ${nextBase}`;
      const isNew = await target.create(name, upload);
      return isNew ? null : `${name} exists already. Is a second archiver running?`;
    };
    for (;;) {
      const conflict = await attempt().catch(async (error: unknown) => {
        // A full folder gets no new base, so nothing else would make room in it.
        if (error instanceof WriteFailed) await this.#applyRetention();
        await this.#reporter.backOff(error);
      });
      if (conflict === null) return;
      if (typeof conflict === 'string') throw new Error(`${location}: ${conflict}`);
    }
  }

  /** A target that forbids deletions still gets the changes. */
  async #applyRetention(): Promise<void> {
    const oldestMs = Date.now() - this.#source.invocation.settings.archiveDays * DAY_MS;
    await removeExpired(this.#archive, oldestMs).catch((error: unknown) =>
      this.#reporter.log(`old files stay: ${describeError(error)}`),
    );
  }
}
