/**
 * Applies the entries that Raft has committed, and lets the leader answer the clients that wait for them.
 * `Replica` runs it after each event. Each run does a limited amount of work, so that a long backlog delays no
 * heartbeat.
 */
import { CommandMalformed, unitsOf, type Applied } from '../../../../core/kv/index.js';
import { logIndex, type Entry, type Raft } from '../../../../core/raft/index.js';
import type { Storage } from '../../../../core/storage/index.js';
import type { LeaderDuties } from '../../../leader/core/duties.js';
import type { Writes } from '../../../leader/core/writes.js';
import { checkFormatLevel, type Failure } from '../health/problems.js';
import { unitsPerSlice, type ReplicaConfig } from '../replica-config.js';
import type { ReplicaCounters } from '../replica-counters.js';
import { NODE_RULES } from '../rules.js';
import type { Applier } from './applier.js';
import { entryBytes } from './event-work.js';

/** The most entries that one event applies, however small they are: about 1 ms of work. */
const ENTRIES_PER_EVENT_MAX = 250;
/** The newest lines of the log stay in memory up to this size: twice as much as can be in flight to a follower. */
const CACHED_LOG_BYTES = 16 * 1024 * 1024;

export interface ApplyDependencies {
  readonly config: ReplicaConfig;
  readonly counters: ReplicaCounters;
  readonly raft: Pick<Raft, 'commitIndex' | 'lastIndex' | 'entriesBetween' | 'releaseEntry'>;
  readonly storage: Pick<Storage, 'sourceOf' | 'evictLog'>;
  readonly applier: Pick<Applier, 'store' | 'apply'>;
  readonly writes: Pick<Writes, 'proposals' | 'onApplied'>;
}

export class ApplyLoop {
  readonly #dependencies: ApplyDependencies;

  constructor(dependencies: ApplyDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Applies committed entries, up to the limits for one event. Returns a failure if this node cannot read an entry. It must
   * then stop writing and applying, because other nodes may have applied that entry.
   */
  run(duties: LeaderDuties | null): Failure | null {
    const { config, raft, storage, applier, counters } = this.#dependencies;
    const { store } = applier;
    const applied = store.appliedIndex;
    const committed = (config.rules?.node ?? NODE_RULES).applies(raft.commitIndex, raft.lastIndex);
    const upTo = Math.min(committed, applied + ENTRIES_PER_EVENT_MAX);
    if (upTo <= applied) return null;
    const failure = this.#applySlice(
      raft.entriesBetween(logIndex(applied), logIndex(upTo)),
      duties,
    );
    storage.evictLog(store.appliedIndex, config.cachedLogBytes ?? CACHED_LOG_BYTES);
    counters.applied += store.appliedIndex - applied;
    return failure;
  }

  #applySlice(entries: readonly Entry[], duties: LeaderDuties | null): Failure | null {
    const { config, raft, storage, applier, writes } = this.#dependencies;
    const { store } = applier;
    let unitsLeft = unitsPerSlice(config);
    for (const entry of entries) {
      const workBefore = store.workDone;
      const proposal = writes.proposals.get(entry.index);
      let result: Applied | null;
      try {
        result = applier.apply(entry, proposal?.command ?? null);
      } catch (error) {
        if (!(error instanceof CommandMalformed)) throw error;
        return unreadableEntry(config.name, entry, error);
      }
      if (store.appliedIndex === entry.index) {
        if (proposal !== undefined) writes.onApplied(entry.index, result, duties, store.isRepeat);
        // The entry leaves the heap. A follower that still needs it gets its line from the storage.
        if (entry.body.kind === 'command') raft.releaseEntry(entry.index, storage.sourceOf(entry));
      }
      // A newer format level may follow, in which this release would misread entries.
      const failure = checkFormatLevel(config, store.formatLevel);
      if (failure !== null) return failure;
      unitsLeft -= store.workDone - workBefore + unitsOf(entryBytes(entry));
      if (unitsLeft <= 0 || store.isApplying) break;
    }
    return null;
  }
}

function unreadableEntry(name: string, { index }: Entry, error: CommandMalformed): Failure {
  const message =
    `${name} cannot read the committed entry ${index}: ${error.message} It stops, so that its ` +
    'data cannot differ from that of other nodes. See docs/runbooks/unreadable-entry.md.';
  return { code: 'unreadable-entry', message };
}
