/**
 * The load of a Node program: `main.js relevo|etcd3 FOLDER`. Like the load generator in Go, it reads tasks and prints results
 * as lines of JSON, and uses the same keys. It knows the kinds `put` and `get`. A failed call ends it.
 */
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import type { LoadResult } from '../callers.js';
import { connectEtcd3, connectRelevo, type Client } from './clients.js';

interface Task {
  readonly endpoints: readonly string[];
  readonly kind: 'put' | 'get';
  readonly keys: number;
  readonly valueBytes: number;
  readonly callers: number;
  /** The load runs for this time before it is measured. */
  readonly rampMs: number;
  readonly measureMs: number;
}

/** Gets a number that is different in each call. */
type Operation = (n: number) => Promise<unknown>;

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
async function prepare({ endpoints, kind, keys, valueBytes }: Task): Promise<Operation> {
  const client: Client =
    library === 'etcd3' ? connectEtcd3(folder, endpoints) : await connectRelevo(folder, endpoints);
  const value = randomBytes(valueBytes);
  const put: Operation = (n) => client.put(keyOf(n, keys), value);
  const get: Operation = async (n) => {
    if ((await client.get(keyOf(n, keys))) !== valueBytes) throw new Error('a value is missing');
  };
  let written = 0;
  await inParallel(FILLING_CALLERS, async () => {
    while (written < keys) await put(written++);
  });
  return kind === 'put' ? put : get;
}

/** Counts the operations that end within the measurement. */
async function measure(operation: Operation, task: Task): Promise<LoadResult> {
  const begin = performance.now() + task.rampMs;
  const end = begin + task.measureMs;
  const firstNumber = lastNumber;
  const latenciesMs: number[] = [];
  await inParallel(task.callers, async () => {
    for (let start = performance.now(); start < end; start = performance.now()) {
      await operation(++lastNumber);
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

async function inParallel(callers: number, work: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, work));
}
