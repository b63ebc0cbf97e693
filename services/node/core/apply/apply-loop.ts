/** Applies the entries that Raft has committed, a limited amount in each event, and answers the clients that wait for them. */
import { CommandMalformed, unitsOf, type Applied } from '../../../../core/kv/index.js';
import { logIndex, type Entry, type Raft } from '../../../../core/raft/index.js';
import type { Storage } from '../../../../core/storage/index.js';
import type { LeaderDuties } from '../../../leader/core/duties.js';
import type { Writes } from '../../../leader/core/writes.js';
import { formatFailure, type Failure } from '../health/problems.js';
import { sliceUnitsOf, type ReplicaConfig, type ReplicaCounters } from '../replica-config.js';
import { NODE_RULES } from '../rules.js';
import type { Applier } from './applier.js';
import { bytesOf } from './event-work.js';

/** The most entries that one event applies, however small they are: about 1 ms of work. */
const APPLIED_AT_ONCE = 250;
/** Twice as much as can be on its way to a follower. */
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
    const known = (config.rules?.node ?? NODE_RULES).applies(raft.commitIndex, raft.lastIndex);
    const upTo = Math.min(known, applied + APPLIED_AT_ONCE);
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
    let unitsLeft = sliceUnitsOf(config);
    for (const entry of entries) {
      const before = store.workDone;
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
        // Only a follower that is behind still needs it, and it gets the line.
        if (entry.body.kind === 'command') raft.releaseEntry(entry.index, storage.sourceOf(entry));
      }
      // A newer format level may follow, in which this release would misread entries.
      const failure = formatFailure(config, store.formatLevel);
      if (failure !== null) return failure;
      unitsLeft -= store.workDone - before + unitsOf(bytesOf(entry));
      if (unitsLeft <= 0 || store.isUnderway) break;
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
