/**
 * Tracks the revisions that a proxy has seen in responses and in the states of nodes. Each back end has one instance.
 * The API uses it for the headers of its own responses, and to notice a watch that resumes in a cluster that was
 * restored from an older backup.
 */
export class KnownRevisions {
  #newest = 0;
  #highestEver = 0;

  /** The highest revision since the last `reset`. The cluster has certainly reached it. */
  get newest(): number {
    return this.#newest;
  }

  /** The highest revision since the proxy started. A client may resume a watch from it, even after a restore. */
  get highestEver(): number {
    return this.#highestEver;
  }

  add(revision: number): void {
    if (revision > this.#newest) this.#newest = revision;
    if (revision > this.#highestEver) this.#highestEver = revision;
  }

  /** Forgets `newest`, because the cluster may have been restored. A needless reset is as harmless as a restart. */
  reset(): void {
    this.#newest = 0;
  }
}
