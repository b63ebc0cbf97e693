/** `relevo read-only` on real processes, and the move to other hosts of docs/backup.md. */
import { readSnapshot } from '#library/settings/layers.js';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { idleCluster, leaderOf, ownCluster, relevo, spawnRelevo, until } from '../fixture.js';

async function post(endpoint: string, path: string, body: object = {}) {
  const request = { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`http://${endpoint}/v3/${path}`, request);
  return { status: response.status, text: await response.text() };
}

test('it closes each entrance, survives a failover and a restart, and shows itself', async () => {
  const { cluster, connect, relevo: run, endpoint } = await ownCluster({});
  const client = await connect();
  const { revision } = await client.put('k', 'before');
  expect(await run('read-only', 'yes')).toMatchObject({ status: 2 });
  expect(await run('read-only', 'on')).toMatchObject({ status: 0, out: `on\t${revision}\n` });

  const refusal = { code: 'read-only', outcome: 'not-done' };
  for (const each of [client, await connect('ada'), await connect('bob')])
    await expect(each.put('k', 'lost', { timeoutMs: 700 })).rejects.toMatchObject(refusal);
  await expect(client.lock('job', { timeoutMs: 2_000 })).rejects.toThrow(/read-only/);
  const { status, text } = await post(endpoint, 'kv/put', { key: 'aw==' });
  expect(`${status} ${text}`).toMatch(/^503 .*relevo read-only off/);

  expect((await post(endpoint, 'maintenance/alarm')).text).not.toContain('alarms');
  expect((await fetch(`http://${endpoint}/health`)).status).toBe(200);
  const shown = await run('cluster');
  expect(`${shown.status} ${shown.err}`).toMatch(/^0 read-only: /);
  expect((await run('doctor')).out).toContain('the cluster is read-only');

  const waiting = client.increment('n', 1, { timeoutMs: 120_000 });
  await cluster.kill(await leaderOf(cluster));
  expect((await run('read-only')).out).toBe(`on\t${revision}\n`);
  await cluster.stopAll();
  await cluster.startAll();
  expect((await run('read-only')).out).toBe(`on\t${revision}\n`);

  expect((await run('read-only', 'off')).out).toBe(`off\t${revision}\n`);
  expect([await waiting, (await client.get('k'))?.text]).toEqual([1, 'before']);
  await client.close();
});

test('a refused write with a request id is a 503, and counts as no write', async () => {
  const { cluster, connect, endpoint } = await ownCluster({ nodes: 1 });
  const opened = await post(endpoint, 'relevo/session/open');
  const { session } = JSON.parse(opened.text) as { session: string };
  const put = async (sequence: number): Promise<number> => {
    const headers = { 'relevo-request-id': `${session}:${sequence}` };
    const request = { method: 'PUT', headers, body: 'v' };
    return (await fetch(`http://${endpoint}/v1/kv/k`, request)).status;
  };
  const countWrites = async () => (await cluster.admin.read(10_000)).nodes[0]?.writes;
  const operator = (await connect()).cluster;
  const applied = await put(1);
  await operator.setReadOnly(true);

  expect([await put(2), await countWrites(), await put(1)]).toEqual([503, 2, applied]);
  await operator.setReadOnly(false);
  expect(await put(2)).toBe(applied);
});

