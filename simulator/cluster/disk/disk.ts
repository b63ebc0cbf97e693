/**
 * A simulated disk in memory. It has latency and errors, and loses data that was not synced. Programs see the effect of
 * a request when they submit it. A crash keeps the durable data and a random part of the requests that had begun.
 * A sync that fails leaves its bytes only in the cache, as on Linux, and so does each later write to its sectors.
 */
import type {
  Disk,
  DiskCompletion,
  DiskErrorCode,
  DiskLane,
  DiskOperation,
  DiskRequest,
  DiskResult,
  Steps,
} from '#core/storage/index.js';
import type { DiskChance } from './file.js';
import { DiskVolume, type VolumeState } from './volume.js';

export interface DiskPort {
  /** Delivers the completion after `delayMs`. Called from within `submit`. */
  complete(completion: DiskCompletion, delayMs: number): void;
  /** Observes a request that will complete after `delayMs`. */
  accepted?(request: DiskRequest, result: DiskResult, delayMs: number): void;
  /** The current time in ms. Delays are relative to it. */
  now(): number;
}

export interface DiskOptions {
  /** The duration of a request in ms: uniformly distributed between these values. */
  readonly latencyMs?: { readonly min: number; readonly max: number };
}

type Failure = DiskResult & { readonly ok: false };

interface Lane {
  /** When the last submitted request will be done. */
  freeAt: number;
  /** After a failure, all further requests of the lane fail in the same way without being tried. */
  failure: Failure | null;
}

interface Failing {
  readonly code: DiskErrorCode;
  readonly op: DiskOperation['op'] | null;
}

/** The current faults of the disk. */
interface DiskFaults {
  /** The next matching operation fails. */
  failing: Failing | null;
  /** Every write fails. */
  isFull: boolean;
  /** Every operation that changes something fails. */
  isBroken: boolean;
  /** New lanes start no earlier than this, ms. */
  stalledUntil: number;
  /** Multiplies the duration of all requests. */
  slowness: number;
  /** While the disk hangs, requests wait here. Null: it does not hang. */
  waiting: DiskRequest[] | null;
}

const NO_FAULTS: DiskFaults = {
  failing: null,
  isFull: false,
  isBroken: false,
  stalledUntil: 0,
  slowness: 1,
  waiting: null,
};

/** The complete state of the disk, as serializable data. */
export interface DiskSnapshot {
  readonly volume: VolumeState;
  readonly lanes: readonly (readonly [DiskLane, Lane])[];
  readonly faults: DiskFaults;
}

/** The maximum duration of one operation on a slow disk. */
const OPERATION_MS_MAX = 2_000;

export class SimulatedDisk implements Disk {
  readonly #random: DiskChance;
  readonly #port: DiskPort;
  readonly #latency: { readonly min: number; readonly max: number };
  #volume = new DiskVolume();
  #lanes = new Map<DiskLane, Lane>();
  #faults = { ...NO_FAULTS };

  constructor(random: DiskChance, port: DiskPort, options: DiskOptions = {}) {
    this.#random = random;
    this.#port = port;
    this.#latency = options.latencyMs ?? { min: 0.2, max: 2 };
  }

