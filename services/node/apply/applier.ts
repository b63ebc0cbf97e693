/**
 * Owns the replicated state of a node, applies the entries that Raft has committed, and lets the leader answer the
 * clients that wait for these entries. Each run does a limited amount of work, so that
 * a long backlog delays no heartbeat. At a marker, which is an entry that the leader proposes, every node takes a
 * snapshot.
 */
import {
  Store,
  type Applied,
  type Command,
  type SnapshotRestorer,
  CommandMalformed,
  unitsOf,
} from '#core/kv/index.js';
import type { LogGrowth } from '#services/leader/snapshot-schedule.js';
import {
  type SnapshotMeta,
  type Entry,
  type Membership,
  commandBytes,
  logIndex,
  type Raft,
} from '#core/raft/index.js';
import type { Storage } from '#core/storage/index.js';
import { memoryOf, unitsPerSlice, type ReplicaConfig } from '#services/replica/replica-config.js';
import type { Leader } from '#services/leader/leader.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import type { Failure } from '#services/replica/problems.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import { NODE_RULES } from '#services/replica/rules.js';
import type { EntryEvents } from '../status/entry-events.js';
import type { Snapshots } from './snapshots.js';
import { StateMemory } from './state-memory.js';

/** The most entries that one event applies, however small they are: about 1 ms of work. */
const ENTRIES_PER_EVENT_MAX = 250;
/** The size of the cache of the newest log entries. More than the maximum does not make replication faster. */
const CACHE_FRACTION_OF_LOG = 1 / 4;
const CACHE_BYTES_MAX = 16 * 1024 * 1024;

export interface ApplyDependencies {
  readonly config: ReplicaConfig;
  readonly counters: ReplicaCounters;
  readonly raft: Pick<Raft, 'commitIndex' | 'lastIndex' | 'entriesBetween' | 'releaseEntry'>;
  readonly storage: Pick<Storage, 'sourceOf' | 'evictLog'>;
  readonly snapshots: Snapshots;
  readonly entryEvents: Pick<EntryEvents, 'onApplied'>;
}

export class Applier {
  readonly memory: StateMemory;
  readonly #dependencies: ApplyDependencies;
  readonly #cacheBytes: number;
  #store: Store;
  #isPaused = false;
  /** The membership at the applied index. Each snapshot contains this membership. */
  #membership: Membership;
  #sinceMarker: ReturnType<typeof createGrowthCounters>;

  constructor(dependencies: ApplyDependencies, store: Store, membership: Membership) {
    const { config } = dependencies;
    this.memory = new StateMemory(config);
    this.#dependencies = dependencies;
    this.#cacheBytes =
      config.cachedLogBytes ??
      Math.min(CACHE_BYTES_MAX, memoryOf(config).log * CACHE_FRACTION_OF_LOG);
    this.#store = store;
    this.#membership = membership;
    this.#sinceMarker = createGrowthCounters(store.appliedIndex);
  }

  /** The replicated state. A snapshot from another node replaces this object. */
  get store(): Store {
    return this.#store;
  }

  /** Whether committed entries wait to be applied. */
  get hasEntries(): boolean {
    return this.#lastCommitted > this.#store.appliedIndex;
  }

