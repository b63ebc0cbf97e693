/** The storage alone on a simulated disk, for tests of what the disk contains after faults. */
import { logIndex, nodeId, term, type Entry, type EntryBody } from '#core/raft/index.js';
import {
  Storage,
  type Blank,
  type DiskCompletion,
  type ExpectedIdentity,
  type Recovered,
  type Refusal,
  type StateReader,
  type StorageEvent,
  type StorageOptions,
  type StorageRules,
  type Steps,
} from '#core/storage/index.js';
import { SimulatedDisk } from './disk/disk.js';
import { Random } from './random.js';

export const BENCH_EXPECTATION: ExpectedIdentity = {
  clusterId: 'a1b2c3d4',
  nodeId: nodeId(1),
  name: 'ada',
};

/** Keeps the lines of the last snapshot that was read. */
class StateLines implements StateReader {
  lines: string[] = [];

  begin(): void {
    this.lines = [];
  }

  add(line: string): void {
    this.lines.push(line);
  }
}

/** A recovery, with the lines of its snapshot. */
export type RecoveredWithLines = Recovered & { readonly stateLines: readonly string[] };

/** Like `Storage.recover`, but keeps the lines of the snapshot. */
export function* recoverWithLines(
  expect: ExpectedIdentity,
  rules?: StorageRules,
): Steps<RecoveredWithLines | Refusal | Blank> {
  const state = new StateLines();
  const found = yield* Storage.recover(expect, rules, state);
  return 'code' in found ? found : { ...found, stateLines: state.lines };
}

interface Waiting {
  readonly at: number;
  readonly completion: DiskCompletion;
}

export class StorageHarness {
  readonly random: Random;
  readonly disk: SimulatedDisk;
  /** Everything that the storage reported since its last start. */
  events: StorageEvent[] = [];
  recovered: RecoveredWithLines | null = null;
  /** The snapshot that another node sends or has sent. */
  readonly received = new StateLines();
  #storage: Storage | null = null;
  #waiting: Waiting[] = [];
  #now = 0;
  readonly #options: Partial<StorageOptions>;

  constructor(seed: number, options: Partial<StorageOptions> = {}) {
    this.random = new Random(seed);
    this.#options = options;
    this.disk = new SimulatedDisk(this.random.fork(), {
      now: () => this.#now,
      complete: (completion, delayMs) => {
        this.#waiting.push({ at: this.#now + delayMs, completion });
      },
    });
  }

  get now(): number {
    return this.#now;
  }

  get storage(): Storage {
    if (this.#storage === null) throw new Error('the bench is not started');
    return this.#storage;
  }

  /** Returns the result of recovery, without starting the storage. */
  recover(): RecoveredWithLines | Refusal | Blank {
    return this.disk.runStart(recoverWithLines(BENCH_EXPECTATION, this.#options.rules));
  }

  /** Recovers and starts. Creates the directory first if it is empty. Throws the message of a refusal. */
  start(): RecoveredWithLines {
    let found = this.recover();
    if ('code' in found && found.code === 'blank') {
      const identity = {
        ...BENCH_EXPECTATION,
        format: 1,
        storeId: '0011223344',
        voters: [],
        askedToLead: false,
      };
      this.disk.runStart(Storage.initialise(identity, { term: term(0), votedFor: null }));
      found = this.recover();
    }
    if ('code' in found) throw new Error(found.message);
    this.recovered = found;
    this.events = [];
    this.#waiting = [];
    this.#storage = new Storage(this.disk, found, { reader: this.received, ...this.#options });
    return found;
  }

  /** Delivers the next completion. Returns false if there is none. */
  deliver(): boolean {
    const next = this.#waiting.reduce<Waiting | null>(
      (first, one) => (first === null || one.at < first.at ? one : first),
      null,
    );
    if (next === null) return false;
    this.#waiting = this.#waiting.filter((one) => one !== next);
    this.#now = Math.max(this.#now, next.at);
    this.events.push(...this.storage.complete(next.completion, this.#now));
    // A test of a mutant expects its own symptom.
    if (this.#options.rules === undefined) this.storage.checkInvariants();
    return true;
  }

  /** Delivers all completions, writes due notes, and works on snapshots, until nothing is left. */
  settle(): void {
    for (let more = true; more;) {
      more = this.storage.writeSnapshotSlice(100);
      while (this.deliver()) more = true;
      const deadline = this.storage.deadline();
      if (deadline === Infinity) continue;
      this.wait(Math.max(0, deadline - this.#now));
      more = true;
    }
  }

  wait(ms: number): void {
    this.#now += ms;
    this.events.push(...this.storage.tick(this.#now));
  }

  crash(): void {
    this.disk.crash(this.random);
    this.#stop();
  }

  kill(): void {
    this.disk.kill();
    this.#stop();
  }

  #stop(): void {
    this.#storage = null;
    this.#waiting = [];
  }

  file(path: string): Uint8Array {
    const found = this.disk.files().find(([name]) => name === path);
    if (found === undefined) throw new Error(`there is no ${path}`);
    return found[1];
  }

  text(path: string): string {
    return new TextDecoder().decode(this.file(path));
  }
}

export const commandBody = (text: string): EntryBody => ({ kind: 'command', text });

/** Creates `count` commands of one term, from index `first` on. */
export const commands = (first: number, count: number, entryTerm = 1): Entry[] =>
  Array.from({ length: count }, (_, at) => ({
    index: logIndex(first + at),
    term: term(entryTerm),
    body: commandBody(`"put":{"key":"k${first + at}","value":"v${entryTerm}.${first + at}"}`),
  }));
