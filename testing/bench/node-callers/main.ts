/**
 * The load of a Node program: `main.js relevo|etcd3 FOLDER`. Like the load generator in Go, it reads tasks and prints
 * results as lines of JSON, and uses the same keys. A failed call ends it.
 */
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import type { LoadResult } from '../callers.js';
import { connectEtcd3, connectRelevo, type Client } from './clients.js';

interface Task {
  readonly endpoints: readonly string[];
  readonly kind: 'put' | 'get' | 'ttl' | 'increment';
  readonly keys: number;
  readonly valueBytes: number;
  readonly callers: number;
  /** The callers are spread over this many clients, as if they were programs. The default is 1. */
  readonly clients?: number;
  /** The load runs for this time before it is measured. */
  readonly rampMs: number;
  readonly measureMs: number;
}

/** Gets a number that is different in each call, and that of its caller. */
type Operation = (n: number, caller: number) => Promise<unknown>;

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
  const value = randomBytes(valueBytes);
  const operations: Record<Task['kind'], Operation> = {
    put: (n, caller) => clientOf(caller).put(keyOf(n, keys), value),
    ttl: (n, caller) => clientOf(caller).putWithTtl(keyOf(n, keys), value, TTL_SECONDS),
    increment: (n, caller) => clientOf(caller).increment(`${keyOf(n, keys)}/n`),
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

/** Counts the operations that end within the measurement. */
async function measure(operation: Operation, task: Task): Promise<LoadResult> {
  const begin = performance.now() + task.rampMs;
  const end = begin + task.measureMs;
  const firstNumber = lastNumber;
  const latenciesMs: number[] = [];
  await inParallel(task.callers, async (caller) => {
    for (let start = performance.now(); start < end; start = performance.now()) {
      await operation(++lastNumber, caller);
      const now = performance.now();
      if (now > begin && now <= end) latenciesMs.push(now - start);
    }
  });
  const p99Ms = latenciesMs.sort((one, other) => one - other)[
    Math.floor(latenciesMs.length * 0.99)
  ];
  return {
    operations: lastNumber - firstNumber,
    failed: 0,
    rate: (1_000 * latenciesMs.length) / task.measureMs,
    ...(p99Ms !== undefined && { p99Ms }),
  };
}

/** About 50 bytes. Consecutive numbers are spread over all keys. */
function keyOf(n: number, keys: number): string {
  const at = (n * 7919) % keys;
  const namespace = String(at % 100).padStart(3, '0');
  return `/registry/pods/namespace-${namespace}/workload-${String(at).padStart(12, '0')}`;
}

async function inParallel(callers: number, work: (caller: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, (_, caller) => work(caller)));
}
