/** `relevo read-only` on real processes, and the move to other hosts of docs/backup.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { idleCluster, leaderOf, ownCluster, relevo, until } from '../fixture.js';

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
  await expect(client.get('token', { timeoutMs: 500 })).rejects.toMatchObject({ code: 'timeout' });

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
