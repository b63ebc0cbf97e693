/**
 * Follows a cluster into an archive. The archiver keeps no state outside the archive, so it recovers from an error as
 * from a crash: it compares the archive with the cluster (`resume.ts`), and goes on.
 *
 * A file has whole revisions, names the SHA-256 of the file before it, and is never overwritten. A restore returns the
 * exact keys of its moment, or refuses.
 */
import { Archive, UNKNOWN_TIME, Unusable } from './archive.js';
import { Collector, type Start } from './collector.js';
import { findExpired, Inventory } from './inventory.js';
import { BASE_FILE, fileName, lastFileOf, type Series } from './layout.js';
import { catching, CallFailed, clock, cluster, isEtcd, store } from './ports.js';
import type { Call, Host, Steps } from './ports.js';
import { resume } from './resume.js';
import { Conflict, prepareBase, SeriesWriter, type BasePlan } from './series-writer.js';
import { probe } from './timekeeper.js';
import { digestSeries } from './verify.js';

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** The simulator lowers these limits, so that its small clusters reach them. */
export const SIZES = {
  /** A batch of this size does not wait for the end of the interval. */
  batchBytes: 8 * MIB,
  /** A new base is due when the changes are as large as the old base, and have at least this size. */
  changedBytesMin: 16 * MIB,
  /** A new base is also due after this many files, because a restore makes one request for each file. */
  filesMax: 5_000,
  /** The hourly budget for extra bases: bases that are not due, or whose upload fails. */
  extraBaseBytes: 64 * MIB,
};

export interface ArchiverConfig extends Readonly<typeof SIZES> {
  readonly location: string;
  readonly intervalMs: number;
  readonly retentionMs: number;
}

const POLL_MS = 1_000;
/** The longest time between two listings. Without changes, a file that only has the time is written this often. */
const CHECK_MS = 5 * MINUTE_MS;
/**
 * A small archive is listed more often: after INTERVALS_PER_LISTING intervals, but at the earliest after
 * LISTING_MS_PER_FILE times its number of files.
 */
const INTERVALS_PER_LISTING = 10;
const LISTING_MS_PER_FILE = 100;
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 30_000;
const CONCURRENT_DELETIONS = 16;
/** This many extra bases in an hour are allowed, even if they exceed `extraBaseBytes`. */
const EXTRA_BASES_MIN = 2;
/** No changes are saved during the upload of a base. So after this many failures, the old series continues. */
const ROLLOVER_ATTEMPTS_MAX = 3;
/** After a stop, calls to the cluster may take this part of STOP_MS. The rest is left for the upload. */
const STOP_CLUSTER_MS = 5_000;
const STOP_RETRY_MS = 500;
export const STOP_MS = 20_000;

/**
 * What the archive has after a stop: all writes of the cluster (`current`), all writes that were collected
 * (`collected`), or less than that (`unsaved`).
 */
export type Outcome = 'current' | 'collected' | 'unsaved';

/** The series that is being written. */
interface OpenSeries {
  readonly archive: Archive;
  readonly collector: Collector;
  writer: SeriesWriter;
}

export class Archiver {
  readonly #host: Host;
  readonly #config: ArchiverConfig;
  readonly #inventory = new Inventory();
  #archive: Archive | null = null;
  #current: OpenSeries | null = null;
  #stoppedAt: number | null = null;
  #failures = 0;
  #hasGap = false;
  #isDamaged = false;
  /** True while a save is in progress or has failed, so that collected changes may be missing from the archive. */
  #isUnsaved = false;
  #extraBases: { readonly at: number; readonly bytes: number }[] = [];
  #conflictAt = -Infinity;
  #retentionAt = -Infinity;

  constructor(host: Host, config: ArchiverConfig) {
    this.#host = host;
    this.#config = config;
  }

  /** Makes `run` save the collected changes and return. */
  stop(): void {
    this.#stoppedAt ??= this.#host.now();
  }

