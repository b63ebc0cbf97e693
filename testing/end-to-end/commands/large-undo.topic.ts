/**
 * Deletes many keys of 1 KiB, and brings them back beside another client. It prints the time, which it does not check.
 * `TEST_SIZE=20` gives 100,000 keys.
 */
import { createHash } from 'node:crypto';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode, Relevo } from '#services/client/index.js';
import { sized } from '../../jest/size.js';
import { needsEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import {
  afterTest,
  emptyCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  spawnRelevo,
  temporaryDirectory,
} from '../fixture.js';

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

function defineTest(name: string, findEndpoint: () => Promise<string>): void {
  test(`${KEYS} deleted keys come back, and another client gets no error`, async () => {
    const endpoint = await findEndpoint();
    const client = await Relevo.connect(endpoint);
    afterTest(() => client.close());
    const options = {
      directory: temporaryDirectory(),
      environment: { RELEVO_ENDPOINTS: endpoint },
    };
    const groups = Array.from({ length: KEYS / KEYS_PER_WRITE }, (_, group) =>
      Array.from({ length: KEYS_PER_WRITE }, (_, at) => keyOf(group * KEYS_PER_WRITE + at)),
    );
    for (const keys of groups) {
      await client.txn({ success: keys.map((key) => ({ kind: 'put', key, value: valueOf(key) })) });
    }
    const done = new AbortController();
    const deleteAndUndo = async (): Promise<number> => {
      const { deleted, revision } = await client.delete({ prefix: 'app/' });
      expect(deleted).toBe(KEYS);
      const startedMs = performance.now();
      const line = `undo --prefix app/ --since ${revision} --deletions --yes`;
      await outputOf(spawnRelevo(line.split(' '), options));
      return performance.now() - startedMs;
    };
    const [longestMs, tookMs] = await Promise.all([
      useCluster(client, done.signal),
      deleteAndUndo().finally(() => done.abort()),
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

describe("a large undo on Relevo's nodes", () => {
  defineTest('Relevo', async () => (await emptyCluster()).endpoint);
});

needsEtcd('a large undo in front of etcd', () => {
  defineTest('etcd', async () => (await proxyBefore(await sharedEtcd({ members: 1 }))).endpoint);
});

describe('near the quota', () => {
  /** 90 % of the quota. */
  const keys = 720;

  async function clusterWith(count: number) {
    const fixture = await ownCluster({ ...ONE_NODE, environment: { MAX_DATA_BYTES: '1MiB' } });
    const client = await fixture.connect();
    const written = Array.from({ length: count }, (_, index) => keyOf(index));
    await Promise.all(written.map((key) => client.put(key, valueOf(key))));
    return { ...fixture, client };
  }

  test('an undo that is killed after it has compacted its own source loses nothing', async () => {
    const { client, directory, environment, relevo } = await clusterWith(keys);
    const { revision } = await client.delete({ prefix: 'app/' });
    const line = `undo --prefix app/ --rev ${revision} --yes --batch 1`;
    const killed = spawnRelevo(line.split(' '), { directory, environment });
    const { child } = killed;
    while (child.exitCode === null && (await client.describeRevisions([])).oldest < revision)
      await pause(1);
    child.kill('SIGKILL');
    expect(await killed).toMatchObject({ status: null });

    const { err } = await relevo(...line.split(' '));
    expect(err).toContain('the history no longer has');
    const resume = `${/undo --resume .*/.exec(err)?.[0]} --yes --batch 10`;
    await outputOf(relevo(...resume.split(' ')));
    const { pairs } = await client.range({ prefix: 'app/' });
    expect(pairs.filter(({ key, value }) => value.equals(valueOf(String(key))))).toHaveLength(keys);
  });

  test('doctor reports that a heavy writer has shortened the history', async () => {
    const { client, relevo } = await clusterWith(keys / 2);
    for (let written = 0; written < 200;) {
      try {
        await client.put('busy', 'v'.repeat(5_000));
        written += 1;
      } catch (error) {
        // The writer can fill so small a store before the leader compacts it.
        if (!hasCode(error, 'no-space')) throw error;
        await pause(10);
      }
    }
    expect((await relevo('doctor')).out).toMatch(/warn +history: .*heavy writers/);
  });
});
