/** Lost hosts return after a recovery. The simulator has the other orders (simulator/cluster/cluster-replacement). */
import { execSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { splitWords } from '#services/client/cli/prompt/shell-words.js';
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

test('the doctor names the nodes that a recovery has left out, and commands that add them', async () => {
  const { cluster, connect, relevo, directory } = await ownCluster({});
  await (await connect()).put('a', '1');
  await (await connect('ada')).get('a');
  for (const { name } of cluster.nodes) await cluster.kill(name);
  await outputOf(command(['recover', cluster.node('ada').dataDirectory, '--new-cluster']));
  for (const node of cluster.nodes) {
    if (node.name !== 'ada') rmSync(node.dataDirectory, { recursive: true });
    changeSettings(node, { CLUSTER_STATE: 'existing' });
    await cluster.start(node.name);
    // The empty nodes must find ada at their start. Otherwise they start again later, while the doctor looks at them.
    await untilLive(cluster, node.name);
  }

  const environment = { NODES: cluster.environment.RELEVO_NODES };
  await until('the nodes themselves show the cause', async () => {
    const viaNodes = await command(['doctor', '--as', 'proxy'], { directory, environment });
    return viaNodes.status === 1 && viaNodes.out.match(/is not a member/g)?.length === 2;
  });
  await until('the proxy sees both nodes', async () => {
    const { nonMembers, health } = await cluster.status();
    return health.serves && nonMembers?.split(',').length === 2;
  });
  const { status, out } = await relevo('doctor');
  expect(status).toBe(1);
  expect(out).toMatch(/member promote.*member promote/s);
  for (const [, words = ''] of out.matchAll(/`[^`]* (member (?:add|promote) [^`]*)`/g))
    await outputOf(relevo(...splitWords(words)));
  await until('all vote', async () => (await cluster.status()).health.votersCounted === 3);
  expect((await cluster.status()).nonMembers).toBeUndefined();
});
