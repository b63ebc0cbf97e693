/**
 * Hours at 1,000 requests a second: the memory of each process, the files of each node, and the latency must stay flat.
 * The load writes, reads and deletes within a fixed set of keys, grants leases, and exchanges its clients,
 * so that the data do not grow.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { createHistogram, performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { procedure, type Fault, type World } from '../faults/fault.js';

const CLIENTS = 4;
const CALLERS = 100;
const PER_SECOND = 1_000;
const TURN_MS = (CALLERS / PER_SECOND) * 1_000;
const KEYS = 50_000;
const VALUE = 'v'.repeat(200);
const TTL_MS = 10_000;
/** Processor time in /proc is counted in ticks. */
const TICKS_A_SECOND = 100;
const NANOSECONDS = 1e6;
const MIB = 1024 * 1024;
/** The second quarter is compared with the last one: in the first, caches and heaps fill up. */
const QUARTERS = 4;
/** Files vary between two snapshots, and heaps with the data that clients have just written. */
const GROWTH_MAX = 1.15;
/** The machine may have other work in one quarter than in the other. */
const SLOWER_MAX = 1.5;
const SECONDS_MIN = 480;

/** What one look at the cluster shows. */
interface Look {
  readonly atMinutes: number;
  /** Resident memory, by process, in MiB. It goes up and down with the collections. */
  readonly memoryMib: Readonly<Record<string, number>>;
  /** What the last full collection left of the heap, by process, in MiB: this shows a leak. */
  readonly liveMib: Readonly<Record<string, number>>;
  /** Processor time of all processes since they started, in seconds. */
  readonly processorSeconds: number;
  /** Of the data directories of all nodes, in MiB. */
  readonly filesMib: number;
  /** Of the requests since the last look, in milliseconds. */
  readonly p50: number;
  readonly p99: number;
}

export const liveLong: Fault = { ...procedure(observeGrowth), needs: ['proc'] };

async function observeGrowth({ system, row, problems }: World): Promise<string> {
  if (row.seconds < SECONDS_MIN) throw new RangeError(`give at least --seconds ${SECONDS_MIN}`);
  const { cluster } = system;
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect()));
  const load = new SteadyLoad(cluster, clients);
  const looks: Look[] = [];
  load.start();
  const began = performance.now();
  while (performance.now() - began < row.seconds * 1_000) {
    await pause(Math.max(60, row.seconds / 120) * 1_000);
    await load.exchangeClient();
    const atMinutes = (performance.now() - began) / 60_000;
    const look = { atMinutes, ...(await lookAt(cluster)), ...load.latencies() };
    looks.push(look);
    console.error(
      JSON.stringify(look, (_, value: unknown) =>
        typeof value === 'number' ? Number(value.toFixed(1)) : value,
      ),
    );
  }
  await load.stop();
  await Promise.all(clients.map((client) => client.close()));
  problems.push(...load.failures.slice(0, 5));
  const limited = (what: string, max: number, pick: (look: Look) => number): string => {
    const growth = growthOf(looks, pick);
    const text = `${what} x ${growth.toFixed(2)}`;
    if (Number.isNaN(growth) || growth > max) problems.push(`${text}; the limit is ${max}`);
    return text;
  };
  const growths = [
    ...system.machines.map(({ name }) =>
      limited(`live heap of ${name}`, GROWTH_MAX, (look) => look.liveMib[name] ?? NaN),
    ),
    limited('files', GROWTH_MAX, (look) => look.filesMib),
    limited('median latency', SLOWER_MAX, (look) => look.p50),
  ];
  const share = (looks.at(-1)?.processorSeconds ?? NaN) / (row.seconds * availableParallelism());
  return `${load.requests} requests with ${Math.round(share * 100)} % of the processors; ${growths.join(', ')}`;
}

/** How much a measure grew, from the second quarter to the last: 1 is flat. */
function growthOf(looks: readonly Look[], measure: (look: Look) => number): number {
  const quarter = Math.floor(looks.length / QUARTERS);
  return (
    median(looks.slice(-quarter).map(measure)) /
    median(looks.slice(quarter, 2 * quarter).map(measure))
  );
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN;
}

