/** Drives one production `Archiver`. Each of its calls takes simulated time, and may fail. */
import { concatenate } from '#core/collections/concatenate.js';
import { Archiver } from '#services/archiver/archiver.js';
import type { ArchiverConfig, Outcome } from '#services/archiver/archiver.js';
import { CallFailed, Compacted, dispatch } from '#services/archiver/ports.js';
import type { Call, ClusterCalls, Report, Steps, WatchMessage } from '#services/archiver/ports.js';
import type { Random } from '../cluster/random.js';
import type { History } from './history.js';
import { createHash, type MemoryStore } from './store.js';

const TIMEOUT_MS = 10_000;
const TTL_SECONDS = 500;
/** The clock that never jumps counts from here, so that a mix-up with the wall clock shows. */
const MONOTONIC_ORIGIN = 1.7e12;

/** The faults that last for a while. Clocks have their error in ms. */
export const noFaults = () => ({
  clusterDownUntil: 0,
  watchSilentUntil: 0,
  storeDownUntil: 0,
  storeErrorRate: 0,
  storeFilesMax: Infinity,
  archiverClock: 0,
  proxyClock: 0,
  leaderClock: 0,
});

export interface Surroundings {
  /** The true time, in ms since 1970. */
  readonly now: number;
  readonly random: Random;
  readonly config: ArchiverConfig;
  readonly history: History;
  readonly store: MemoryStore;
  readonly faults: ReturnType<typeof noFaults>;
  log(text: string): void;
  onReport(process: ArchiverProcess, report: Report): void;
}

export class ArchiverProcess {
  outcome: Outcome | null = null;
  stoppedAt: number | null = null;
  /** The folder that it has last named in its log. */
  life = '';
  /** The cluster's answer to its last question for the revision. */
  asked: { readonly history: History; readonly revision: number } | null = null;
  /** The last whole revision that the watch has delivered for `life`. */
  delivered: { readonly history: History; readonly revision: number } | null = null;
  isConnected = false;
  readonly #world: Surroundings;
  readonly #archiver: Archiver;
  readonly #steps: Steps<Outcome>;
  readonly #ports;
  #call: Call = { port: 'clock', name: 'pause', args: [0] };
  #calledAt: number;
  #latencyMs = 0;
  #scratch: Uint8Array[] = [];
  /** The next change of the watch. */
  #watch: { readonly history: History; revision: number; index: number };

