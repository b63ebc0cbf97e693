/**
 * A map for millions of keys. One `Map` copies all its entries in a single step when it grows, which took up to 280 ms at
 * half a million. It also can't hold more than 2^24. So the keys are spread over many.
 */
const SHARD_BITS = 8;
// Looked up only once, because access to global names is slow in the context of a test.
const { imul } = Math;

export class ShardedMap<V> {
  /** A shard is created with its first key. */
  readonly #shards = new Array<Map<string, V> | undefined>(2 ** SHARD_BITS);

  get(key: string): V | undefined {
    return this.#shards[shardOf(key)]?.get(key);
  }

  set(key: string, value: V): void {
    (this.#shards[shardOf(key)] ??= new Map()).set(key, value);
  }

  delete(key: string): void {
    this.#shards[shardOf(key)]?.delete(key);
  }
}

/** The highest bits of a multiplicative hash (Knuth, TAOCP 3, section 6.4). */
export function shardOf(key: string): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = imul(hash ^ key.charCodeAt(at), 0x9e3779b1);
  return hash >>> (32 - SHARD_BITS);
}
