/** `relevo backup`, and `relevo restore` with its file. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupCheck } from '#core/kv/index.js';
import { storeFrom } from '#core/kv/testing/driver.js';
import { posixTest } from '#testing/jest/needs.js';
import { ExitCode } from '../exit-code.js';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;
const at = (name: string): string => join(world.userDirectory, name);
const restore = () => world.run('restore', at('backup'), at('node'), '--nodes', '1=127.0.0.1:1001');

beforeEach(() => {
  world = new TestWorld();
  world.userDirectory = mkdtempSync(join(tmpdir(), 'relevo-backup-'));
  world.cluster = { clusterId: 'memory', servedBy: 'proxy', queued: 0, nodes: [] };
});
afterEach(async () => {
  await world.close();
  rmSync(world.userDirectory, { recursive: true });
});

test('a backup is not written to a terminal', async () => {
  world.isTerminal = true;
  const { exit, out, err } = await world.run('backup', '-');
  expect([exit, out, err]).toEqual([ExitCode.usage, '', expect.stringContaining('ssh -T')]);
});

test('a backup is written to the output of npm only if npm is silent', async () => {
  world.environment['npm_lifecycle_event'] = 'client';
  const { exit, out, err } = await world.run('backup', '-');
  expect([exit, out, err]).toEqual([ExitCode.usage, '', expect.stringContaining('npm run -s')]);
  world.environment['npm_config_loglevel'] = 'silent';
  expect(await world.run('backup', '-')).toMatchObject({ exit: ExitCode.ok });
});

test('`backup -` and `inspect --snapshot` wait for a slow reader, and do not collect their output', async () => {
  for (let key = 0; key < 12; key++) await world.run('set', `key-${key}`, 'x'.repeat(1_000_000));
  await world.run('backup', at('backup'));
  await restore();
  for (const words of [
    ['backup', '-'],
    ['inspect', '--snapshot', at('node')],
  ]) {
    const bytes = { total: 0, unread: 0, unreadMax: 0 };
    world.stdout.write = ({ length }) => {
      bytes.total += length;
      bytes.unread += length;
      bytes.unreadMax = Math.max(bytes.unreadMax, bytes.unread);
    };
    world.stdout.flush = async () => {
      await new Promise((resolve) => setImmediate(resolve));
      bytes.unread = 0;
    };
    expect(await world.run(...words)).toMatchObject({ exit: ExitCode.ok });
    expect(bytes.total).toBeGreaterThan(12_000_000);
    expect(bytes.unreadMax).toBeLessThan(6_000_000);
  }
});

test('a backup needs no count before the last part, which a node lacks during a large transaction', async () => {
  for (const key of ['a', 'b', 'c']) await world.run('set', key, 'x'.repeat(300_000));
  const { connect } = world;
  const counts: number[] = [];
  // Such a node gives the number of keys so far.
  world.connect = async (endpoints, settings) => {
    const client = await connect(endpoints, settings);
    const range = client.range.bind(client);
    client.range = (keys, options) =>
      range(keys, {
        ...options,
        onPart: (part) => {
          counts.push((counts.at(-1) ?? 0) + part.pairs.length);
          return options?.onPart?.({ ...part, count: counts.at(-1) ?? 0 });
        },
      });
    return client;
  };
  expect(await world.run('backup', at('backup'))).toMatchObject({ exit: ExitCode.ok });
  expect(counts).toEqual([1, 2, 3]);
  expect((await restore()).out).toContain('with 3 keys');
});

test.each([
  [1_000_000, ExitCode.ok, /^The voters/],
  [1_050_000, ExitCode.ok, /will refuse new data/],
  [1_200_000, ExitCode.usage, /MAX_DATA_BYTES=2MiB/],
])('a restore of %i bytes with a quota of 1 MiB exits with %i', async (bytes, code, message) => {
  await world.run('set', 'key', 'x'.repeat(bytes));
  await world.run('backup', at('backup'));
  world.environment = { MAX_DATA_BYTES: '1MiB' };
  const { exit, err } = await restore();
  expect([exit, err]).toEqual([code, expect.stringMatching(message)]);
  expect(existsSync(at('node/identity.json'))).toBe(code === ExitCode.ok);
});

test('a restore counts the memory as the node will', async () => {
  const client = await world.connect(['127.0.0.1:1'], {});
  const { lease } = await client.lease.grant(60);
  await client.put('leased', 'value', { lease });
  await client.put('key', 'value');
  await client.auth.addRole('role');
  await world.run('backup', at('backup'));
  await restore();
  const linesOf = (name: string) => readFileSync(at(name), 'utf8').split('\n').slice(1, -2);
  const check = new BackupCheck();
  for (const line of linesOf('backup')) check.add(line);
  const store = storeFrom(linesOf('node/snapshots/00000000000000000001.jsonl'), 1);
  expect(check.toPlan().memory).toBe(store.memory);
});

posixTest('a restore fails if the next backup replaces its file after the check', async () => {
  await world.run('backup', at('backup'));
  await world.run('set', 'key', 'value');
  await world.run('backup', at('next'));
  // Each reading of this clock is so late that the command reports its progress.
  let now = 0;
  world.now = () => (now += 60_000);
  const write = world.stderr.write.bind(world.stderr);
  world.stderr.write = (text) => {
    if (String(text).startsWith('checked')) renameSync(at('next'), at('backup'));
    write(text);
  };
  const { exit, err } = await restore();
  expect([exit, err]).toEqual([ExitCode.usage, expect.stringContaining('was replaced')]);
  expect(readdirSync(at('node'))).toEqual(['lock.json', 'unfinished-restore.txt']);
});
