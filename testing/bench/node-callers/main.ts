/**
 * The load of a Node program: `main.js relevo|etcd3 FOLDER`. Like the load generator in Go, it reads tasks and prints
 * results as lines of JSON, and uses the same keys.
 */
import { createInterface } from 'node:readline';
import type { LoadResult } from '../callers.js';
import { connectEtcd3, connectRelevo, type Client } from './clients.js';

interface Task {
  readonly endpoints: readonly string[];
  readonly kind: 'put' | 'get' | 'list' | 'ttl' | 'increment' | 'lock' | 'mirror' | 'settings';
  readonly keys: number;
  readonly valueBytes: number;
  /** In base64. The puts write them in turn. */
  readonly values: readonly string[];
  readonly callers: number;
  /** The callers are spread over this many clients, as if they were programs. The default is 1. */
  readonly clients?: number;
  /** The load runs for this time before it is measured. */
  readonly rampMs: number;
  readonly measureMs: number;
}

/** Gets a number that is different in each call, and that of its caller. */
type Operation = (n: number, caller: number) => Promise<unknown>;

const PREFIX = '/registry/pods/';
const TTL_SECONDS = 3_600;
const FILLING_CALLERS = 500;

const [library, folder = ''] = process.argv.slice(2);
let prepared: Operation | undefined;
let lastNumber = 0;
for await (const line of createInterface(process.stdin)) {
  const task = JSON.parse(line) as Task;
  prepared ??= await prepare(task);
  console.log(JSON.stringify(await measure(prepared, task)));
}
process.exit(0);

/** Connects, and writes all keys. */
async function prepare({
  endpoints,
  kind,
  keys,
  valueBytes,
  values,
  clients: connections = 1,
}: Task): Promise<Operation> {
  const clients: Client[] = [];
  while (clients.length < connections)
    clients.push(
      library === 'etcd3'
        ? connectEtcd3(folder, endpoints)
        : await connectRelevo(folder, endpoints),
    );
  const clientOf = (caller: number) => clients[caller % connections] as Client;
  const buffers = values.map((value) => Buffer.from(value, 'base64'));
  const valueOf = (n: number) => buffers[n % buffers.length] as Buffer;
  const operations: Record<Task['kind'], Operation> = {
    put: (n, caller) => clientOf(caller).put(keyOf(n, keys), valueOf(n)),
    ttl: (n, caller) => clientOf(caller).putWithTtl(keyOf(n, keys), valueOf(n), TTL_SECONDS),
    increment: (n, caller) => clientOf(caller).increment(`${keyOf(n, keys)}/n`),
    lock: (n, caller) => clientOf(caller).lockAndUnlock(`/locks${keyOf(n, keys)}`),
    // A new value, because a mirror may skip a put that changes nothing.
    mirror: (n, caller) => clientOf(caller).mirrorOnce(PREFIX, keyOf(n, keys), Buffer.from(`${n}`)),
    settings: (n, caller) =>
      clientOf(caller).settingsOnce(PREFIX, keyOf(n, keys), Buffer.from(`${n}`)),
    async list(_, caller) {
      if ((await clientOf(caller).list(PREFIX)) !== keys) throw new Error('a key is missing');
    },
    async get(n, caller) {
      if ((await clientOf(caller).get(keyOf(n, keys))) !== valueBytes)
        throw new Error('a value is missing');
    },
  };
  let written = 0;
  await inParallel(FILLING_CALLERS, async (caller) => {
    while (written < keys) await operations.put(written++, caller);
  });
  return operations[kind];
}

/** An operation counts with the share of its time that is within the measurement, because a turn may have few. */
async function measure(operation: Operation, task: Task): Promise<LoadResult> {
  const begin = performance.now() + task.rampMs;
  const end = begin + task.measureMs;
  const firstNumber = lastNumber;
  const latenciesMs: number[] = [];
  let [inTime, failed] = [0, 0];
  await inParallel(task.callers, async (caller) => {
    for (let start = performance.now(); start < end; start = performance.now()) {
      try {
        await operation(++lastNumber, caller);
      } catch (error) {
        if (++failed === 1) console.error(error);
        continue;
      }
      const now = performance.now();
      if (now <= begin) continue;
      inTime += (Math.min(now, end) - Math.max(start, begin)) / (now - start);
      latenciesMs.push(now - start);
    }
  });
  const p99Ms = latenciesMs.sort((one, other) => one - other)[
    Math.floor(latenciesMs.length * 0.99)
  ];
  return {
    operations: lastNumber - firstNumber - failed,
    failed,
    rate: (1_000 * inTime) / task.measureMs,
    ...(p99Ms !== undefined && { p99Ms }),
  };
}

/** About 50 bytes. Consecutive numbers are spread over all keys. */
function keyOf(n: number, keys: number): string {
  const at = (n * 7919) % keys;
  const namespace = String(at % 100).padStart(3, '0');
  return `${PREFIX}namespace-${namespace}/workload-${String(at).padStart(12, '0')}`;
}

async function inParallel(callers: number, work: (caller: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, (_, caller) => work(caller)));
}
