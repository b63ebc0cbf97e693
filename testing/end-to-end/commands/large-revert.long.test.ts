/**
 * Deletes many keys of 1 KiB, and brings them back beside another client. It prints the time, which it does not check.
 * `TEST_SIZE=20` gives 100,000 keys.
 */
import { createHash } from 'node:crypto';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '../../../services/client/index.js';
import { sized } from '../../jest/size.js';
import { Clients, ETCD_REPORTS_PROGRESS, needsEtcd, sharedEtcd } from '../backends/backends.js';
import { sharedCluster } from '../temporary.js';

const KEYS_PER_WRITE = 100;
const KEYS = KEYS_PER_WRITE * sized(50);

const keyOf = (index: number): string => `app/services/${String(index).padStart(8, '0')}`;
const valueOf = (key: string): Buffer =>
  createHash('shake256', { outputLength: 1024 }).update(key).digest();

/** Writes and reads until the signal, and rejects at the first error. Returns the longest round in milliseconds. */
async function useCluster(client: Relevo, signal: AbortSignal): Promise<number> {
  let longestMs = 0;
  for (let round = 0; !signal.aborted; round++) {
    const startedMs = performance.now();
    await client.put('neighbour', String(round));
    expect((await client.get('neighbour'))?.text).toBe(String(round));
    longestMs = Math.max(longestMs, performance.now() - startedMs);
    await pause(10);
  }
  return longestMs;
}

function defineTest(name: string, { connect, relevo }: Clients, findsRevision = true): void {
  test(`${KEYS} deleted keys come back, and another client gets no error`, async () => {
    const client = await connect();
    const groups = Array.from({ length: KEYS / KEYS_PER_WRITE }, (_, group) =>
      Array.from({ length: KEYS_PER_WRITE }, (_, at) => keyOf(group * KEYS_PER_WRITE + at)),
    );
    for (const keys of groups) {
      await client.txn({ success: keys.map((key) => ({ kind: 'put', key, value: valueOf(key) })) });
    }
    const done = new AbortController();
    const deleteAndRevert = async (): Promise<number> => {
      const { deleted, revision } = await client.delete({ prefix: 'app/' });
      expect(deleted).toBe(KEYS);
      const startedMs = performance.now();
      const finished = await relevo(
        `revert --prefix app/ --yes${findsRevision ? '' : ` ${revision}`}`,
      );
      expect(finished).toEqual({ ...finished, exit: 0 });
      return performance.now() - startedMs;
    };
    const [longestMs, tookMs] = await Promise.all([
      useCluster(client, done.signal),
      deleteAndRevert().finally(() => done.abort()),
    ]);
    process.stderr.write(
      `${name}: ${KEYS} keys were back after ${(tookMs / 1_000).toFixed(1)} s; the slowest put and get beside it took ${longestMs.toFixed(0)} ms\n`,
    );
    for (const keys of groups) {
      const { pairs } = await client.range({ key: keys[0] ?? '', end: `${keys.at(-1) ?? ''}\0` });
      const intact = pairs.filter(({ key, value }) => value.equals(valueOf(String(key))));
      expect(intact.map(({ keyText }) => keyText)).toEqual(keys);
    }
  }, 600_000);
}

describe("on Relevo's nodes", () => {
  const shared = sharedCluster({ nodes: 3 });
  defineTest('Relevo', new Clients(() => shared().cluster.endpoints.join()));
});

needsEtcd('in front of etcd', () =>
  defineTest('etcd', sharedEtcd(3).clients, ETCD_REPORTS_PROGRESS),
);

describe('at 97 % of the quota', () => {
  const shared = sharedCluster({ nodes: 1, environment: { MAX_DATA_BYTES: '1MiB' } });
  const { connect, relevo } = new Clients(() => shared().cluster.endpoints.join());

  test('a deletion stays in the history, and its undo outlasts the compaction that it causes', async () => {
    const client = await connect();
    for (let index = 0; index < 20; index++) await client.put(keyOf(index), 'v'.repeat(50_600));
    await client.delete({ prefix: 'app/' });
    const finished = await relevo('undelete app/ --yes --batch 1');
    expect(finished).toEqual({ ...finished, exit: 0 });
    expect((await client.range({ prefix: 'app/' }, { countOnly: true })).count).toBe(20);
    expect((await client.describeRevisions([])).oldest).toBeGreaterThan(1);
  });
});