  submit(request: DiskRequest): void {
    const { waiting, stalledUntil, slowness } = this.#faults;
    if (waiting !== null) {
      waiting.push(request);
      return;
    }
    const now = this.#port.now();
    this.#volume.settle(now);
    let lane = this.#lanes.get(request.lane);
    if (lane === undefined) {
      lane = { freeAt: Math.max(now, stalledUntil), failure: null };
      this.#lanes.set(request.lane, lane);
    }
    const { min, max } = this.#latency;
    const startAt = Math.max(now, lane.freeAt);
    const took = (min + (max - min) * this.#random.next()) * slowness;
    // A pending request keeps its duration when the fault ends, so the duration needs a limit. `stall` simulates longer
    // ones.
    const doneAt = startAt + Math.min(took, OPERATION_MS_MAX);
    lane.freeAt = doneAt;
    const result = lane.failure ?? this.#attempt(request, startAt, doneAt);
    if (!result.ok) lane.failure = result;
    this.#port.complete({ id: request.id, result }, doneAt - now);
    this.#port.accepted?.(request, result, doneAt - now);
  }

  readNow(path: string, offset: number, length: number): Uint8Array {
    const now = this.#port.now();
    const result = this.#volume.perform({ op: 'read', path, offset, length }, now, now);
    if (!result.ok || !result.data) throw new Error(`${path} cannot be read`);
    return result.data;
  }

  /** Runs recovery or initialisation to its end without delays. */
  runStart<Result>(steps: Steps<Result>): Result {
    const now = this.#port.now();
    this.#volume.settle(Infinity);
    let step = steps.next();
    while (step.done !== true) {
      const result = this.#attempt(step.value, now, now);
      this.#volume.settle(Infinity);
      step = steps.next(result);
    }
    return step.value;
  }

  /**
   * Simulates a power failure. Completed requests are kept, active ones may be partly done, and waiting ones never
   * happened. The next process gets working lanes.
   */
  crash(random: DiskChance = this.#random): void {
    this.#undoWaiting();
    this.#volume.crash(random);
  }

  /** The process dies, but the host continues: requests that had begun are kept, waiting ones never happened. */
  kill(): void {
    this.#undoWaiting();
    this.#volume.abandonSyncs();
  }

  /** The next write or sync (or the next `op`) fails, and with it all later requests of its lane. */
  failNext(code: DiskErrorCode = 'failed', op: DiskOperation['op'] | null = null): void {
    this.#faults.failing = { code, op };
  }

  /** The disk does nothing for this time, ms. */
  stall(ms: number): void {
    const until = this.#port.now() + ms;
    for (const lane of this.#lanes.values()) lane.freeAt = Math.max(lane.freeAt, until);
    this.#faults.stalledUntil = until;
  }

  /** The disk starts no request until `heal`. Then it runs all waiting ones in order. */
  hang(): void {
    this.#faults.waiting ??= [];
  }

  /** Every write and sync fails until `heal`. */
  break(): void {
    this.#faults.isBroken = true;
  }

  /** Every write fails until `heal`. */
  fill(): void {
    this.#faults.isFull = true;
  }

  /** Requests take `factor` times as long until `heal`. */
  slow(factor: number): void {
    this.#faults.slowness = factor;
  }

  /** Ends all faults. */
  heal(): void {
    const waiting = this.#faults.waiting ?? [];
    this.#faults = { ...NO_FAULTS };
    for (const request of waiting) this.submit(request);
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.#volume = new DiskVolume();
    this.#lanes = new Map();
  }

  /** Damages a file: replaces bytes on the disk itself. */
  spoil(path: string, at: number, data: Uint8Array): void {
    this.#volume.spoil(path, at, data);
  }

  /** The files as programs see them: names and contents, sorted by name. */
  files(): [string, Uint8Array][] {
    return this.#volume.files();
  }

  /** The contents that certainly survive a power failure now, sorted by name. Read-only. */
  durable(beginning: string): Uint8Array[] {
    this.#volume.settle(this.#port.now());
    return this.#volume.durable(beginning);
  }

  /** Creates a durable file without a request, as an operator or a broken disk might; null removes it. */
  setFile(path: string, contents: Uint8Array | null): void {
    this.#volume.setFile(path, contents);
  }

  snapshot(): DiskSnapshot {
    const { waiting } = this.#faults;
    return {
      volume: this.#volume.dump(),
      lanes: [...this.#lanes].map(([name, lane]) => [name, { ...lane }] as const),
      faults: { ...this.#faults, waiting: waiting === null ? null : [...waiting] },
    };
  }

  restore({ volume, lanes, faults }: DiskSnapshot): void {
    const { waiting } = faults;
    this.#volume = new DiskVolume(volume);
    this.#lanes = new Map(lanes.map(([name, lane]) => [name, { ...lane }]));
    this.#faults = { ...faults, waiting: waiting === null ? null : [...waiting] };
  }

  /** Removes the effects of requests that have not begun. */
  #undoWaiting(): void {
    const now = this.#port.now();
    this.#volume.settle(now);
    if (this.#faults.waiting !== null) this.#faults.waiting = [];
    this.#lanes.clear();
    this.#volume.undo(now);
  }

  #attempt(operation: DiskOperation, startAt: number, doneAt: number): DiskResult {
    this.#volume.mayEvict(this.#random);
    const code = this.#takeFault(operation);
    if (code === null) return this.#volume.perform(operation, startAt, doneAt);

    // Either the write is refused, or it reaches the cache and its sync fails.
    const isCached = operation.op === 'append-sync' && this.#random.next() < 0.5;
    if (isCached) this.#volume.perform({ ...operation, op: 'append' }, startAt, doneAt);
    if (isCached || operation.op === 'sync') this.#volume.failSync(operation.path, doneAt);
    return failed(code, operation);
  }

  #takeFault(operation: DiskOperation): DiskErrorCode | null {
    const { failing, isFull, isBroken } = this.#faults;
    if (isBroken && changes(operation)) return 'failed';
    const isHit = failing?.op === null ? changes(operation) : failing?.op === operation.op;
    if (failing !== null && isHit) {
      this.#faults.failing = null;
      return failing.code;
    }
    return isFull && 'data' in operation && operation.data.length > 0 ? 'full' : null;
  }
}

const changes = ({ op }: DiskOperation): boolean => op !== 'read' && op !== 'list';

function failed(code: DiskErrorCode, operation: DiskOperation): Failure {
  const why = code === 'full' ? 'no space is left' : 'input/output error';
  const what = 'path' in operation ? operation.path : operation.from;
  return { ok: false, code, message: `${operation.op} of ${what}: ${why}` };
}