class SteadyLoad {
  readonly #cluster: Cluster;
  readonly #clients: Relevo[];
  readonly failures: string[] = [];
  requests = 0;
  #histogram = createHistogram();
  #stopped = false;
  #callers: Promise<void>[] = [];
  #exchanged = 0;

  constructor(cluster: Cluster, clients: Relevo[]) {
    this.#cluster = cluster;
    this.#clients = clients;
  }

  start(): void {
    this.#callers = Array.from({ length: CALLERS }, (_, caller) => this.#call(caller));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#callers);
  }

  /** Sessions come and go in a long life. */
  async exchangeClient(): Promise<void> {
    const at = this.#exchanged++ % this.#clients.length;
    const old = this.#clients[at];
    this.#clients[at] = await this.#cluster.connect();
    // Its last requests are answered by then.
    await pause(1_000);
    await old?.close();
  }

  latencies(): Pick<Look, 'p50' | 'p99'> {
    const histogram = this.#histogram;
    this.#histogram = createHistogram();
    const [p50 = 0, p99 = 0] = [50, 99].map((each) => histogram.percentile(each) / NANOSECONDS);
    return { p50, p99 };
  }

  async #call(caller: number): Promise<void> {
    let due = performance.now() + (TURN_MS * caller) / CALLERS;
    for (let turn = 0; !this.#stopped; turn += 1) {
      const wait = due - performance.now();
      if (wait > 0) await pause(wait);
      try {
        await this.#request(turn * CALLERS + caller);
      } catch (error) {
        this.failures.push(String(error));
      }
      // A late answer counts from when the request was due.
      this.#histogram.record(Math.max(1, Math.round((performance.now() - due) * NANOSECONDS)));
      this.requests += 1;
      due += TURN_MS;
    }
  }

  #request(n: number): Promise<unknown> {
    const client = this.#clients[n % this.#clients.length] as Relevo;
    // Visits the keys in an order that looks random.
    const key = `life/${(n * 7_919) % KEYS}`;
    if (n % 200 === 0) return client.put(`${key}/lease`, VALUE, { ttl: TTL_MS });
    if (n % 20 === 1) return client.delete(key);
    return n % 4 === 2 ? client.get(key) : client.put(key, VALUE);
  }
}

async function lookAt(cluster: Cluster): Promise<Omit<Look, 'atMinutes' | 'p50' | 'p99'>> {
  const memoryMib: Record<string, number> = {};
  const liveMib: Record<string, number> = {};
  let processorSeconds = 0;
  for (const { name, process, httpPort } of [...cluster.nodes, ...cluster.proxies]) {
    const status = await readFile(`/proc/${process.pid ?? 0}/status`, 'utf8');
    memoryMib[name] = Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024;
    liveMib[name] = (await liveHeapBytes(httpPort)) / MIB;
    const times = await readFile(`/proc/${process.pid ?? 0}/stat`, 'utf8');
    const [user = NaN, system = NaN] = times
      .replace(/.*\)/, '')
      .split(' ')
      .slice(12, 14)
      .map(Number);
    processorSeconds += (user + system) / TICKS_A_SECOND;
  }
  const sizes = await Promise.all(cluster.nodes.map((node) => bytesIn(node.dataDirectory)));
  return {
    memoryMib,
    liveMib,
    processorSeconds,
    filesMib: sizes.reduce((sum, bytes) => sum + bytes, 0) / MIB,
  };
}

async function liveHeapBytes(httpPort: number): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  return Number(/^relevo_heap_live_bytes\S* (\S+)/m.exec(metrics)?.[1]);
}

async function bytesIn(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory, { recursive: true })) {
    // A log file or snapshot may be removed meanwhile.
    const found = await stat(join(directory, name)).catch(() => null);
    if (found?.isFile() === true) bytes += found.size;
  }
  return bytes;
}