test('a due key stops no list and no settings, and other reads of it wait only in the library', async () => {
  const { connect, relevo: run, endpoint, environment } = await ownCluster({ nodes: 1 });
  const client = await connect();
  await client.put('shop/host', 'db');
  await client.put('shop/later', 'v', { ttl: 3_600 });
  await client.put('shop/token', 'secret', { ttl: 2 });
  const { revision } = await client.cluster.setReadOnly(true);
  expect(await run('ls', 'shop/h')).toMatchObject({ status: 0, err: '' });
  const get = (path: string) => fetch(`http://${endpoint}/v1/${path}`);
  await until('the token is due', async () => (await get('kv/shop/token')).status === 503);
  expect(await (await get('prefix/shop/')).json()).toMatchObject({
    code: 'read-only',
    message: expect.stringContaining('"shop/token"') as string,
  });
  const waiting = client.get('shop/token', { timeoutMs: 120_000 });

  // A reader that waited for the cluster to open would outlast this test.
  const patient = ['--timeout', '10m'];
  for (const words of [['ls'], ['ls', '--folders'], ['ls', '--keys'], ['export']]) {
    const { out, err } = await run(...words, 'shop/', ...patient);
    expect(out).toMatch(/shop\/host.*shop\/token/s);
    expect(err).toContain('includes keys whose time to live has ended');
  }
  expect((await run('ls', '--count', ...patient)).out).toBe('3\n');
  const table = await relevo(['ls', 'shop/', ...patient], { environment, isTerminal: true });
  expect(table.out).toMatch(/later .* (1h 0m|59m \d+s)\n.*token .* ended\n/);
  expect((await run('export', 'shop/', '--format=env', ...patient)).out).toBe('host=db\n');
  for (const format of ['text', 'json']) {
    const services = await run(
      'export',
      'shop/',
      '--expiring',
      `--format=${format}`,
      '--timeout=1s',
    );
    expect([services.out, services.err]).toEqual(['', expect.stringContaining('read-only')]);
  }
  const source = { prefix: 'shop/', isOptional: true, trustsExpiring: true } as const;
  await expect(readSnapshot(client, [source], { timeoutMs: 300 })).rejects.toMatchObject({
    code: 'read-only',
  });
  const program = ['run', 'shop/', ...patient, '--', 'sh', '-c', 'echo $HOST$TOKEN'];
  expect((await spawnRelevo(program, { environment })).out).toBe('db\n');

  const validate = (value: unknown) => ({ value });
  const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const settings = await client.namespace('shop/').settings('', schema, { timeoutMs: 600_000 });
  expect([settings.value, settings.revision]).toEqual([{ host: 'db' }, revision]);

  await client.cluster.setReadOnly(false);
  expect(await waiting).toBeNull();
  await client.put('shop/host', 'other');
  await until('the settings follow', () => settings.revision > revision);
  expect(settings.value).toEqual({ host: 'other' });
});

test('a move by a backup has each acknowledged write, and does not wait for a due key', async () => {
  const old = await ownCluster({ nodes: 1 });
  const client = await old.connect();
  let acknowledged = 0;
  const stop = new AbortController();
  const writing = (async () => {
    for (;;) acknowledged = await client.increment('n', 1, { signal: stop.signal });
  })().catch(() => undefined);
  await until('the program writes', () => acknowledged > 5);

  await client.put('token', 'secret', { ttl: 2 });
  const { lease } = await client.lease.grant(2);
  await client.put('leased', 'v', { lease });
  await (await old.connect()).cluster.setReadOnly(true);
  await sleep(2_500);
  await expect(client.get('token', { timeoutMs: 500 })).rejects.toMatchObject({
    code: 'read-only',
  });

  const file = join(old.directory, 'backup.jsonl');
  expect(await old.relevo('backup', file)).toMatchObject({ status: 0 });
  expect(readFileSync(file, 'utf8')).toMatch(/"leased".*"token"/s);
  expect(await post(old.endpoint, 'maintenance/snapshot')).toMatchObject({ status: 200 });
  await old.cluster.stopAll();
  stop.abort();
  await writing;

  const moved = await idleCluster({ nodes: 1 });
  const { id, address, dataDirectory } = moved.cluster.node('ada');
  const whose = [`--nodes=${id}=${address}`, `--cluster-name=${moved.cluster.name}`];
  const restore = ['restore', file, ...whose, `--node-id=${id}`, `--data-dir=${dataDirectory}`];
  expect(await relevo(restore)).toMatchObject({ status: 0 });
  await moved.cluster.startAll();
  const after = await moved.connect();
  expect([await after.increment('n'), await after.get('token')]).toEqual([acknowledged + 1, null]);
});
