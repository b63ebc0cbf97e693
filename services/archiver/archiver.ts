/**
 * Follows a cluster into an archive. The archiver keeps no state outside the archive, so it recovers from an error as
 * from a crash: it compares the archive with the cluster (`resume.ts`), and goes on.
 *
 * A file has whole revisions, names the SHA-256 of the file before it, and is never overwritten. A restore returns the
 * exact keys of its moment, or refuses. `layout.ts` explains the words *series* and *base*.
 */
import { Archive, UNKNOWN_TIME, Unusable } from './archive.js';
import { BaseBudget } from './base-budget.js';
import { Collector, type Start } from './collector.js';
import { Inventory } from './inventory.js';
import { BASE_FILE, fileName, lastFileOf, type Series } from './layout.js';
import { catching, CallFailed, clock, cluster, store } from './ports.js';
import type { Call, Host, Steps } from './ports.js';
import { resume } from './resume.js';
import { Retention } from './retention.js';
import { Conflict, prepareBase, SeriesWriter, type BasePlan } from './series-writer.js';
import { probe } from './timekeeper.js';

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
/** No changes are saved during the upload of a base. So after this many failures, the old series continues. */
const ROLLOVER_ATTEMPTS_MAX = 3;
/** After a stop, calls to the cluster may take this part of STOP_MS. The rest is left for the upload. */
const STOP_CLUSTER_MS = 5_000;
const STOP_RETRY_MS = 500;
export const STOP_MS = 20_000;

/**
 * What the archive has after a stop: all writes of the cluster (`current`), all writes that were collected
 * (`collected`), less than that or nothing (`unsaved`), or a file that cannot be used (`damaged`).
 */
export type Outcome = 'current' | 'collected' | 'unsaved' | 'damaged';

/** The series that is being written. */
interface OpenSeries {
  readonly archive: Archive;
  readonly collector: Collector;
  writer: SeriesWriter;
}

/** When the archiver uses the store. All times are values of `Host.now`. */
interface Schedule {
  /** The end of the interval, when the collected changes are saved. */
  saveAt: number;
  /** The next listing, which finds lost files and expired series. */
  listAt: number;
  /** The end of the backoff after a failure. */
  retryAt: number;
  /** The start of the last save that wrote a file. */
  writtenAt: number;
}

export class Archiver {
  readonly #host: Host;
  readonly #config: ArchiverConfig;
  readonly #inventory = new Inventory();
  readonly #budget: BaseBudget;
  readonly #retention: Retention;

  #archive: Archive | null = null;
  #current: OpenSeries | null = null;
  /** Unlike `#current`, this stays after a failure. */
  #lastOpened: OpenSeries | null = null;
  #stoppedAt: number | null = null;

  /** The failures since the archive was last up to date. Each one doubles the backoff. */
  #failures = 0;
  #hasGap = false;
  #isDamaged = false;
  /** True while a save is in progress or has failed, so that collected changes may be missing from the archive. */
  #isUnsaved = false;
  #lastConflictAt = -Infinity;

