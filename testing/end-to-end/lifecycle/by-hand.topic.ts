/** The services in five terminals of one machine, with no setting that names a node. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderWithDotEnv } from '../by-hand.js';
import { afterTest, outputOf, relevo, until } from '../fixture.js';
import { startService } from '../service.js';

let folder = '';

/** Resolves when the service has printed `awaited`. */
async function start(program: 'leader' | 'follower' | 'proxy', awaited = '"listening"') {
  const service = startService(program, folder, null);
  afterTest(service.kill);
  await until(`${program} prints ${awaited}`, () => service.output().includes(awaited)).catch(
    (error: unknown) => {
      throw new Error(`${String(error)}. It printed:\n${service.output()}`, { cause: error });
    },
  );
  return { ...service, name: /"node":"([^"]+)"/.exec(service.output())?.[1] };
}

const run = (...words: string[]): Promise<string> => outputOf(relevo(words, { directory: folder }));

/** Followers with data elect one of them before the leader starts. Empty ones wait for it. */
async function startLeaderLast(awaited: string) {
  const [bob, cy] = [await start('follower'), await start('follower')];
  await until(`a follower prints ${awaited}`, () => (bob.output() + cy.output()).includes(awaited));
  return { ada: await start('leader', '"role":"leader"'), bob, cy };
}

describe('services that are started by hand', () => {
  beforeEach(async () => {
    ({ folder } = await folderWithDotEnv(3, {
      ELECTION_TIMEOUT: '1000-1500ms',
      // A new node then mostly reaches the others before it hears their leader, and its first campaign is refused.
      HEARTBEAT: '300ms',
    }));
  });

  test('R2 R3 follower, follower, leader, proxy, client: the leader leads, and each comes back with its data', async () => {
    const { ada, bob, cy } = await startLeaderLast('has no data, and waits for');
    await start('proxy');
    expect([ada.name, bob.name, cy.name]).toEqual(['ada', 'bob', 'cy']);
    await run('set', 'greeting', 'hello');
    expect(await run('leader')).toMatch(/^ada\b/);

    const running = [bob];
    for (const node of [cy, ada]) {
      const identity = (): string =>
        readFileSync(join(folder, 'data', node.name ?? '', 'identity.json'), 'utf8');
      const before = identity();
      expect(await node.stop()).toBe(0);
      const again = await (node === ada ? start('leader', 'transfer ada') : start('follower'));
      expect([again.name, identity()]).toEqual([node.name, before]);
      expect(await run('get', 'greeting')).toBe('hello\n');
      running.push(again);
    }

    // After all nodes were stopped, the one that is started as leader leads again.
    for (const node of running.reverse()) await node.stop();
    expect((await startLeaderLast('"role":"leader"')).ada.output()).not.toContain(
      'rejoins as follower',
    );
  });

  test('nodes that start at the same moment become different nodes, and one more is refused', async () => {
    const nodes = await Promise.all([start('follower'), start('follower'), start('follower')]);
    expect(nodes.map(({ name }) => name).sort()).toEqual(['ada', 'bob', 'cy']);
    const fourth = await start('leader', 'running already: ada, bob, cy');
    expect(fourth.output()).not.toContain('DATA_DIR');
  });
});
