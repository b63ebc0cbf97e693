/**
 * Deletes many keys of 1 KiB, and brings them back beside another client. It prints the time, which it does not check.
 * `TEST_SIZE=20` gives 100,000 keys.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode, type Relevo } from '../../../services/client/index.js';
import { sized } from '../../jest/size.js';
import { Clients, COMMAND, needsEtcd, sharedEtcd } from '../backends/backends.js';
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

function defineTest(name: string, { connect, relevo }: Clients): void {
  test(`${KEYS} deleted keys come back, and another client gets no error`, async () => {
    const client = await connect();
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
      const finished = await relevo(`undo --prefix app/ --since ${revision} --deletions --yes`);
      expect(finished).toEqual({ ...finished, exit: 0 });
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

describe("on Relevo's nodes", () => {
  const shared = sharedCluster({ nodes: 3 });
  defineTest('Relevo', new Clients(() => shared().cluster.endpoints.join()));
});

needsEtcd('in front of etcd', () => defineTest('etcd', sharedEtcd(3).clients));

describe('at 90 % of the quota', () => {
  const shared = sharedCluster({ nodes: 1, environment: { MAX_DATA_BYTES: '1MiB' } });
  const clients = new Clients(() => shared().cluster.endpoints.join());
  const { connect, relevo } = clients;
  const keys = 720;

  test('an undo that is killed after it has compacted its own source loses nothing', async () => {
    const client = await connect();
    for (let index = 0; index < keys; index++)
      await client.put(keyOf(index), valueOf(keyOf(index)));
    const { revision } = await client.delete({ prefix: 'app/' });
    const line = `undo --prefix app/ --rev ${revision} --yes --batch 1`;
    const child = spawn(process.execPath, [COMMAND, ...line.split(' ')], {
      cwd: clients.directory,
      env: { RELEVO_ENDPOINTS: clients.endpoint(), RELEVO_UNDO_DIR: 'plans' },
      stdio: 'ignore',
    });
    const ended = once(child, 'exit');
    while (child.exitCode === null && (await client.describeRevisions([])).oldest < revision)
      await pause(1);
    child.kill('SIGKILL');
    expect(await ended).toEqual([null, 'SIGKILL']);

    const { stderr } = await relevo(line);
    expect(stderr).toContain('the history no longer has');
    const finished = await relevo(`${/undo --resume .*/.exec(stderr)?.[0]} --yes --batch 10`);
    expect(finished).toEqual({ ...finished, exit: 0 });
    const { pairs } = await client.range({ prefix: 'app/' });
    expect(pairs.filter(({ key, value }) => value.equals(valueOf(String(key))))).toHaveLength(keys);
  });

  test('doctor reports that a heavy writer has shortened the history', async () => {
    const client = await connect();
    await client.delete({ key: keyOf(keys / 2), end: keyOf(keys) });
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
    expect((await relevo('doctor')).stdout).toMatch(/warn +history: .*heavy writers/);
  });
});
