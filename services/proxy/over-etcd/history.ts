/**
 * Notices that the etcd cluster behind the proxy was wiped or restored. The proxy then ends the old watches, which
 * would otherwise miss events silently.
 *
 * A replaced cluster often keeps its id. But within one history, a linearizable read never has a lower revision than an
 * earlier response, whichever member answers it. The proxy numbers the histories that it has seen, and calls them
 * *epochs*. These numbers mean nothing to another process.
 */
import type { SeenRevision } from '#core/kv/index.js';
import { KnownRevisions } from '../api/known-revisions.js';

export class EtcdHistory {
  readonly revisions = new KnownRevisions();
  readonly #onReplaced: () => void;
  #epoch = 1;

  constructor(onReplaced: () => void) {
    this.#onReplaced = onReplaced;
  }

  /** The newest revision that this proxy has seen, with its epoch. */
  get seen(): SeenRevision {
    return { seenRevision: this.revisions.newest, seenEpoch: this.#epoch };
  }

  /** Forgets the known history, and starts a new epoch. */
  replace(): void {
    this.#epoch += 1;
    this.revisions.reset();
    this.#onReplaced();
  }

  /**
   * Whether a member's revision is lower than what the proxy had seen `before` it dialled that member. The member may
   * only be lagging, so the caller must make a linearizable read, and call `verify`.
   */
  isBehind(before: SeenRevision, revision: number): boolean {
    return before.seenEpoch === this.#epoch && revision < before.seenRevision;
  }

  /** Starts a new epoch if even a linearizable read has a lower revision than the proxy had seen. */
  verify(before: SeenRevision, linearizableRevision: number): void {
    if (this.isBehind(before, linearizableRevision)) this.replace();
  }

  /**
   * Whether the current history contains what a watch has seen. Epoch 0 means that a client has named the revision.
   * Returns null if only a linearizable read can tell whether the cluster has reached that revision.
   */
  contains({ seenRevision, seenEpoch }: SeenRevision): boolean | null {
    if (seenEpoch !== 0) return seenEpoch === this.#epoch;
    return seenRevision <= this.revisions.newest ? true : null;
  }
}
