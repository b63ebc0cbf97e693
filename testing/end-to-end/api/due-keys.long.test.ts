/** A request that begins after the deadline of a key does not see it. All processes share the clock of this host. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Relevo } from '#library/index.js';
import { emptyCluster, type Fixture } from '../fixture.js';

const base64 = (text: string) => Buffer.from(text).toString('base64');

async function post({ endpoint }: Fixture, path: string, body: object) {
  const response = await fetch(`http://${endpoint}/v3/kv/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  expect(response.status).toBe(200);
  return (await response.json()) as Record<string, unknown>;
}

/** Each function says whether it has seen the key. */
function listWays(
  fixture: Fixture,
  client: Relevo,
): Record<string, (key: string) => Promise<boolean>> {
  const prefixOf = (key: string) => ({ key: base64(key), range_end: base64(`${key}~`) });
  return {
    get: async (key) => (await client.get(key)) !== null,
    range: async (key) => (await client.range({ prefix: key })).pairs.length > 0,
    timeToLive: async (key) => (await client.timeToLive(key)) !== null,
    async guardedWrite(key) {
      const compares = [{ key, target: 'value', result: 'equal', value: 'secret' }] as const;
      return (await client.txn({ compares, success: [{ kind: 'put', key: 'let-in', value: '' }] }))
        .succeeded;
    },
    count: async (key) =>
      'count' in (await post(fixture, 'range', { ...prefixOf(key), count_only: true })),
    previous: async (key) =>
      'prev_kv' in (await post(fixture, 'put', { key: base64(key), prev_kv: true })),
    deleted: async (key) => 'deleted' in (await post(fixture, 'deleterange', prefixOf(key))),
  };
}

/** Returns the names of the ways that see their key. */
async function findSeeing(ways: ReturnType<typeof listWays>): Promise<string[]> {
  const seen = await Promise.all(
    Object.entries(ways).map(async ([name, sees]) => ((await sees(`token/${name}`)) ? [name] : [])),
  );
  return seen.flat();
}

/** Writes a key for each way, and returns a time at which all are due. */
async function writeTokens(client: Relevo, ways: object, ttl: number): Promise<number> {
  await Promise.all(
    Object.keys(ways).map((name) => client.put(`token/${name}`, 'secret', { ttl })),
  );
  return Date.now() + ttl * 1_000 + 2;
}

test('no way sees a due key, on an idle cluster or after a stop', async () => {
  const fixture = await emptyCluster();
  const { cluster } = fixture;
  const client = await fixture.connect();
  const ways = listWays(fixture, client);

  await writeTokens(client, ways, 600);
  expect(await findSeeing(ways)).toEqual(Object.keys(ways));

  for (const ttl of [0.01, 0.04, 0.07]) {
    await sleep((await writeTokens(client, ways, ttl)) - Date.now());
    expect(await findSeeing(ways)).toEqual([]);
  }

  const dueAt = await writeTokens(client, ways, 1);
  await Promise.all(cluster.nodes.map(({ name }) => cluster.kill(name)));
  await sleep(dueAt - Date.now());
  const seeing = findSeeing(ways);
  await Promise.all(cluster.nodes.map(({ name }) => cluster.start(name)));
  expect(await seeing).toEqual([]);
});
