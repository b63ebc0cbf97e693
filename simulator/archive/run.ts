/** One seed: writes and random faults, and then a calm period in which the archive must become complete. */
import { concatenate } from '#core/collections/concatenate.js';
import { backupHead, formatTime } from '#core/kv/index.js';
import { backupWriter, changesFile } from '#core/storage/index.js';
import { Refusal } from '#services/archiver/archive.js';
import { fileName, groupByLife, lastFileOf } from '#services/archiver/layout.js';
import { NEWEST, type Moment } from '#services/archiver/series-reader.js';
import { verifyLife } from '#services/archiver/verify.js';
import { Random } from '../cluster/random.js';
import type { History, Write } from './history.js';
import { checkChanges, checkClaim, checkExact, NOTICE_MS, restore, Violation } from './oracle.js';
import { noFaults } from './process.js';
import { DAY_MS, MINUTE_MS, START_MS, World } from './world.js';

const FAULTS = [
  'stop',
  'crash',
  'extra archiver',
  'failover',
  'silent watch',
  'compaction',
  'wrong clock',
  'restored cluster',
  'failing store',
  'lost file',
  'damaged file',
  'foreign file',
] as const;
type Fault = (typeof FAULTS)[number];

/** A long run must have each of these texts in its log. */
export const EVENTS = [
  ...FAULTS,
  'GAP',
  'a new life',
  'deleted the expired',
  'used up their budget',
  'waiting until the other',
  'no longer the archived one',
  'ends as collected',
  'ends as unsaved',
  'restored a time',
  'did not know the time',
];

const STEPS = 80;
const KEYS = ['a', 'b', 'c', 'd/1', 'd/2', '\0', '\xff\n', '"}\n{"end":'];
/** It covers the budget for bases, which counts by the hour. */
const HEALING_MS_MAX = 75 * MINUTE_MS;

/** Returns the violation with the command that repeats it, or null. */
export function runArchive(
  seed: number,
  onLog: (time: string, text: string) => void,
): string | null {
  try {
    new Run(new Random(seed), onLog).run();
    return null;
  } catch (error) {
    const text = error instanceof Violation ? error.message : String((error as Error).stack);
    return `${text}\nagain: npm run simulate -- --archive --seed ${seed} --trace`;
  }
}

class Run {
  readonly #random: Random;
  readonly #world: World;
  readonly #histories: History[];
  readonly #injected = new Set<Fault>();
  readonly #lostNames: string[] = [];
  #lostAt = -Infinity;

