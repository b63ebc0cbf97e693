/** The log lines of nodes and proxies contain the process's name, the term, and the id of the request. */
import { readFileSync } from 'node:fs';
import type { Cluster } from '#tools/cluster/index.js';
import { followersOf, leaderOf, ownCluster, sharedCluster, until } from '../fixture.js';

interface Line {
  readonly node: string;
  readonly event: string;
  readonly currentTerm?: number;
  readonly request?: string;
  readonly peer?: string;
  readonly ms?: number;
  readonly code?: string;
}

/** Lines from before the directory was read, or about the process itself. */
const WITHOUT_TERM = new Set(['starts-as-follower', 'stopping']);

/** Not the cluster of the other topics: after their load, the limiter only counts requests. */
const WITHOUT_LOAD = { environment: { LOG_LEVEL: 'debug' } };

describe('log lines', () => {
  test('a refused write appears with its id in the logs of proxy and leader, without key or value', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const leader = await leaderOf(cluster);
    const refused = client.put('k'.repeat(1.5 * 1024 * 1024 - 20), 'secret-value');
    await expect(refused).rejects.toMatchObject({ code: 'too-large' });
    for (const name of [leader, 'proxy']) {
      const refusals = () => linesOf(cluster, name).filter(({ code }) => code === 'too-large');
      await until(`${name} has logged it`, () => refusals().length > 0);
      const [line] = refusals();
      expect(line).toMatchObject({ event: name === 'proxy' ? 'request-refused' : 'write-refused' });
      expect(line?.request).toMatch(/^\d+:\d+$/);
      expect(line?.currentTerm).toBeGreaterThan(0);
      expect(JSON.stringify(linesOf(cluster, name))).not.toMatch(/secret|kkkk/);
    }
  });

  test('R10 every line of a node has its name and its term, also those of connections and recovery', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const victim = await leaderOf(cluster);
    // A node that had not connected to it yet loses no connection.
    await until('every node has reached the others', () =>
      cluster.nodes.every(({ name }) => peersReached(cluster, name).size === 2),
    );
    await cluster.kill(victim);
    await client.put('a', '2');
    await cluster.start(victim);
    await cluster.waitUntilReady();
    for (const { name } of cluster.nodes) {
      const lines = linesOf(cluster, name);
      expect(lines.every(({ node }) => node === name)).toBe(true);
      const bare = lines.filter(({ currentTerm }) => typeof currentTerm !== 'number');
      expect(bare.filter(({ event }) => !WITHOUT_TERM.has(event))).toEqual([]);
      const events = new Set(lines.map(({ event }) => event));
      const expected = ['role-with-leader', 'recovered', 'connected-to-peer', 'listening'];
      if (name !== victim) expected.push('lost-peer');
      expect([...events]).toEqual(expect.arrayContaining(expected));
    }
  });

  test('a slow write appears with its id in the proxy’s log', async () => {
    const { cluster, connect } = await sharedCluster(WITHOUT_LOAD);
    const client = await connect();
    await client.put('a', '1');
    const followers = await followersOf(cluster);
    for (const name of followers) cluster.pause(name);
    const began = performance.now();
    const write = client.put('slow', '1');
    await until('the leader gave up', async () => (await cluster.leader()) === null);
    await until('it has taken over a second', () => performance.now() - began > 1_100);
    for (const name of followers) cluster.resume(name);
    const { requestId } = await write;
    const find = () => linesOf(cluster, 'proxy').find(({ request }) => request === requestId);
    await until('it is logged', () => find() !== undefined);
    expect(find()?.event).toMatch(/^request-(slow|held|retried)$/);
    expect(find()?.ms).toBeGreaterThan(500);
  });

  test('with users, no key appears from the first request on, also on a node that missed the change', async () => {
    const { cluster, connect } = await ownCluster({ environment: { LOG_LEVEL: 'debug' } });
    const client = await connect();
    await client.put('public', 'secret');
    const [absent = ''] = await followersOf(cluster);
    await cluster.kill(absent);
    await client.auth.enable('secret');
    await expect(client.get('secret')).rejects.toMatchObject({ outcome: 'refused' });
    const root = await connect(undefined, { user: { name: 'root', password: 'secret' } });
    await root.put('secret', 'secret');
    await root.get('secret');
    await root.delete('secret');
    await cluster.start(absent);
    for (const { name } of [...cluster.nodes, ...cluster.proxies]) {
      const text = (): string => JSON.stringify(linesOf(cluster, name));
      await until(`${name} has logged the last write`, () =>
        text().includes('"operation":"delete"'),
      );
      expect(text()).not.toContain('secret');
    }
    expect(JSON.stringify(linesOf(cluster, 'proxy'))).toContain('put public');
  });
});

function peersReached(cluster: Cluster, name: string): Set<string | undefined> {
  const reached = linesOf(cluster, name).filter(({ event }) => event === 'connected-to-peer');
  return new Set(reached.map(({ peer }) => peer));
}

function linesOf(cluster: Cluster, name: string): Line[] {
  const text = readFileSync(cluster.process(name).settings.logFile, 'utf8');
  // What follows the last line feed is still being written.
  return text
    .slice(0, text.lastIndexOf('\n') + 1)
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Line);
}
