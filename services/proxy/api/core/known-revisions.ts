/** What a proxy knows about the revisions of its cluster, from responses and from the states of the nodes. */
export class KnownRevisions {
  #newest = 0;
  #highest = 0;

  /** Since the last `reset`. */
  get newest(): number {
    return this.#newest;
  }

  /** Since the start. Clients may come back with it. */
  get highest(): number {
    return this.#highest;
  }

  add(revision: number): void {
    if (revision > this.#newest) this.#newest = revision;
    if (revision > this.#highest) this.#highest = revision;
  }

  /** The cluster may have gone back in time. This does no harm if it has not: the proxy then knows as much as after its own start. */
  reset(): void {
    this.#newest = 0;
  }
}