  constructor(world: Surroundings, name: string) {
    const startedAt = world.now;
    this.#world = world;
    this.#calledAt = startedAt;
    this.#watch = { history: world.history, revision: Infinity, index: 0 };
    this.#ports = {
      store: world.store.open('', () => concatenate(this.#scratch)),
      cluster: this.#createClusterPort(),
      clock: { pause: () => undefined },
    };
    this.#archiver = new Archiver(
      {
        now: () => world.now - MONOTONIC_ORIGIN,
        wallClock: () => world.now + world.faults.archiverClock,
        createHash,
        scratch: { clear: () => (this.#scratch = []), write: (chunk) => this.#scratch.push(chunk) },
        log: (text) => {
          const life = /^(?:wrote the base|continuing) .*?(life-[\w.-]+)/.exec(text)?.[1];
          if (life !== undefined) [this.life, this.delivered] = [life, null];
          world.log(`${name}: ${text}`);
        },
        report: (report) => world.onReport(this, report),
      },
      world.config,
    );
    this.#steps = this.#archiver.run();
  }

  /** When its open call ends. */
  get wakeAt(): number {
    const { port, name, args } = this.#call;
    const { faults, history } = this.#world;
    const calledAt = this.#calledAt;
    if (port === 'clock') return calledAt + Number(args[0]);
    let at = calledAt + this.#latencyMs;
    if (name === 'receive') {
      const readyAt = Math.max(at, faults.clusterDownUntil, faults.watchSilentUntil);
      const hasChanges = history.lastChange() >= this.#watch.revision;
      at = Math.min(calledAt + Number(args[0]), hasChanges ? readyAt : Infinity);
    } else if (port === 'cluster')
      at = Math.min(calledAt + TIMEOUT_MS, Math.max(at, faults.clusterDownUntil));
    return Math.min(at, this.#deadline);
  }

  get #deadline(): number {
    return this.#archiver.deadline(this.#call.port) + MONOTONIC_ORIGIN;
  }

  stop(): void {
    if (this.stoppedAt === null && this.#call.port === 'clock')
      this.#call = { ...this.#call, args: [0] };
    this.stoppedAt ??= this.#world.now;
    this.#archiver.stop();
  }

  /** Ends its open call, and runs it up to the next one. */
  step(): void {
    const { now, random, faults } = this.#world;
    let result: unknown;
    try {
      result = this.#perform();
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      result = error;
    }
    const next =
      result instanceof CallFailed ? this.#steps.throw(result) : this.#steps.next(result);
    if (next.done === true) this.outcome = next.value;
    else this.#call = next.value;
    this.#calledAt = now;
    const hangs = this.#call.port === 'store' && now < faults.storeDownUntil && random.chance(0.3);
    this.#latencyMs = hangs ? 3 * TIMEOUT_MS : random.integer(1, 30);
  }

  /** A request of a crashed process can still reach the store. */
  deliverLate(): void {
    if (this.#call.port === 'store') dispatch(this.#ports, this.#call);
  }

  get isWriting(): boolean {
    return this.#call.name === 'create' || this.#call.name === 'remove';
  }

  #perform(): unknown {
    const { now, random, faults, store } = this.#world;
    const { port, name } = this.#call;
    if (port !== 'clock' && now >= this.#deadline) throw new CallFailed('the deadline has passed');
    if (port === 'cluster') {
      if (now < faults.clusterDownUntil && name !== 'receive') throw new CallFailed('no leader');
      if (!this.isConnected && name !== 'connect') throw new CallFailed('the connection is lost');
    }
    if (port === 'store') {
      if (now < faults.storeDownUntil) throw new CallFailed('the store is away');
      if (name === 'create' && store.files.size >= faults.storeFilesMax)
        throw new CallFailed('the store is full');
      if (random.chance(faults.storeErrorRate)) {
        if (random.chance(0.5)) dispatch(this.#ports, this.#call);
        throw new CallFailed('the answer of the store is lost');
      }
    }
    return dispatch(this.#ports, this.#call);
  }

  #createClusterPort(): ClusterCalls {
    const world = this.#world;
    const keysAt = (revision: number) => {
      if (revision < world.history.compacted) throw new Compacted('compacted');
      if (revision > world.history.revision) throw new CallFailed('a future revision');
      return world.history.keysAt(revision);
    };
    return {
      connect: () => {
        [this.isConnected, this.#watch.revision] = [true, Infinity];
      },
      identify: () => ({
        clusterId: 'c',
        origin: world.history.origin,
        clockMs: world.now + world.faults.proxyClock,
      }),
      readRevision: () => {
        this.asked = { history: world.history, revision: world.history.revision };
        return this.asked.revision;
      },
      copyKeys(wanted, sink) {
        const revision = wanted ?? world.history.revision;
        const keys = keysAt(revision);
        // After a failover, the range can begin again.
        for (const part of world.random.chance(0.1) ? [keys.slice(0, 2), keys] : [keys]) {
          sink.begin(revision);
          for (const pair of part) sink.add(pair);
        }
      },
      readKey: (key, revision) =>
        (revision >= world.history.compacted
          ? world.history.at(revision)?.changes.find((pair) => pair.key === key)
          : null) ??
        keysAt(revision).find((pair) => pair.key === key) ??
        null,
      watchAfter: (revision) => {
        this.#watch = { history: world.history, revision: revision + 1, index: 0 };
      },
      receive: () => this.#receive(),
      hasOnlyRecords(after, to) {
        keysAt(after + 1);
        return world.history.lastChange(to) <= after;
      },
      readStamps: (revisions) =>
        revisions.map(({ revision }) => {
          const known = revision < world.history.compacted ? null : world.history.at(revision);
          return { timeMs: known?.leaderMs ?? null, user: null };
        }),
      readLeases: (ids) => new Map((ids ?? []).map((id) => [id, TTL_SECONDS])),
      readUsers: () => world.history.auth,
    };
  }

  #receive(): WatchMessage | null {
    const { now, history, faults, random } = this.#world;
    const watch = this.#watch;
    if (now < Math.max(faults.clusterDownUntil, faults.watchSilentUntil)) return null;
    if (history !== watch.history && history.origin !== null) throw new CallFailed('another epoch');
    while (history.at(watch.revision)?.changes.length === 0) watch.revision += 1;
    const { revision, index } = watch;
    if (revision < history.compacted) throw new Compacted('the watch is compacted');
    const all = history.at(revision)?.changes;
    if (all === undefined) return null;
    const isPartial = index + 1 < all.length && random.chance(0.5);
    [watch.revision, watch.index] = isPartial ? [revision, index + 1] : [revision + 1, 0];
    if (!isPartial) this.delivered = { history, revision };
    return { changes: all.slice(index, isPartial ? index + 1 : undefined), revision, isPartial };
  }
}