  /**
   * The last index that may be applied. In production the rule returns `commitIndex`. The simulator can replace the
   * rule to make a mutant.
   */
  get #lastCommitted(): number {
    const { config, raft } = this.#dependencies;
    return (config.rules?.node ?? NODE_RULES).applies(raft.commitIndex, raft.lastIndex);
  }

  /**
   * How many entries the next event may apply. While the memory is full, the node only finishes an entry that it has
   * begun.
   */
  get entriesAllowed(): number {
    if (this.#isPaused || this.#store.areKeysDropped) return 0;
    if (!this.memory.blocksApplying(this.#store)) return ENTRIES_PER_EVENT_MAX;
    return this.#store.isApplying ? 1 : 0;
  }

  /** While it is paused, the applier applies nothing. The leader's snapshot is then about to replace the state. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
  }

  /** Returns the facts for the leader's `SnapshotSchedule`. `snapshotBytes` is the size of the newest snapshot. */
  growth(snapshotBytes: number): LogGrowth {
    return {
      appliedIndex: this.#store.appliedIndex,
      ...this.#sinceMarker,
      keys: this.#store.keyCount,
      stateBytes: this.#store.memory,
      snapshotBytes,
      writing: this.#dependencies.snapshots.isWriting,
    };
  }

  /**
   * Applies committed entries, up to the limits for one event. Returns a failure if this node cannot read an entry. The
   * node must then stop writing and applying, because other nodes may have applied that entry.
   */
  applyCommitted(leader: Leader | null): Failure | null {
    const { raft, storage, counters } = this.#dependencies;
    const store = this.#store;
    const applied = store.appliedIndex;
    const lastIndexToApply = Math.min(this.#lastCommitted, applied + this.entriesAllowed);
    if (lastIndexToApply <= applied) return null;
    const failure = this.#applyWithinBudget(
      raft.entriesBetween(logIndex(applied), logIndex(lastIndexToApply)),
      leader,
    );
    storage.evictLog(store.appliedIndex, this.#cacheBytes);
    counters.applied += store.appliedIndex - applied;
    return failure;
  }

  #applyWithinBudget(entries: readonly Entry[], leader: Leader | null): Failure | null {
    const { config, raft, storage, entryEvents } = this.#dependencies;
    const store = this.#store;
    let workBudget = unitsPerSlice(config);
    for (const entry of entries) {
      const workBefore = store.workDone;
      const proposed = leader?.commandAt(entry.index) ?? null;
      let result: Applied | null;
      try {
        result = this.apply(entry, proposed);
      } catch (error) {
        if (!(error instanceof CommandMalformed)) throw error;
        return unreadableEntryFailure(config.name, entry, error);
      }
      // A large entry takes several events. The applied index advances only when the whole entry is applied.
      if (store.appliedIndex === entry.index) {
        entryEvents.onApplied(entry.index, result, store.isDuplicate);
        if (proposed !== null) leader?.onApplied(entry.index, result, store.isDuplicate);
        // Frees the entry's text. If a follower still needs the entry, Raft reads it from the storage.
        if (entry.body.kind === 'command') raft.releaseEntry(entry.index, storage.sourceOf(entry));
      }
      workBudget -= store.workDone - workBefore + unitsOf(commandBytes(entry.body));
      if (workBudget <= 0 || store.isApplying) break;
    }
    return null;
  }

  /**
   * Applies the entry after `store.appliedIndex`, or the next part of a large entry. Returns the result for the client,
   * or null if there is no result yet. A node that proposed the entry passes the `decoded` command, to save work.
   * Throws `CommandMalformed`, and then applies nothing.
   */
  apply(entry: Entry, decoded: Command | null): Applied | null {
    const { body, index } = entry;
    const { config, snapshots } = this.#dependencies;
    if (this.#store.isApplying) return this.#store.continueApply();
    switch (body.kind) {
      case 'command':
        this.#sinceMarker.commandsSinceMarker += 1;
        this.#sinceMarker.bytesSinceMarker += commandBytes(body);
        return this.#store.beginApply(index, body.text, decoded, unitsPerSlice(config));
      case 'membership':
        this.#membership = body.membership;
        return this.#store.applyMembership(index, body);
      case 'snapshot':
        this.#store.skip(index);
        this.#sinceMarker = createGrowthCounters(index);
        snapshots.take({ index, term: entry.term, membership: this.#membership }, this.#store);
        return null;
      case 'no-op':
        this.#store.skip(index);
        return null;
    }
  }

  /** Frees the memory of the keys for the leader's snapshot. Nothing is applied until `install`. */
  dropKeys(): void {
    this.#dependencies.snapshots.abandon();
    this.#store.history.closeReaders();
    this.#store = this.#store.withoutKeys();
  }

  install(snapshot: SnapshotMeta, state: SnapshotRestorer): void {
    const { config, snapshots } = this.#dependencies;
    snapshots.onInstalled();
    this.#store = Store.restored(state, snapshot.index, config.rules?.state);
    this.#membership = snapshot.membership;
    this.#sinceMarker = createGrowthCounters(snapshot.index);
  }

  checkInvariants(raft: Pick<Raft, 'membershipAt' | 'snapshot'>): void {
    const { appliedIndex, isApplying } = this.#store;
    const logged = raft.membershipAt(logIndex(appliedIndex));
    for (const part of ['voters', 'learners'] as const)
      checkSameMembers(
        'the applied membership is that of the log',
        this.#membership[part],
        logged[part],
      );

    const { markerIndex, commandsSinceMarker, bytesSinceMarker } = this.#sinceMarker;
    const rule = 'the growth of the log is counted from the last marker';
    check(rule, markerIndex >= (raft.snapshot?.index ?? 0));
    check(rule, markerIndex + commandsSinceMarker <= appliedIndex + Number(isApplying));
    checkEqual(rule, bytesSinceMarker > 0, commandsSinceMarker > 0);
  }

  checkAtRest(): void {
    check('each committed entry is applied', !this.hasEntries);
    check('a node that has dropped its keys gets new ones', !this.#store.areKeysDropped);
  }
}

function createGrowthCounters(markerIndex: number) {
  return { markerIndex, commandsSinceMarker: 0, bytesSinceMarker: 0 };
}

function unreadableEntryFailure(name: string, { index }: Entry, error: CommandMalformed): Failure {
  const message =
    `${name} cannot read the committed entry ${index}: ${error.message} It stops, so that its ` +
    'data cannot differ from that of other nodes. See docs/runbooks.md#unreadable-entry';
  return { code: 'unreadable-entry', message };
}
