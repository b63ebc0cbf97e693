/** One deletion of very many keys, under load: how long other writes had to wait. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '../../services/client/index.js';
import type { Cluster } from '../../tools/cluster/index.js';
import type { LoadRecord } from '../../tools/cluster/load-record.js';
import { Load } from '../../tools/cluster/load.js';
import { judgeReplicas, type Verdict } from '../../tools/cluster/verdict.js';

const VALUE = 'v'.repeat(100);
const PUTS_AT_ONCE = 100;
const FILLING_CALLERS = 32;
const CALLERS = 100;
const WRITES_PER_SECOND = 1_000;
const BEFORE_MS = 2_000;
/** The deleted keys are removed from memory, and a snapshot is written. */
const AFTER_MS = 10_000;

export interface DeletionResult {
  readonly deleted: number;
  readonly tookMs: number;
  /** The longest time without an acknowledged write, from the deletion on. */
  readonly outageMs: number;
  readonly record: LoadRecord;
  readonly verdict: Verdict;
}

export async function deleteMany(cluster: Cluster, keys: number): Promise<DeletionResult> {
  const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.connect()));
  const [client] = clients as [Relevo];
  const load = new Load({
    clients,
    callers: CALLERS,
    writesPerSecond: WRITES_PER_SECOND,
    prefix: 'load/',
  });
  try {
    await fill(client, keys);
    load.start();
    await pause(BEFORE_MS);
    const began = performance.now();
    const { deleted } = await client.delete({ prefix: 'many/' });
    const tookMs = performance.now() - began;
    await pause(AFTER_MS);
    const record = await load.stop();
    const outageMs = record.longestGap(began).lengthMs;
    return { deleted, tookMs, outageMs, record, verdict: await judgeReplicas(cluster, record) };
  } finally {
    await load.stop();
    await Promise.all(clients.map((each) => each.close()));
  }
}

async function fill(client: Relevo, keys: number): Promise<void> {
  let next = 0;
  const call = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next = Math.min(keys, first + PUTS_AT_ONCE);
      const success = Array.from({ length: next - first }, (_, at) => {
        return { kind: 'put', key: `many/${first + at}`, value: VALUE } as const;
      });
      await client.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: FILLING_CALLERS }, call));
}
