/**
 * A user of etcd who may read and change only the records. It tries to cause a false answer, or a second application of
 * a write.
 */
import type { Pair } from '#core/kv/index.js';
import type { Random } from '../cluster/random.js';
import type { ModelEtcd } from './etcd.js';

export class Forger {
  readonly #etcd: ModelEtcd;
  readonly #random: Random;
  /** All values that it has read. */
  readonly #seen = [''];

  constructor(etcd: ModelEtcd, random: Random) {
    this.#etcd = etcd;
    this.#random = random;
  }

  /** Returns what it did. */
  strike(): string {
    const { records } = this.#etcd;
    if (records.length === 0) return 'finds no record';
    for (const { value } of records) if (!this.#seen.includes(value)) this.#seen.push(value);
    const record = this.#random.pick(records);
    const way = this.#random.pick(['repeats', 'replays', 'guesses', 'deletes', 'rebuilds']);
    if (way === 'deletes' || way === 'rebuilds') {
      this.#etcd.apply({ kind: 'delete', key: record.key, end: null, prevKv: false });
    }
    if (way === 'repeats') this.#put(record, record.value);
    if (way === 'replays') this.#put(record, this.#random.pick(this.#seen));
    if (way === 'guesses') {
      // The forger does not know which record the guessed write uses.
      const guess = this.#guess();
      for (const each of records) this.#put(each, guess);
      return `guesses ${guess} in all records`;
    }
    // With the same value and the same version.
    for (let version = 0; way === 'rebuilds' && version < record.version; version++) {
      this.#put(record, record.value);
    }
    return `${way} record ${record.key.slice(record.key.lastIndexOf('/') + 1)}`;
  }

  /** A value like the newest one, with a later number in it. */
  #guess(): string {
    const newest = this.#seen.at(-1) ?? '';
    return newest.replace(/\d+/, (number) => String(Number(number) + this.#random.integer(1, 3)));
  }

  #put({ key, lease }: Pair, value: string): void {
    this.#etcd.apply({ kind: 'put', key, value, lease, prevKv: false });
  }
}
