/** A node's directory explains itself: the commands of its README.txt work as printed. */
import { execSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterNode } from '#tools/cluster/index.js';
import { Connection } from '../../etcd/connection.js';
import { posixTest } from '../../jest/needs.js';
import { afterTest, leaderOf, ownCluster, until } from '../fixture.js';

/** Runs the command that stands before this description in the README, and returns its lines. */
function runPrinted({ dataDirectory: cwd }: ClusterNode, description: string): string[] {
  const readme = readFileSync(join(cwd, 'README.txt'), 'utf8');
  const [, command = 'false'] = new RegExp(`^  (.*\\S)  +${description}`, 'm').exec(readme) ?? [];
  return execSync(command, { cwd, encoding: 'utf8' }).trimEnd().split('\n');
}

describe("a node's README", () => {
  posixTest('its commands print the writes and the leaders, equal on all nodes', async () => {
    const { cluster, connect, endpoint } = await ownCluster({});
    const client = await connect();
    const etcdClient = await Connection.open(endpoint);
    afterTest(() => etcdClient.close());
    const write = async (key: string): Promise<void> => {
      await client.put(`${key}1`, 'Grüße');
      await client.txn({ success: [{ kind: 'put', key: `${key}2`, value: '"leader":' }] });
      await client.delete(`${key}3`);
      await etcdClient.call('Put', { key: Buffer.from(`${key}4`), value: Buffer.of(0, 255) });
      const deletion = { request_delete_range: { key: Buffer.from(`${key}5`) } };
      await etcdClient.call('Txn', { success: [deletion] });
      await etcdClient.call('DeleteRange', { key: Buffer.from(`${key}6`) });
    };
    await write('a');
    const first = await leaderOf(cluster);
    await cluster.kill(first);
    await write('b');
    const second = await leaderOf(cluster);
    await cluster.start(first);

    const outputs = (description: string): string[][] =>
      cluster.nodes.map((node) => runPrinted(node, description));
    await until('all nodes have the last write', () =>
      outputs('the writes').every((lines) => lines.join().includes('"b6"')),
    );
    const [writes = [], ...others] = outputs('the writes');
    expect(others).toEqual([writes, writes]);
    // A retry may be in the log twice.
    const keys = new Set(writes.map((line) => /"key":"(\w+)"/.exec(line)?.[1]));
    expect([...keys].join(' ')).toBe('a1 a2 a3 a4 a5 a6 b1 b2 b3 b4 b5 b6');
    for (const lines of outputs('the leader')) {
      const names = lines.map((line) => /"leader":"(\w+)"/.exec(line)?.[1]);
      expect(names).toEqual(expect.arrayContaining([first, second]));
      expect(names).not.toContain(undefined);
    }
    for (const { dataDirectory } of cluster.nodes) {
      expect(readdirSync(join(dataDirectory, 'snapshots'))).toEqual([]);
      expect(readdirSync(dataDirectory)).not.toContain('quarantine');
    }
  });
});
