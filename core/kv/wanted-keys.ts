/**
 * The due keys for whose deletion requests wait. A node collects them for the leader, and the leader for its next
 * proposal. The list is limited, and a key that does not fit is dropped: its request names it again soon.
 */
import type { ByteString } from './types.js';

const KEYS_MAX = 1_000;
const BYTES_MAX = 256 * 1024;

export class WantedKeys {
  readonly #keys = new Set<ByteString>();
  #bytes = 0;

  get size(): number {
    return this.#keys.size;
  }

  add(keys: readonly ByteString[]): void {
    for (const key of keys) {
      if (this.#keys.size >= KEYS_MAX || this.#bytes >= BYTES_MAX) return;
      if (!this.#keys.has(key)) this.#bytes += key.length;
      this.#keys.add(key);
    }
  }

  take(): ByteString[] {
    const keys = [...this.#keys];
    this.#keys.clear();
    this.#bytes = 0;
    return keys;
  }
}