  constructor(random: Random, onLog: (time: string, text: string) => void) {
    this.#random = random;
    this.#world = new World(random.fork(), {
      onLog,
      isEtcd: random.chance(0.35),
      intervalMs: random.pick([2_000, 20_000, MINUTE_MS, MINUTE_MS, 10 * MINUTE_MS]),
      retentionMs: random.pick([0, 4 * MINUTE_MS, DAY_MS / 2, DAY_MS / 2]),
      batchBytes: random.pick([300, 1e6]),
      changedBytesMin: random.pick([2_000, 1e6]),
      filesMax: random.pick([4, 30]),
      extraBaseBytes: random.chance(0.1) ? 0 : 1e6,
    });
    this.#histories = [this.#world.history];
  }

  run(): void {
    const [world, random] = [this.#world, this.#random];
    const faults = FAULTS.filter(() => random.chance(0.4));
    world.write(['life', '1']);
    for (let step = 0; step < STEPS; step++) {
      if (world.processes.size === 0 && random.chance(0.3)) world.start();
      this.#write();
      // Half of the faults come in the middle of an upload or a deletion.
      const isAimed = random.chance(0.5);
      world.run(
        random.below(random.pick([100, 3_000, 40_000])),
        () => isAimed && [...world.processes].some(({ isWriting }) => isWriting),
      );
      if (faults.length > 0 && random.chance(0.2)) this.#inject(random.pick(faults));
      if (random.chance(0.1)) this.#check(2);
    }
    this.#heal();
    this.#check(12);
  }

  #write(): void {
    const [world, random] = [this.#world, this.#random];
    if (world.now < world.faults.clusterDownUntil) return;
    if (random.chance(0.05)) world.history.changeUsers();
    const keys = KEYS.filter(() => random.chance(0.2));
    world.write(
      ...keys.map((key): Write => [
        key,
        random.chance(0.3) ? null : `${key}${random.bits()}`,
        random.pick([0, 0, 7]),
      ]),
    );
  }

  #inject(fault: Fault): void {
    const [world, random] = [this.#world, this.#random];
    const { faults, processes, history, now } = world;
    const [archiver] = random.shuffle([...processes]);
    const until = now + random.below(random.pick([2_000, 20_000, 120_000]));
    this.#injected.add(fault);
    world.log(`${fault}, at revision ${history.revision}`);
    switch (fault) {
      case 'stop':
        archiver?.stop();
        return;
      case 'crash':
        if (archiver === undefined) return;
        processes.delete(archiver);
        if (random.chance(0.5)) world.start();
        world.run(random.below(1_000));
        if (random.chance(0.5)) archiver.deliverLate();
        return;
      case 'extra archiver':
        if (processes.size < 2) world.start();
        return;
      case 'failover':
        faults.clusterDownUntil = until;
        return;
      case 'silent watch':
        faults.watchSilentUntil = until;
        return;
      case 'compaction':
        // The limit of docs/limits.md: a wiped etcd that has compacted the last archived put looks like the old one.
        if (history.origin === null && this.#histories.length > 1) this.#disconnect();
        history.compacted = history.revision;
        return;
      case 'wrong clock':
        faults.archiverClock = random.pick([0, 0, 0, 2_000, -2_000, MINUTE_MS, DAY_MS, -DAY_MS]);
        faults.proxyClock = random.pick([0, 0, 0, 0, 2 * DAY_MS, -2 * DAY_MS]);
        faults.leaderClock = random.pick([0, 0, 2_000, -2_000, 3 * DAY_MS, -3 * DAY_MS]);
        return;
      case 'restored cluster':
        this.#replaceCluster();
        return;
      case 'failing store':
        faults.storeErrorRate = random.pick([0, 0.05, 0.3]);
        if (random.chance(0.5)) faults.storeDownUntil = until;
        return;
      case 'lost file':
      case 'damaged file':
        this.#loseFile(fault === 'damaged file');
        return;
      case 'foreign file':
        this.#addFile();
        return;
    }
  }

  #disconnect(): void {
    for (const archiver of this.#world.processes) archiver.isConnected = false;
  }

  /** etcd keeps its identity, and so do nodes that start from older copies of their disks. */
  #replaceCluster(): void {
    const [world, random] = [this.#world, this.#random];
    const { origin, revision } = world.history;
    const number = this.#histories.length + 1;
    const isWiped = random.chance(0.4);
    const keepsOrigin = origin === null || (!isWiped && random.chance(0.3));
    world.history = world.history.fork(
      keepsOrigin ? origin : number,
      isWiped ? 1 : random.integer(2, revision),
    );
    this.#histories.push(world.history);
    if (keepsOrigin && !isWiped) this.#disconnect();
    world.write(['life', String(number)]);
    for (let writes = random.pick([0, Math.min(STEPS, revision + 9)]); writes > 0; writes--)
      this.#write();
  }

  #loseFile(isDamaged: boolean): void {
    const [{ store, processes, now }, random] = [this.#world, this.#random];
    if (store.files.size === 0) return;
    const [name, data] = random.pick([...store.files].slice(random.pick([0, -4])));
    this.#lostAt = now;
    this.#lostNames.push(name);
    this.#world.log(name);
    const at = random.below(data.length);
    if (!isDamaged) {
      if (random.chance(0.1)) store.files.clear();
      store.files.delete(name);
    } else if (random.chance(0.5)) store.files.set(name, data.slice(0, at));
    else {
      store.files.set(
        name,
        data.map((byte, index) => (index === at ? byte ^ 1 : byte)),
      );
      // No listing shows this. Only a start reads the files again.
      processes.clear();
    }
  }

  #addFile(): void {
    const [{ store }, random] = [this.#world, this.#random];
    const series = random.shuffle([...this.#lives().values()])[0]?.at(-1);
    if (series === undefined) return;
    const nextBase = fileName({ ...series, id: series.id + random.integer(1, 2) }, 0);
    const name = random.pick([
      nextBase,
      fileName(series, lastFileOf(series) + random.integer(1, 2)),
      'notes.txt',
    ]);
    const header = {
      clusterId: 'other',
      source: 'other',
      revision: 1,
      takenAt: formatTime(1),
      previous: 'x',
    };
    const base = backupWriter(header);
    base.add(backupHead(1, 0));
    const contents = [
      new Uint8Array(random.below(9)),
      random.pick([...store.files.values()]),
      base.end(),
    ];
    if (name === nextBase) contents.push(concatenate(changesFile({ ...header, source: name }, [])));
    this.#world.log(name);
    store.files.set(name, random.pick(contents));
  }

  #lives() {
    return groupByLife(this.#world.store.open('').list());
  }

  #check(count: number): void {
    const [world, random] = [this.#world, this.#random];
    const { store, claims, now } = world;
    const lives = [...this.#lives().keys()];
    if (lives.length > 1 && !(restore(store, null, NEWEST) instanceof Refusal))
      throw new Violation('a restore has guessed one of several lives');
    const chosen = claims.slice(-2);
    for (let n = 0; n < count && lives.length > 0; n++) {
      if (claims.length > 0)
        chosen.push(random.pick(claims.slice(0, random.below(claims.length) + 1)));
      const life = random.pick(lives);
      const histories = this.#histories.filter(
        ({ origin }) => origin === null || life.split('.')[0] === `life-c-${origin}`,
      );
      const history = random.pick(histories);
      const revision = random.integer(1, history.revision + 1);
      const nearMs =
        Math.max(START_MS, history.at(revision)?.timeMs ?? now) + random.integer(-20_000, 20_000);
      const moment = random.pick<Moment>([
        NEWEST,
        { kind: 'revision', revision },
        { kind: 'time', timeMs: nearMs },
        { kind: 'time', timeMs: nearMs },
        { kind: 'time', timeMs: now },
      ]);
      world.log(checkExact(store, life, histories, moment)?.message ?? `restored a ${moment.kind}`);
      if (moment.kind === 'revision') checkChanges(store, life, histories, revision);
    }
    for (const claim of chosen)
      checkClaim(store, claim, this.#lostAt, now - world.config.retentionMs);
  }

  #heal(): void {
    const world = this.#world;
    world.log('the faults end');
    world.faults = noFaults();
    const archiver =
      [...world.processes].find(({ stoppedAt }) => stoppedAt === null) ?? world.start();
    for (const other of world.processes) if (other !== archiver) world.processes.delete(other);
    const calmAt = Math.max(world.now + NOTICE_MS / 2 + MINUTE_MS, this.#lostAt + NOTICE_MS);
    world.run(HEALING_MS_MAX, () => world.report?.isCurrent === true && world.report.at > calmAt);
    const { report } = world;
    if (report?.isCurrent !== true || report.at <= calmAt)
      throw new Violation('the archive does not become up to date');
    this.#check(0);
    this.#checkGap(report.life, report.hasGap);
    world.write(['last', 'write']);
    archiver.stop();
    world.run(MINUTE_MS);
    const state = restore(world.store, archiver.life, NEWEST);
    if (state instanceof Refusal) throw new Violation(`after the last stop: ${state.message}`);
    const { revision, auth } = world.history;
    if (state.revision !== revision || state.auth.tables.revision !== auth.tables.revision)
      throw new Violation(
        `the last stop has saved revision ${state.revision} of ${revision}, or old users`,
      );
    checkExact(world.store, archiver.life, [world.history], NEWEST);
  }

  /** Compares the archiver's opinion, which comes from a listing, with a reading of all files. */
  #checkGap(life: string, hasGap: boolean): void {
    const { store, config, now } = this.#world;
    const causes: Fault[] = ['compaction', 'lost file', 'damaged file', 'foreign file'];
    if (hasGap && !causes.some((fault) => this.#injected.has(fault)))
      throw new Violation('a gap is reported without a cause');
    if (hasGap || this.#injected.has('damaged file') || now - config.retentionMs > START_MS) return;
    const { spans, problems } = store.read(null, (archive) =>
      verifyLife(archive, this.#lives().get(life) ?? []),
    );
    const hidden = problems.filter((problem) => this.#followsReplacedFile(problem));
    if (spans.length === 0 || spans.length > 1 + hidden.length)
      throw new Violation('a gap is not reported');
  }

  /**
   * A second archiver may write its own file under the name of a lost one. No listing shows that, but `verifyLife`
   * names the next file, which does not continue it.
   */
  #followsReplacedFile(problem: string): boolean {
    const names = [...this.#world.store.files.keys()].sort();
    const before = names[names.findIndex((name) => problem.startsWith(name)) - 1];
    return this.#injected.has('extra archiver') && this.#lostNames.includes(before ?? '');
  }
}
