/** A cluster, a store and archivers in simulated time. `run.ts` adds random faults, and tests add chosen ones. */
import { formatTime } from '#core/kv/index.js';
import { UNKNOWN_TIME } from '#services/archiver/archive.js';
import { SIZES, STOP_MS, type ArchiverConfig } from '#services/archiver/archiver.js';
import type { Report } from '#services/archiver/ports.js';
import type { Random } from '../cluster/random.js';
import { History, type Write } from './history.js';
import { Violation, type Claim } from './oracle.js';
import { ArchiverProcess, noFaults, type Surroundings } from './process.js';
import { LOCATION, MemoryStore } from './store.js';

export const MINUTE_MS = 60_000;
export const DAY_MS = 1_440 * MINUTE_MS;
export const START_MS = 1.8e12;
/** A stop may end with one short pause after its deadline. */
const STOP_MS_MAX = STOP_MS + 1_000;

interface WorldOptions extends Partial<ArchiverConfig> {
  readonly isEtcd?: boolean;
  readonly onLog?: (time: string, text: string) => void;
}

export class World implements Surroundings {
  now = START_MS;
  faults = noFaults();
  history: History;
  /** The running archivers. */
  readonly processes = new Set<ArchiverProcess>();
  readonly store = new MemoryStore();
  readonly config: ArchiverConfig;
  readonly claims: Claim[] = [];
  report: (Report & { readonly at: number; readonly life: string }) | null = null;
  readonly #onLog: WorldOptions['onLog'];
  #starts = 0;

  constructor(
    readonly random: Random,
    { isEtcd = false, onLog, ...config }: WorldOptions = {},
  ) {
    this.history = new History(isEtcd ? null : 1);
    this.#onLog = onLog;
    this.config = {
      ...SIZES,
      location: LOCATION,
      intervalMs: MINUTE_MS,
      retentionMs: 7 * DAY_MS,
      ...config,
    };
  }

  log(text: string): void {
    this.#onLog?.(formatTime(this.now), text);
  }

  start(): ArchiverProcess {
    const archiver = new ArchiverProcess(this, `archiver ${++this.#starts}`);
    this.processes.add(archiver);
    return archiver;
  }

  write(...writes: Write[]): void {
    this.history.write(writes, this.now, this.now + this.faults.leaderClock);
  }

  /** Lets time pass. Returns true if the condition has ended it early. */
  run(durationMs: number, condition = (): boolean => false): boolean {
    const endsAt = this.now + durationMs;
    while (!condition()) {
      let [next, at]: [ArchiverProcess | null, number] = [null, endsAt];
      for (const each of this.processes) {
        const { wakeAt } = each;
        if (wakeAt < at) [next, at] = [each, wakeAt];
      }
      this.now = Math.max(this.now, at);
      if (next === null) return false;
      if (this.now > (next.stoppedAt ?? Infinity) + STOP_MS_MAX)
        throw new Violation('an archiver has missed the deadline of its stop');
      next.step();
      if (next.outcome !== null) this.#onExit(next);
    }
    return true;
  }

  onReport({ life, asked }: ArchiverProcess, report: Report): void {
    const { isCurrent, revision, timeMs } = report;
    this.report = { ...report, life, at: this.now };
    if (!isCurrent || asked === null) return;
    const { history } = asked;
    if (revision < history.lastChange(asked.revision))
      throw new Violation(`revision ${revision} counts as up to date at ${asked.revision}`);
    this.claims.push({ life, history, at: this.now, moment: { kind: 'revision', revision } });
    if (timeMs !== UNKNOWN_TIME)
      this.claims.push({ life, history, at: this.now, moment: { kind: 'time', timeMs } });
  }

  #onExit(archiver: ArchiverProcess): void {
    const { outcome, life, delivered } = archiver;
    this.processes.delete(archiver);
    this.log(`an archiver ends as ${outcome ?? ''}`);
    // What a watch of etcd delivers is collected only when etcd has confirmed its history.
    const isSaved = outcome === 'current' || outcome === 'collected';
    if (!isSaved || delivered === null || delivered.history.origin === null) return;
    const { history, revision } = delivered;
    this.claims.push({ life, history, at: this.now, moment: { kind: 'revision', revision } });
  }
}