  /**
   * Returns the time at which the driver must fail any open call of this port. The deadline is Infinity until a stop.
   */
  deadline(port: Call['port']): number {
    return (this.#stoppedAt ?? Infinity) + (port === 'cluster' ? STOP_CLUSTER_MS : STOP_MS);
  }

  /** Returns after a stop. */
  *run(): Steps<Outcome> {
    while (this.#host.now() < this.deadline('cluster')) {
      try {
        this.#current = yield* this.#open();
        yield* this.#follow(this.#current);
        return 'current';
      } catch (error) {
        yield* this.#recover(error);
      }
    }
    return this.#isUnsaved || this.#isDamaged ? 'unsaved' : 'collected';
  }

  *#open(): Steps<OpenSeries> {
    const host = this.#host;
    const fresh = new Archive(this.#config.location, host.createHash);
    yield* cluster('connect');
    const next = yield* resume(host, fresh, (name) => this.#noteDamage(name));
    // An `Archive` caches headers by name. Keep that cache, unless the names of lost files may be used again.
    if (this.#archive === null || this.#isDamaged || next.kind === 'base') this.#archive = fresh;
    const archive = this.#archive;
    if (next.kind === 'base') yield* this.#awaitBudget();
    const { writer, start } =
      next.kind === 'base' ? yield* this.#writeBase(archive, next.plan, Infinity) : next;
    this.#inventory.addVerified(writer);
    this.#isDamaged = false;
    return { archive, writer, collector: new Collector(host, start, this.#config.batchBytes) };
  }

  /**
   * Returns after a stop, when the archive is up to date. While the store fails, this method keeps collecting changes.
   */
  *#follow(current: OpenSeries): Steps<void> {
    const host = this.#host;
    const { intervalMs } = this.#config;
    const { collector } = current;
    let saveAt = host.now();
    let listAt = host.now();
    let retryAt = host.now();
    let writtenAt = host.now();
    for (;;) {
      const isStopping = this.#stoppedAt !== null;
      const dueAt = isStopping ? retryAt : Math.max(saveAt, retryAt);
      const dueInMs = Math.max(0, dueAt - host.now());
      if (collector.isFull) yield* this.#pause(retryAt - host.now());
      const isDue = isStopping || dueInMs <= POLL_MS;
      const isCurrent = yield* collector.poll(Math.min(dueInMs, POLL_MS), isDue);
      const mustSave = isDue || collector.isFull;
      if (!isDue && host.now() < retryAt) continue;
      try {
        const { last } = current.writer;
        if (!isStopping && host.now() >= listAt)
          listAt = host.now() + (yield* this.#checkAndExpire(current));
        if (!mustSave) continue;
        const startedAt = host.now();
        yield* this.#save(current, isStopping || startedAt >= writtenAt + CHECK_MS);
        if (current.writer.last !== last) writtenAt = startedAt;
        if (isDue) saveAt = startedAt + (isCurrent ? intervalMs : Math.min(intervalMs, POLL_MS));
        const isFinished = isStopping && isCurrent;
        if (isFinished) yield* this.#listAndVerify(current);
        if (isDue) this.#report(isCurrent);
        if (isFinished) return;
        if (yield* this.#rollOver(current)) listAt = host.now();
      } catch (error) {
        if (!(error instanceof CallFailed)) throw error;
        retryAt = host.now() + this.#reportFailure(error);
      }
    }
  }

  *#save({ writer, collector }: OpenSeries, evenIfQuiet: boolean): Steps<void> {
    this.#isUnsaved = true;
    yield* writer.append(() => collector.take(evenIfQuiet));
    this.#isUnsaved = false;
  }

  /** Saves what was collected, closes the current series, and waits for the next attempt. */
  *#recover(error: unknown): Steps<void> {
    const host = this.#host;
    const current = this.#current;
    if (!(error instanceof CallFailed || error instanceof Unusable || error instanceof Conflict))
      throw error;
    if (error instanceof Unusable) this.#noteDamage(error.file);
    const retryAt = host.now() + this.#reportFailure(error);
    // The cluster may never come back, and then we have the only copy of these changes.
    if (current !== null) yield* catching(Conflict, this.#saveCollected(current));
    this.#current = null;
    if (error instanceof Conflict) {
      const isRepeated = host.now() < this.#conflictAt + HOUR_MS;
      if (isRepeated && current !== null) yield* catching(CallFailed, this.#standBy(current));
      this.#conflictAt = host.now();
    }
    yield* this.#pause(retryAt - host.now());
  }

  *#saveCollected(current: OpenSeries): Steps<void> {
    while (this.#host.now() < this.deadline('store')) {
      const failure = yield* catching(CallFailed, this.#save(current, false));
      if (!(failure instanceof CallFailed)) return;
      yield* this.#pause(this.#reportFailure(failure));
      // The store may be full. Deleting expired series makes room, but needs the cluster's clock.
      if (this.#stoppedAt !== null) continue;
      yield* catching(CallFailed, cluster('connect'));
      yield* catching(Unusable, catching(CallFailed, this.#checkAndExpire(current)));
    }
  }

  /**
   * Waits while another archiver adds files. Otherwise each of the two archivers would read the
   * series in every interval.
   */
  *#standBy({ archive, writer }: OpenSeries): Steps<void> {
    this.#host.log('waiting until the other program writes no more files');
    let lastSeenName: string | null = null;
    while (this.#stoppedAt === null) {
      const series = (yield* archive.list()).get(writer.folder)?.at(-1);
      if (series === undefined) return;
      const file = lastFileOf(series);
      const header = yield* catching(Unusable, archive.readHeader(series, file));
      // An unreadable file is not from an archiver.
      if (fileName(series, file) === lastSeenName || header instanceof Unusable) return;
      lastSeenName = fileName(series, file);
      // A running archiver writes a file within this time, even without changes.
      yield* this.#pause(CHECK_MS + this.#config.intervalMs + RETRY_MS_MAX);
    }
  }

  /** Returns the series of the life. Throws `Unusable` or `Conflict` unless the listing ends with exactly our files. */
  *#listAndVerify({ archive, writer }: OpenSeries): Steps<Series[]> {
    const allSeries = (yield* archive.list()).get(writer.folder) ?? [];
    const lost = writer.findLost(allSeries);
    if (lost !== null) throw new Unusable(lost, `${lost} is missing, or has another size`);
    writer.checkIsLast(allSeries);
    return allSeries;
  }

  /** Looks for lost files, and deletes expired series. Returns the time until the next check. */
  *#checkAndExpire(current: OpenSeries): Steps<number> {
    const { archive, writer } = current;
    const allSeries = yield* this.#listAndVerify(current);
    const { clockMs, offsetMs } = yield* probe(this.#host);
    const oldestMs = clockMs - this.#config.retentionMs;
    const hasGap = yield* this.#inventory.hasGap(archive, allSeries.slice(0, -1), writer, oldestMs);
    if (hasGap && !this.#hasGap) this.#host.log('the archive has a GAP: it lacks older revisions');
    this.#hasGap = hasGap;
    if (offsetMs !== null && this.#host.now() >= this.#retentionAt) {
      const keepFromMs = yield* this.#oldestToKeep(current, clockMs);
      const expired = yield* findExpired(archive, allSeries, keepFromMs, clockMs);
      const failure = yield* catching(CallFailed, this.#remove(current, expired));
      if (failure instanceof CallFailed) {
        // A store that forbids deletions still gets the changes.
        this.#host.log(`old files stay: ${failure.message}`);
        this.#retentionAt = this.#host.now() + HOUR_MS;
      }
    }
    const listingMs = allSeries.reduce(
      (sum, { sizes }) => sum + sizes.size * LISTING_MS_PER_FILE,
      0,
    );
    return Math.min(CHECK_MS, Math.max(INTERVALS_PER_LISTING * this.#config.intervalMs, listingMs));
  }

  /**
   * Returns the start of the retention period, counted back from the leader's time of the last write if that time is
   * known. So a clock that is ahead deletes nothing.
   */
  *#oldestToKeep({ collector }: OpenSeries, clockMs: number): Steps<number> {
    const { identity, revision } = collector.end;
    const [stamp] = isEtcd(identity) ? [] : yield* cluster('readStamps', [{ revision, key: '' }]);
    const nowMs = Math.min(clockMs, stamp?.timeMs ?? Infinity);
    return nowMs - this.#config.retentionMs;
  }

  /**
   * Deletes the expired series, but first verifies the current series, which is intact if it still ends with the
   * checksum that we wrote.
   */
  *#remove({ archive, writer }: OpenSeries, expired: readonly Series[]): Steps<void> {
    if (expired.length === 0) return;
    const { damage, last } = yield* digestSeries(archive, writer);
    if (last.sha256 !== writer.last.sha256)
      throw damage ?? new Unusable(last.name, `${last.name} differs from what was written`);
    for (const series of expired) {
      const names = [...series.sizes.keys()].map((file) => fileName(series, file));
      while (names.length > 0) {
        if (this.#stoppedAt !== null) return;
        yield* store('remove', names.splice(-CONCURRENT_DELETIONS));
      }
      this.#host.log(`deleted the expired series of ${fileName(series, BASE_FILE)}`);
    }
  }

  /**
   * Begins the next series if a new base is due. Returns true after an attempt, even a failed attempt. The caller must
   * have saved all collected changes.
   */
  *#rollOver(current: OpenSeries): Steps<boolean> {
    const { archive, writer, collector } = current;
    const { filesMax, changedBytesMin } = this.#config;
    const isDue =
      writer.sizes.size > filesMax ||
      writer.changedBytes >= Math.max(changedBytesMin, writer.base.bytes);
    if (!isDue || this.#stoppedAt !== null || !this.#hasBudget()) return false;
    const from = { ...collector.end, sha256: writer.last.sha256 };
    const plan = { folder: writer.folder, id: writer.id + 1, identity: from.identity, from };
    const next = yield* catching(CallFailed, this.#writeBase(archive, plan, ROLLOVER_ATTEMPTS_MAX));
    if (next instanceof CallFailed) this.#host.log(`the new base must wait: ${next.message}`);
    else {
      // This base was due and has succeeded, so it does not count against the budget.
      this.#extraBases.pop();
      current.writer = next.writer;
    }
    return true;
  }

  /** Uploads a base, and reads it back. */
  *#writeBase(
    archive: Archive,
    plan: BasePlan,
    attemptsMax: number,
  ): Steps<{ writer: SeriesWriter; start: Start }> {
    const host = this.#host;
    try {
      const { file, start, keys } = yield* prepareBase(host, plan);
      this.#extraBases.push({ at: host.now(), bytes: file.bytes });
      for (let attempts = 1; ; attempts++) {
        const result = yield* catching(CallFailed, store('create', file, 'scratch'));
        if (result === true) break;
        if (result === false) throw new Conflict(file.name);
        if (attempts >= attemptsMax || host.now() >= this.deadline('store')) throw result;
        yield* this.#pause(this.#reportFailure(result));
      }
      const writer = new SeriesWriter(host, plan, [file]);
      const { sha256 } = yield* archive.read(writer, BASE_FILE, () => undefined);
      if (sha256 !== file.sha256)
        throw archive.damaged(writer, BASE_FILE, 'it is not what was written');
      host.log(`wrote the base ${file.name}: revision ${file.revision}, ${keys} keys`);
      return { writer, start };
    } finally {
      host.scratch.clear();
    }
  }

  #hasBudget(): boolean {
    this.#extraBases = this.#extraBases.filter(({ at }) => at > this.#host.now() - HOUR_MS);
    const spent = this.#extraBases.reduce((sum, { bytes }) => sum + bytes, 0);
    return this.#extraBases.length < EXTRA_BASES_MIN || spent < this.#config.extraBaseBytes;
  }

  /**
   * Waits until the budget allows another base, or until a stop. Throws `CallFailed` after any wait,
   * because the plan for the base is outdated then.
   */
  *#awaitBudget(): Steps<void> {
    const mustWait = (): boolean => !this.#hasBudget() && this.#stoppedAt === null;
    if (!mustWait()) return;
    this.#host.log('the new base must wait: the bases of the last hour have used up their budget');
    while (mustWait()) {
      this.#report(false);
      yield* this.#pause(MINUTE_MS);
    }
    throw new CallFailed('the new base is overdue');
  }

  *#pause(durationMs: number): Steps<void> {
    const limitMs = this.#stoppedAt === null ? Infinity : STOP_RETRY_MS;
    yield* clock('pause', Math.max(0, Math.min(durationMs, limitMs)));
  }

  #noteDamage(name: string): void {
    this.#isDamaged = true;
    this.#inventory.addDamaged(name);
  }

  /** Reports a failure. Returns the time until the next attempt. */
  #reportFailure({ message }: Error): number {
    const limitMs = this.#stoppedAt === null ? RETRY_MS_MAX : STOP_RETRY_MS;
    const pauseMs = Math.min(limitMs, RETRY_MS_MIN * 2 ** this.#failures);
    this.#failures += 1;
    this.#host.log(`${message} (next attempt in ${pauseMs / 1_000} s)`);
    this.#report(false);
    return pauseMs;
  }

  #report(isCurrent: boolean): void {
    if (isCurrent && this.#failures > 0) this.#host.log('the archive is up to date again');
    if (isCurrent) this.#failures = 0;
    const saved = isCurrent ? this.#current?.writer.last : undefined;
    this.#host.report({
      isCurrent,
      hasGap: this.#hasGap,
      isDamaged: this.#isDamaged,
      clocksDiffer: this.#current?.collector.clocksDiffer ?? false,
      revision: saved?.revision ?? 0,
      timeMs: saved?.timeMs ?? UNKNOWN_TIME,
    });
  }
}
