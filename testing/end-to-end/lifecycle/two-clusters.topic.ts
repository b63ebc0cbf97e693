/** Lost hosts return after a recovery. The simulator has the other orders (simulator/cluster/cluster-replacement). */
import { execSync } from 'node:child_process';
import { outputOf, ownCluster, relevo as command, until, untilLive } from '../fixture.js';
import { changeSettings, logOf } from '../processes.js';

test('no restart undoes a recovery, and the commands say how to end the old cluster', async () => {
  const { cluster, connect, relevo, endpoint, directory } = await ownCluster({});
  const [ada, proxy] = [cluster.node('ada'), { process: cluster.process('proxy'), httpPort: 0 }];
  const asRoot = (...words: string[]) => relevo(...words, '--user', 'root:secret');
  await outputOf(relevo('set', 'before', '1'));
  await outputOf(relevo('auth', 'enable', 'secret'));
  // A linearizable read at ada shows that it has the users.
  await (await connect('ada', { user: { name: 'root', password: 'secret' } })).get('before');
  for (const { name } of cluster.nodes) await cluster.kill(name);
  await outputOf(command(['recover', ada.dataDirectory, '--new-cluster']));
  changeSettings(ada, { CLUSTER_STATE: 'existing' });
  await cluster.start('ada');
  await until('the recovered node serves', async () => {
    return (await asRoot('set', 'after', '2')).status === 0;
  });

  for (const name of ['bob', 'cy']) await cluster.start(name);
  const oldCluster = /cluster \S+ \(bob, cy\): 1 keys, last write 2\S+Z, has a leader/;
  const newCluster = /cluster \S+ \(ada\): 2 keys, last write 2\S+Z, has a leader/;
  await until('the old cluster leads', async () => oldCluster.test((await relevo('cluster')).err));
  expect(await relevo('cluster')).toMatchObject({ status: 1 });
  expect(await outputOf(asRoot('get', 'after'))).toContain('2');

  await cluster.kill('proxy');
  await cluster.start('proxy');
  await untilLive(cluster, 'proxy');
  const bothNamed = /\(ada\) and \S+ \(bob, cy\), and the proxy serves none of them;/;
  await until('the proxy logs both', () => bothNamed.test(logOf(proxy)));
  const refused = await asRoot('get', 'before');
  expect([refused.status, refused.err]).toEqual([3, expect.stringMatching(bothNamed)]);
  const overHttp = await fetch(`http://${endpoint}/v3/kv/range`, {
    method: 'POST',
    headers: { connection: 'close' },
    body: JSON.stringify({ key: btoa('before') }),
  });
  expect([overHttp.status, await overHttp.text()]).toEqual([503, expect.stringMatching(bothNamed)]);

  const environment = { NODES: cluster.environment.RELEVO_NODES };
  const viaProxy = await relevo('doctor');
  const viaNodes = await command(['doctor', '--as', 'proxy'], { directory, environment });
  for (const { status, out } of [viaProxy, viaNodes]) {
    expect(status).not.toBe(0);
    for (const line of [oldCluster, newCluster]) expect(out).toMatch(line);
    expect(out).not.toMatch(/repair|wipe/);
  }

  for (const [, line = ''] of viaProxy.out.matchAll(/stop (?:bob|cy): .* run: (.*)/g))
    execSync(line);
  await until('the proxy serves', async () => (await asRoot('get', 'after')).status === 0);
  expect(await relevo('cluster')).toMatchObject({ status: 0, err: '' });
});
