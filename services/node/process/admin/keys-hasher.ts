/** Computes the checksum that keys.txt has at a given revision, so that nodes can be compared while writes continue. */
import { createHash } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { KeyListing, type Store } from '../../../../core/kv/index.js';
import type { HashKeysResponse } from '../../../../proto/generated/relevo/v1/admin.js';

const CATCH_UP_MS_MAX = 2_000;
const LOOK_MS = 20;
/** Between two slices, so that clients keep about half of the processor. */
const PAUSE_MS = 1;

export class KeysHasher {
  readonly #source: { readonly store: Store };
  /** One checksum at a time: many callers together cost no more than one. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(source: { readonly store: Store }) {
    this.#source = source;
  }

  /** As Admin.HashKeys in admin.proto. It stops early if `isCancelled`. */
  async hash(revision: number, isCancelled: () => boolean): Promise<HashKeysResponse> {
    if (revision === 0) return this.#noHash();
    const end = performance.now() + CATCH_UP_MS_MAX;
    while (this.#source.store.revision < revision && performance.now() < end) await pause(LOOK_MS);
    const response = this.#turn.then(() => this.#hash(revision, isCancelled));
    this.#turn = Promise.allSettled([response]).then(() => undefined);
    return response;
  }

  async #hash(revision: number, isCancelled: () => boolean): Promise<HashKeysResponse> {
    const listing = isCancelled() ? null : KeyListing.at(this.#source.store, revision);
    if (listing === null) return this.#noHash();
    const hash = createHash('sha256');
    try {
      for (let lines = listing.next(); lines !== null; lines = listing.next()) {
        hash.update(lines);
        await pause(PAUSE_MS);
        if (isCancelled()) return this.#noHash();
      }
    } finally {
      listing.close();
    }
    return {
      revision: this.#source.store.revision,
      keys: listing.keys,
      sha256: hash.digest('hex'),
    };
  }

  #noHash(): HashKeysResponse {
    return { revision: this.#source.store.revision, keys: 0, sha256: '' };
  }
}
