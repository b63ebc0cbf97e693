/** The services in five terminals of one machine, with no setting that names a node. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chooseNodePorts } from '../../../tools/cluster/ports.js';
import { runRelevo, startService, writeDotEnv, type Running } from '../service.js';
import { portsOfCluster, until } from '../temporary.js';

let folder = '';
const running: Running[] = [];

// The ports differ from the defaults, because `npm start` may be running.
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'relevo by hand '));
  const [proxy, ...nodes] = await chooseNodePorts(4, portsOfCluster());
  writeDotEnv(folder, {
    NODES: nodes.map(({ port }, at) => `${6787 + at}=127.0.0.1:${port}`).join(),
    PROXY_PORT: String(proxy?.port),
    PROXY_HTTP_PORT: String(proxy?.httpPort),
    ELECTION_TIMEOUT: '2000-3000ms',
    // A new node then mostly reaches the others before it hears their leader, and its first campaign is refused.
    HEARTBEAT: '300ms',
  });
});

afterEach(async () => {
  await Promise.all(running.splice(0).map((service) => service.stop()));
  rmSync(folder, { recursive: true });
});

/** Resolves when the service has printed `awaited`. */
async function start(program: 'leader' | 'follower' | 'proxy', awaited = '"listening"') {
  const service = startService(program, folder, null);
  running.push(service);
  await until(`${program} prints ${awaited}`, () => service.output().includes(awaited));
  return { ...service, name: /"node":"([^"]+)"/.exec(service.output())?.[1] };
}

const relevo = async (...words: string[]): Promise<string> =>
  (await runRelevo(words, folder).answered).out;

test('R2 R3 follower, follower, leader, proxy, client: the leader leads, and each comes back with its data', async () => {
  const [bob, cy] = [await start('follower'), await start('follower')];
  await until('a follower is elected', () =>
    (bob.output() + cy.output()).includes('"role":"leader"'),
  );
  const ada = await start('leader', '"role":"leader"');
  await start('proxy');
  expect([ada.name, bob.name, cy.name]).toEqual(['ada', 'bob', 'cy']);
  await relevo('set', 'greeting', 'hello');
  expect(await relevo('leader')).toMatch(/^ada\b/);

  for (const node of [cy, bob, ada]) {
    const identity = (): string =>
      readFileSync(join(folder, 'data', node.name ?? '', 'identity.json'), 'utf8');
    const before = identity();
    expect(await node.stop()).toBe(0);
    const again = await (node === ada ? start('leader', 'transfer ada') : start('follower'));
    expect([again.name, identity()]).toEqual([node.name, before]);
    expect(await relevo('get', 'greeting')).toBe('hello\n');
  }
});

test('after all nodes were stopped, the one that is started as leader leads again', async () => {
  for (let round = 1; round <= 2; round++) {
    const followers = [await start('follower'), await start('follower')];
    await until('a follower is elected', () =>
      followers.some(({ output }) => output().includes('"role":"leader"')),
    );
    const ada = await start('leader', '"role":"leader"');
    expect(ada.output()).not.toContain('rejoins as follower');
    for (const node of [ada, ...followers]) await node.stop();
  }
});

test('nodes that start at the same moment become different nodes, and one more is refused', async () => {
  const nodes = await Promise.all([start('follower'), start('follower'), start('follower')]);
  expect(nodes.map(({ name }) => name).sort()).toEqual(['ada', 'bob', 'cy']);
  const fourth = await start('leader', 'running already: ada, bob, cy');
  expect(fourth.output()).not.toContain('DATA_DIR');
});
