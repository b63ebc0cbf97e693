/**
 * Runs one history of a storage, from a blank directory. At each step of each file operation, it recovers every state
 * that a power cut may leave, and compares it with what was acknowledged by then.
 */
import { nodeId, term } from '#core/raft/index.js';
import { Random } from '#simulator/cluster/random.js';
import { RULES, Storage, type DiskLane, type StorageRules } from '#core/storage/index.js';
import { CrashStates, type Bounds, type CrashState } from './crash-states.js';
import { Promises } from './promises.js';
import { RecordingDisk } from './recording-disk.js';
import { describe, PromiseBroken, Recoveries } from './recoveries.js';
import { StorageUser, type Action } from './storage-user.js';
import { Volume } from './volume.js';

/** The steps besides the user's actions: disk requests advance, and the process or the machine restarts. */
export type Step = Action | 'steps' | 'settle' | 'kill' | 'cut';

export interface CrashRunOptions {
  readonly seed: number;
  readonly script: Iterable<Step>;
  readonly bounds?: Bounds;
  readonly rules?: StorageRules;
  /** After this many points, a start on the files of a killed process is checked too. */
  readonly killEvery?: number;
}

export interface CrashTally {
  /** The steps of file operations at which the power may have failed. */
  points: number;
  /** The distinct states that were recovered. */
  states: number;
  /** Starts that changed something. The power was also cut at each of their steps. */
  recoveriesCut: number;
  /** Starts on the files of a killed process. The power was cut at each of their steps. */
  kills: number;
  /** Sets of names for which not every combination of contents was tried. */
  capped: number;
  /** File operations by kind. */
  readonly operations: Map<string, number>;
}

const BOUNDS: Bounds = Object.freeze({ contentsMax: 1024, combinationsMax: 8192 });

const EXPECT = { clusterId: 'a1b2c3d4', nodeId: nodeId(1), name: 'ada' };
const IDENTITY = { ...EXPECT, format: 1, storeId: '00112233', voters: [], askedToLead: false };
const BLANK_VOTE = { term: term(0), votedFor: null };
/** Segments are small, so that a few entries fill several, or large enough for notes far behind an entry. */
const SEGMENT_BYTES = [700, 1600, 6000];

export function crashRun(options: CrashRunOptions): CrashTally {
  const run = new CrashRun(options);
  run.start();
  for (const step of options.script) run.act(step);
  run.act('settle');
  return run.tally();
}

class CrashRun {
  readonly #random: Random;
  readonly #rules: StorageRules;
  readonly #states: CrashStates;
  readonly #recoveries: Recoveries;
  readonly #promises = new Promises();
  readonly #operations = new Map<string, number>();
  readonly #killEvery: number;
  readonly #segmentBytes: number;
  #disk: RecordingDisk;
  #storage: Storage | null = null;
  #user: StorageUser | null = null;
  #points = 0;
  #kills = 0;
  /** The last check. The same volume with the same promises needs no second check. */
  #checkedVersion = -1;

  constructor({ seed, rules = RULES, bounds = BOUNDS, killEvery = 8 }: CrashRunOptions) {
    this.#random = new Random(seed);
    this.#segmentBytes = this.#random.pick(SEGMENT_BYTES);
    this.#rules = rules;
    this.#killEvery = killEvery;
    this.#states = new CrashStates(bounds);
    this.#recoveries = new Recoveries(EXPECT, rules, this.#states);
    this.#disk = new RecordingDisk(new Volume(), this.#operations);
  }

  tally(): CrashTally {
    return {
      points: this.#points,
      states: this.#recoveries.count,
      recoveriesCut: this.#recoveries.cut,
      kills: this.#kills,
      capped: this.#states.capped,
      operations: this.#operations,
    };
  }

  start(): void {
    this.#disk.runStart(Storage.initialise(IDENTITY, BLANK_VOTE), () => {
      this.#look(true);
    });
    this.#promises.initialised(BLANK_VOTE);
    this.#look(true);
    this.#resume();
  }

  act(step: Step): void {
    const user = this.#user;
    if (user === null) throw new Error('the run is not started');
    switch (step) {
      case 'steps':
        this.#go(this.#random.integer(1, 8));
        return;
      case 'settle':
        for (let round = 0; round < 3; round++) {
          this.#go(Infinity);
          user.act('wait');
        }
        this.#go(Infinity);
        return;
      case 'kill':
        this.#disk = new RecordingDisk(this.#disk.volume, this.#operations);
        this.#resume();
        return;
      case 'cut':
        this.#disk = new RecordingDisk(this.#cut(), this.#operations);
        this.#resume();
        return;
      default:
        user.act(step);
    }
  }

  /** Steps of requests, in an arbitrary order of the lanes. */
  #go(count: number): void {
    for (let done = 0; done < count; done++) {
      const busy = this.#disk.busy();
      if (busy.length === 0) return;
      this.#step(this.#random.pick(busy));
    }
  }

  #step(lane: DiskLane): void {
    const completion = this.#disk.step(lane);
    if (completion === null) {
      this.#look(true);
      return;
    }
    this.#user?.hear(this.#storage?.complete(completion, this.#user.now) ?? []);
    // A mutant must show in what a crash leaves.
    if (this.#rules === RULES) this.#storage?.checkInvariants();
    this.#look(false);
  }

  /** Checks all states of this moment. A completed request leaves fewer states, and adds promises. */
  #look(mayHaveMore: boolean): void {
    this.#points++;
    if (!mayHaveMore && this.#promises.version === this.#checkedVersion) return;
    this.#checkedVersion = this.#promises.version;
    for (const state of this.#states.of(this.#disk.volume)) this.#check(state);
    if (this.#points % this.#killEvery === 0) this.#checkKill();
  }

  #check(state: CrashState): void {
    const outcome = this.#recoveries.of(state);
    const fault = outcome === null ? null : this.#promises.broken(outcome);
    if (fault !== null) throw new PromiseBroken(fault, state);
  }

  /** Kills and restarts the process, and cuts the power during or right after the start. */
  #checkKill(): void {
    this.#kills++;
    const { outcome, met } = this.#recoveries.run(this.#disk.volume.copy());
    const fault = this.#promises.broken(outcome);
    if (fault !== null) throw new PromiseBroken(`after a kill, ${fault}`, null);
    for (const [one, state] of met) {
      const other = this.#promises.broken(one);
      if (other !== null) throw new PromiseBroken(`after a kill and a cut, ${other}`, state);
    }
  }

  /** The next process starts from one of the states of this moment. */
  #cut(): Volume {
    const states = [...this.#states.of(this.#disk.volume)];
    return Volume.holding(this.#random.pick(states).files());
  }

  #resume(): void {
    const { volume } = this.#disk;
    const { outcome } = this.#recoveries.run(volume.copy());
    const fault = this.#promises.broken(outcome);
    if (fault !== null) throw new PromiseBroken(fault, null);
    const found = this.#disk.runStart(Storage.recover(EXPECT, this.#rules), () => {
      this.#look(true);
    });
    if ('code' in found) throw new Error(`the start failed: ${describe(outcome)}`);
    this.#promises.resumed(outcome);
    this.#storage = new Storage(this.#disk, found, {
      rules: this.#rules,
      segmentBytes: this.#segmentBytes,
    });
    this.#user = new StorageUser(this.#storage, this.#random, this.#promises, found, outcome);
  }
}
