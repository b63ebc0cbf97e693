/**
 * `npm run bench -- off-heap`: a prototype with keys and values in one buffer, beside the real store. It has no order, no
 * history, and frees nothing. So it shows the most that such a design could gain.
 */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Keyspace } from '../../core/kv/index.js';
import type { Finding } from './finding.js';
import { figure } from './table.js';

const KEYS = 1_000_000;
const VALUE = Buffer.alloc(100, 'v');
/** Before key and value: their lengths, and room for the four numbers of a pair. */
const HEAD_BYTES = 40;
const SLOTS = 2 ** 21;

interface Candidate {
  put(key: string, value: string, lease: number, revision: number): unknown;
  get(key: string): { readonly value: string } | undefined;
}

/** A hash table with linear probing. A slot has the position of a record, or 0. */
class PackedPairs implements Candidate {
  readonly #slots = new Uint32Array(SLOTS);
  readonly #records = Buffer.alloc(1 + KEYS * (HEAD_BYTES + 8 + VALUE.length));
  #end = 1;

  put(key: string, value: string, lease: number, revision: number): void {
    const records = this.#records;
    this.#slots[this.#slotOf(key)] = this.#end;
    let at = records.writeUInt32LE(value.length, records.writeUInt32LE(key.length, this.#end));
    for (const number of [revision, revision, 1, lease]) at = records.writeDoubleLE(number, at);
    this.#end = at + records.write(key + value, at, 'latin1');
  }

  get(key: string): { readonly value: string } | undefined {
    const at = this.#slots[this.#slotOf(key)] ?? 0;
    if (at === 0) return undefined;
    return { value: this.#text(at + HEAD_BYTES + key.length, this.#records.readUInt32LE(at + 4)) };
  }

  #slotOf(key: string): number {
    // FNV-1a.
    let hash = 0x811c9dc5;
    for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
    for (let slot = (hash >>> 0) % SLOTS; ; slot = (slot + 1) % SLOTS) {
      const at = this.#slots[slot] ?? 0;
      if (at === 0 || this.#text(at + HEAD_BYTES, this.#records.readUInt32LE(at)) === key)
        return slot;
    }
  }

  #text(at: number, length: number): string {
    return this.#records.toString('latin1', at, at + length);
  }
}

export function measureOffHeap(): Finding[] {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  return [
    measure('the store', () => new Keyspace(), collect),
    measure('the prototype', () => new PackedPairs(), collect),
  ];
}

function measure(name: string, create: () => Candidate, collect: () => void): Finding {
  collect();
  const before = usedBytes();
  const store = create();
  const expected = VALUE.toString();
  const putMs = timeOf(KEYS, (n) => store.put(keyOf(n), VALUE.toString(), 0, n + 2));
  const get = (n: number): void => {
    if (store.get(keyOf(n))?.value !== expected) throw new Error(`${name} has lost a key`);
  };
  // The first reads fill the store's cache.
  timeOf(KEYS, get);
  const collectMs = timeOf(2, collect);
  const bytes = (usedBytes() - before) / KEYS;
  const getMs = timeOf(KEYS, get);
  return {
    what: `${name}: memory for a key, put of a new key, get, full garbage collection`,
    figure: `${figure(bytes)} bytes, ${figure(1_000 * putMs)} µs, ${figure(1_000 * getMs)} µs, ${figure(collectMs)} ms`,
    target: '',
    held: null,
  };
}

const keyOf = (n: number): string => `k${String((n * 7_919) % KEYS).padStart(7, '0')}`;

function usedBytes(): number {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** The average, in ms. */
function timeOf(times: number, work: (n: number) => unknown): number {
  const began = performance.now();
  for (let n = 0; n < times; n++) work(n);
  return (performance.now() - began) / times;
}
