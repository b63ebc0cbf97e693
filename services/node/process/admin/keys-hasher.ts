/**
 * Computes the SHA-256 that keys.txt would have at a given revision, for the admin service. With this hash, an operator
 * can compare nodes while writes continue.
 */
import { createHash } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { KeyListing, type Store } from '#core/kv/index.js';
import type { HashKeysResponse } from '#proto/generated/relevo/v1/admin.js';

/** How long a call waits for a revision that this node has not applied yet. */
const CATCH_UP_MS_MAX = 2_000;
const POLL_MS = 20;
/** This pause between two slices leaves about half of the processor to clients. */
const PAUSE_MS = 1;

export class KeysHasher {
  readonly #source: { readonly store: Store };
  /** Calls run one after the other, so many callers slow the node no more than one caller does. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(source: { readonly store: Store }) {
    this.#source = source;
  }

  /** Answers Admin.HashKeys. The hash is empty if `revision` is 0 or cannot be read, or if the call is cancelled. */
  async hash(revision: number, isCancelled: () => boolean): Promise<HashKeysResponse> {
    if (revision === 0) return this.#createResponse();
    const deadline = performance.now() + CATCH_UP_MS_MAX;
    while (this.#source.store.revision < revision && performance.now() < deadline)
      await pause(POLL_MS);
    const response = this.#queue.then(() => this.#hash(revision, isCancelled));
    this.#queue = response.catch(() => undefined);
    return response;
  }

  async #hash(revision: number, isCancelled: () => boolean): Promise<HashKeysResponse> {
    const listing = isCancelled() ? null : KeyListing.at(this.#source.store, revision);
    if (listing === null) return this.#createResponse();
    const hash = createHash('sha256');
    try {
      for (let lines = listing.next(); lines !== null; lines = listing.next()) {
        hash.update(lines);
        await pause(PAUSE_MS);
        if (isCancelled() || listing.isAborted) return this.#createResponse();
      }
    } finally {
      listing.close();
    }
    return this.#createResponse(listing.keys, hash.digest('hex'));
  }

  #createResponse(keys = 0, sha256 = ''): HashKeysResponse {
    return { revision: this.#source.store.revision, keys, sha256 };
  }
}
