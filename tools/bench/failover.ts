/** `npm run bench -- failover`: how long clients wait when the leader is killed, and whether they lose anything. */
import { setTimeout as pause } from 'node:timers/promises';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../proto/generated/messages.js';
import { ClientConnection } from '../../runtime/rpc/session/index.js';
import type { Cluster } from '../cluster/index.js';
import { LoadRecord } from '../cluster/smoke/load-record.js';
import { etcdClient, relevoClient, type BenchClient } from './clients.js';
import type { Finding } from './finding.js';
import { startRelevo } from './subject.js';
import { formatNumber, median } from './table.js';
import { decode, encode } from '../../core/protobuf/index.js';

const CALLERS = 100;
/** Together they make 1,500 puts a second. */
const PUT_EVERY_MS = (1_000 * CALLERS) / 1_500;
const KEYS = Array.from({ length: CALLERS }, (_, n) =>
  Buffer.from(`k${String(n).padStart(7, '0')}`),
);
const VALUE = Buffer.alloc(100, 'v');
const BETWEEN_MS = 1_000;
const LEASE = { ID: 7, TTL: 5 };
const APIS = [
  { name: 'own client', connect: relevoClient, gapMsMax: 150 },
  { name: 'etcd API', connect: etcdClient, gapMsMax: 250 },
] as const;

export async function measureFailover(
  root: string,
  kills: number,
  log: (text: string) => void,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const { name, connect, gapMsMax } of APIS) {
    const subject = await startRelevo(root);
    const { cluster, endpoints } = subject;
    const [client, watcher] = [await connect(endpoints, CALLERS), etcdClient(endpoints, 1)];
    const load = new PacedPuts(client);
    try {
      const endLease = await keepLease(endpoints[0] ?? '');
      let events = 0;
      await watcher.watch(KEYS.slice(0, 1), (more) => (events += more));
      load.start();
      const gaps: number[] = [];
      while (gaps.length < kills) {
        gaps.push(await gapAfterKill(cluster, load.record));
        log(`${name}: kill ${gaps.length} of ${kills}, ${formatNumber(gaps.at(-1) ?? NaN)} ms`);
      }
      await load.stop();
      await pause(BETWEEN_MS);
      const faults = {
        failed: load.failed,
        'lost or doubled': await wrongWrites(cluster, load.acknowledged),
        'events missed or doubled': Math.abs(events - (load.acknowledged[0] ?? 0)),
        'leases lost': endLease() ? 0 : 1,
      };
      const worst = Math.max(...gaps);
      findings.push(
        {
          what: `${name}, ${kills} kills: longest time without an acknowledged put, median and worst`,
          result: `${formatNumber(median(gaps))} and ${formatNumber(worst)} ms`,
          target: `<= ${gapMsMax} ms`,
          isMet: worst <= gapMsMax,
        },
        {
          what: `${formatNumber(load.record.writesAcknowledged)} puts; a watch and a lease over etcd's API`,
          result: Object.entries(faults)
            .map(([what, count]) => `${count} ${what}`)
            .join(', '),
          target: '0',
          isMet: Object.values(faults).every((count) => count === 0),
        },
      );
    } finally {
      await load.stop();
      await Promise.all([client.close(), watcher.close()]);
      await subject.stop();
    }
  }
  return findings;
}

/** Kills and restarts the leader. Returns the longest time without an acknowledged write, in ms. */
async function gapAfterKill(cluster: Cluster, record: LoadRecord): Promise<number> {
  await pause(BETWEEN_MS);
  const leader = await cluster.leader();
  if (leader === null) throw new Error('the cluster has no leader to kill');
  const killedAt = performance.now();
  await cluster.kill(leader);
  const enough = record.writesAcknowledged + 3 * CALLERS;
  while (record.writesAcknowledged < enough) {
    if (performance.now() > killedAt + 30_000) throw new Error('the cluster does not write again');
    await pause(20);
  }
  const { lengthMs } = record.longestGap(killedAt);
  await cluster.start(leader);
  await cluster.waitUntilReady();
  return lengthMs;
}

/** Each caller has its own key, so the version of the key must be the number of its puts. */
async function wrongWrites(cluster: Cluster, acknowledged: readonly number[]): Promise<number> {
  const relevo = await cluster.connect();
  const pairs = await Promise.all(KEYS.map((key) => relevo.get(key))).finally(() => relevo.close());
  return pairs.reduce(
    (sum, pair, at) => sum + Math.abs((pair?.version ?? 0) - (acknowledged[at] ?? 0)),
    0,
  );
}

/** Keeps a lease alive. Returns a function that stops this, and says whether the lease and its stream were alive until then. */
async function keepLease(address: string): Promise<() => boolean> {
  const connection = new ClientConnection(address);
  await connection.call('/etcdserverpb.Lease/LeaseGrant', encode(LeaseGrantRequest, LEASE));
  let aliveUntil = 0;
  const stream = connection.open('/etcdserverpb.Lease/LeaseKeepAlive', {
    received: (message) =>
      (aliveUntil = performance.now() + 1_000 * decode(LeaseKeepAliveResponse, message).TTL),
    ended: () => (aliveUntil = 0),
  });
  const renew = (): void => stream.write(encode(LeaseKeepAliveRequest, LEASE), null);
  const timer = setInterval(renew, 1_000).unref();
  return () => {
    const isAlive = performance.now() < aliveUntil;
    clearInterval(timer);
    connection.destroy('the benchmark is over');
    return isAlive;
  };
}

class PacedPuts {
  readonly record = new LoadRecord('');
  /** The number of acknowledged puts for each of `KEYS`. */
  readonly acknowledged = KEYS.map(() => 0);
  failed = 0;
  #callers: Promise<void>[] = [];
  #isStopped = false;

  constructor(private readonly client: BenchClient) {}

  start(): void {
    this.#callers = KEYS.map((key, at) => this.#put(key, at));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
  }

  async #put(key: Buffer, at: number): Promise<void> {
    for (
      let due = performance.now() + (PUT_EVERY_MS * at) / CALLERS;
      !this.#isStopped;
      due += PUT_EVERY_MS
    ) {
      await pause(Math.max(0, due - performance.now()));
      try {
        await this.client.put(key, VALUE);
        this.acknowledged[at] = (this.acknowledged[at] ?? 0) + 1;
        this.record.acknowledged();
      } catch {
        this.failed += 1;
      }
    }
  }
}
