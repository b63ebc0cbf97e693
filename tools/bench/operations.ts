/** The kinds of load of a benchmark. */
import type { BenchClient } from './clients.js';
import type { Operation } from './loops.js';

export const TITLES = {
  put: 'put',
  get: 'get, linearizable',
  getStale: 'get, stale',
  mix95: '95 % gets, 5 % puts',
  mix50: '50 % gets, 50 % puts',
  txn: 'compare and put',
  watched: 'put, until 1,000 watches have it',
  unwatched: 'put, beside 10,000 idle watches',
} as const;

export type Kind = keyof typeof TITLES;
/** Relevo's library, the small client of etcd's API, or etcd's own client for Go. */
export type ClientKind = 'relevo' | 'etcd' | 'go';

export function canRun(client: ClientKind, kind: Kind): boolean {
  return client === 'etcd' || (kind !== 'watched' && kind !== 'unwatched');
}

const HOT_WATCHES = 1_000;
const IDLE_WATCHES = 10_000;

/** A benchmark uses 10,000 keys, or fewer if their values would have more than 64 MB. */
export const keyCount = (valueBytes: number): number =>
  Math.min(10_000, Math.ceil(64e6 / valueBytes));

/** Makes `length` keys of eight bytes that begin with the letter. */
const keysOf = (letter: string, length: number): Buffer[] =>
  Array.from({ length }, (_, n) => Buffer.from(letter + String(n).padStart(7, '0')));

export async function createOperation(
  kind: Kind,
  client: BenchClient,
  valueBytes: number,
): Promise<Operation> {
  const value = Buffer.alloc(valueBytes, 'v');
  const keys = keysOf('k', keyCount(valueBytes));
  // Spreads consecutive numbers over all keys.
  const keyOf = (n: number): Buffer => keys[(n * 7_919) % keys.length] as Buffer;
  const put: Operation = (n) => client.put(keyOf(n), value);
  const get: Operation = (n) => client.get(keyOf(n), false);
  switch (kind) {
    case 'put':
      return put;
    case 'get':
      return get;
    case 'getStale':
      return (n) => client.get(keyOf(n), true);
    case 'mix95':
      return (n) => (n % 20 === 0 ? put(n) : get(n));
    case 'mix50':
      return (n) => (n % 2 === 0 ? put(n) : get(n));
    case 'txn':
      return (n) => client.update(keyOf(n), value);
    case 'watched':
      return watchedPut(client, value);
    case 'unwatched':
      await client.watch(keysOf('w', IDLE_WATCHES), () => undefined);
      return put;
  }
}

/** Each put ends when 1,000 more events have arrived. So the rate of events is 1,000 times that of the puts. */
async function watchedPut(client: BenchClient, value: Buffer): Promise<Operation> {
  const key = Buffer.from('hot');
  const waiting: (() => void)[] = [];
  let arrived = 0;
  await client.watch(Array<Buffer>(HOT_WATCHES).fill(key), (events) => {
    for (arrived += events; arrived >= HOT_WATCHES; arrived -= HOT_WATCHES) waiting.shift()?.();
  });
  return () =>
    Promise.all([client.put(key, value), new Promise<void>((seen) => waiting.push(seen))]);
}
