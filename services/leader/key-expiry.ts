/**
 * Decides when the leader proposes to delete the keys whose time to live has ended. The deadlines are in the replicated
 * state, so a new leader has nothing to rebuild. This is the only duty that depends on the wall clock.
 */
import type { ExpireKeys, Store } from '#core/kv/index.js';

/** A watch gets the deletions of one entry in one message, and gRPC's clients accept 4 MiB by default. */
const BATCH_LIMITS = { keysMax: 1_000, bytesMax: 512 * 1024 };
/** The log has at most this many batches that are not applied. So writes and leases never wait behind all due keys. */
const BATCHES_MAX = 8;

export type DueKeys = Pick<Store, 'appliedIndex' | 'countDueBatches'>;

export class KeyExpiry {
  #hasProposed = false;
  /** The batches of earlier checks end at or before this log index. */
  #proposedUpToIndex = 0;

  /** Returns the commands to propose. If Raft refuses them, a later check finds the same keys again. */
  poll(store: DueKeys, lastIndex: number, wallClockMs: number): ExpireKeys[] {
    if (this.#hasProposed) this.#proposedUpToIndex = lastIndex;
    const command = { kind: 'expire-keys', timeMs: wallClockMs, ...BATCH_LIMITS } as const;
    const isWaiting = store.appliedIndex < this.#proposedUpToIndex;
    const count = isWaiting ? 0 : store.countDueBatches(command, BATCHES_MAX);
    this.#hasProposed = count > 0;
    return Array.from({ length: count }, () => command);
  }
}