  constructor(host: Host, config: ArchiverConfig) {
    this.#host = host;
    this.#config = config;
    this.#budget = new BaseBudget(config.extraBaseBytes);
    this.#retention = new Retention(host, config.retentionMs, () => this.#isStopping());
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
        this.#lastOpened = this.#current;
        yield* this.#follow(this.#current);
        return 'current';
      } catch (error) {
        yield* this.#recover(error);
      }
    }
    if (this.#isDamaged) return 'damaged';
    return this.#isUnsaved || this.#lastOpened === null ? 'unsaved' : 'collected';
  }

  /** The last revisions that were saved and collected. Null until this run has begun or continued a series. */
  get revisions(): { readonly saved: number; readonly collected: number } | null {
    if (this.#lastOpened === null) return null;
    const { writer, collector } = this.#lastOpened;
    return { saved: writer.last.revision, collected: collector.end.revision };
  }

  /** Continues the last series if the cluster allows that. Otherwise begins a new series with a base. */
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
    const now = this.#host.now();
    const schedule: Schedule = { saveAt: now, listAt: now, retryAt: now, writtenAt: now };
    while (!this.#isStopping()) yield* this.#runRound(current, schedule);
    yield* this.#finish(current, schedule);
  }

  /** Polls the cluster once. Then lists the archive, saves the changes and begins a new series, as each is due. */
  *#runRound(current: OpenSeries, schedule: Schedule): Steps<void> {
    const host = this.#host;
    const { collector } = current;
    const dueAt = Math.max(schedule.saveAt, schedule.retryAt);
    const dueInMs = Math.max(0, dueAt - host.now());
    const endsInterval = dueInMs <= POLL_MS;

    // A full collector does not wait for changes, so the rounds would spin during a backoff.
    if (collector.isFull) yield* this.#pause(schedule.retryAt - host.now());
    const isCurrent = yield* collector.poll(
      Math.min(dueInMs, POLL_MS),
      /* readsUsers */ endsInterval,
    );
    if (!endsInterval && host.now() < schedule.retryAt) return;

    try {
      yield* this.#listIfDue(current, schedule);
      if (!endsInterval && !collector.isFull) return;

      const startedAt = host.now();
      yield* this.#saveOnSchedule(current, schedule, startedAt);
      if (endsInterval) {
        const { intervalMs } = this.#config;
        schedule.saveAt = startedAt + (isCurrent ? intervalMs : Math.min(intervalMs, POLL_MS));
        this.#report(isCurrent);
      }

      const hasTriedBase = yield* this.#rollOver(current);
      if (hasTriedBase) schedule.listAt = host.now();
    } catch (error) {
      this.#backOff(schedule, error);
    }
  }

  /** After a stop: saves without waiting for the interval, until the archive has all writes of the cluster. */
  *#finish(current: OpenSeries, schedule: Schedule): Steps<void> {
    const { collector } = current;
    for (;;) {
      const backoffMs = Math.max(0, schedule.retryAt - this.#host.now());
      if (collector.isFull) yield* this.#pause(backoffMs);
      const isCurrent = yield* collector.poll(Math.min(backoffMs, POLL_MS), /* readsUsers */ true);

      try {
        yield* this.#save(current, /* evenIfQuiet */ true);
        if (isCurrent) yield* this.#listAndVerify(current);
        this.#report(isCurrent);
        if (isCurrent) return;
      } catch (error) {
        this.#backOff(schedule, error);
      }
    }
  }

  /** Schedules the retry of a failed call. Throws any other error, because the series cannot simply continue. */
  #backOff(schedule: Schedule, error: unknown): void {
    if (!(error instanceof CallFailed)) throw error;
    schedule.retryAt = this.#host.now() + this.#reportFailure(error);
  }

  *#listIfDue(current: OpenSeries, schedule: Schedule): Steps<void> {
    const now = this.#host.now();
    if (now < schedule.listAt) return;
    const nextInMs = yield* this.#checkAndExpire(current);
    schedule.listAt = now + nextInMs;
  }

  /** Saves the changes. Without changes, it writes a file only every CHECK_MS. */
  *#saveOnSchedule(current: OpenSeries, schedule: Schedule, now: number): Steps<void> {
    const lastFile = current.writer.last;
    const evenIfQuiet = now >= schedule.writtenAt + CHECK_MS;
    yield* this.#save(current, evenIfQuiet);
    if (current.writer.last !== lastFile) schedule.writtenAt = now;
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
      const isRepeated = host.now() < this.#lastConflictAt + HOUR_MS;
      if (isRepeated && current !== null) yield* catching(CallFailed, this.#standBy(current));
      this.#lastConflictAt = host.now();
    }

    yield* this.#pause(retryAt - host.now());
  }

  *#saveCollected(current: OpenSeries): Steps<void> {
    while (this.#host.now() < this.deadline('store')) {
      const failure = yield* catching(CallFailed, this.#save(current, /* evenIfQuiet */ false));
      if (!(failure instanceof CallFailed)) return;
      yield* this.#pause(this.#reportFailure(failure));

      // The store may be full. Deleting expired series makes room, but needs the cluster's clock.
      if (this.#isStopping()) continue;
      yield* catching(CallFailed, cluster('connect'));
      yield* catching(Unusable, catching(CallFailed, this.#checkAndExpire(current)));
    }
  }

  /**
   * Waits while another archiver adds files. Only the second conflict within an hour leads here:
   * 1. Our next file exists already. It may be the last upload of an archiver that has ended since. So this archiver
   *    reads the series again, and continues after that file.
   * 2. Another conflict follows, so the other archiver is probably running. If both went on, each would read the
   *    series again in every interval.
   */
  *#standBy({ archive, writer }: OpenSeries): Steps<void> {
    this.#host.log('waiting until the other program writes no more files');
    let lastSeenName: string | null = null;
    while (!this.#isStopping()) {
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

  /**
   * Lists all series in the folder of the current series. Throws `Unusable` if one of our files is lost, and `Conflict`
   * if another file follows them.
   */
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

    const clocksAgree = offsetMs !== null;
    if (clocksAgree) yield* this.#retention.deleteExpired(current, allSeries, clockMs);

    const listingMs = allSeries.reduce(
      (sum, { sizes }) => sum + sizes.size * LISTING_MS_PER_FILE,
      0,
    );
    return Math.min(CHECK_MS, Math.max(INTERVALS_PER_LISTING * this.#config.intervalMs, listingMs));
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
    if (!isDue || this.#isStopping() || !this.#budget.allowsBase(this.#host.now())) return false;

    const from = { ...collector.end, sha256: writer.last.sha256 };
    const plan = { folder: writer.folder, id: writer.id + 1, identity: from.identity, from };
    const next = yield* catching(CallFailed, this.#writeBase(archive, plan, ROLLOVER_ATTEMPTS_MAX));
    if (next instanceof CallFailed) {
      this.#host.log(`the new base must wait: ${next.message}`);
    } else {
      // `#writeBase` charges every base. This one was due and has succeeded, so it is no extra base.
      this.#budget.refundLast();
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
      this.#budget.charge(host.now(), file.bytes);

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

  /**
   * Waits until the budget allows another base, or until a stop. Throws `CallFailed` after any wait,
   * because the plan for the base is outdated then. `run` logs that as a failed attempt, and plans again.
   */
  *#awaitBudget(): Steps<void> {
    const mustWait = (): boolean =>
      !this.#budget.allowsBase(this.#host.now()) && !this.#isStopping();
    if (!mustWait()) return;

    this.#host.log('the new base must wait: the bases of the last hour have used up their budget');
    while (mustWait()) {
      this.#report(false);
      yield* this.#pause(MINUTE_MS);
    }
    throw new CallFailed('the new base is overdue');
  }

  #isStopping(): boolean {
    return this.#stoppedAt !== null;
  }

  *#pause(durationMs: number): Steps<void> {
    const limitMs = this.#isStopping() ? STOP_RETRY_MS : Infinity;
    yield* clock('pause', Math.max(0, Math.min(durationMs, limitMs)));
  }

  #noteDamage(name: string): void {
    this.#isDamaged = true;
    this.#inventory.addDamaged(name);
  }

  /** Reports a failure. Returns the time until the next attempt. */
  #reportFailure({ message }: Error): number {
    const limitMs = this.#isStopping() ? STOP_RETRY_MS : RETRY_MS_MAX;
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
