import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import { followersOf, leaderOf, ownCluster, until } from '#testing/end-to-end/fixture.js';
import { withPrompt } from '../testing/typing.js';

test('the prompt takes the words that people try', async () => {
  // A pause of a busy host must not cause an election.
  const { cluster } = await ownCluster({ breakable: true, electionTimeout: '2000-3000ms' });
  await withPrompt(cluster, async (type) => {
    const stopped = (): string[] =>
      [...cluster.nodes, ...cluster.proxies].flatMap(({ name, process }) =>
        process.state === 'stopped' ? name : [],
      );

    mkdirSync(join(cluster.dataDirectory, 'a folder'));
    symlinkSync('loop', join(cluster.dataDirectory, 'a folder/loop'));
    expect(await type('SET a 1')).toContain('OK');
    await until('bob has the key', async () => (await type('cat bob')).includes('a = 1'));
    for (const [line, expected] of [
      ['?', 'isolate leader'],
      ['nodes', 'READS  WRITES'],
      ['inspect bob', 'put a = 1'],
      ['inspect', 'DIRECTORY'],
      ['files node2', 'vote.json'],
      ['cat', 'a = 1'],
      ['cat keys.txt', 'a = 1'],
      ['cat bob/vote.json', '"votedFor"'],
      ['cat Bob log', '"put":{"key":"a"'],
      ['cat bob nothing', 'does not exist'],
      [`cat "${join(cluster.dataDirectory, 'a folder')}"`, 'cannot read'],
      ['cat proxy', 'proxy is not a node'],
      ['logs -n 1000', 'leads in term'],
      ['kill bob zed', 'unknown name "zed"'],
      ['start bob', 'bob is running'],
      ['remove-node all', 'several nodes'],
      ['cut bob', 'both ends'],
      ['get a --via proxy', '1'],
      ['probe kill', 'needs a name'],
      ['probe set a 2', 'can run only'],
    ] as const) {
      const unwrapped = (await type(line)).replaceAll('\n  ', ' ');
      expect([line, unwrapped]).toEqual([line, expect.stringContaining(expected)]);
    }
    await withPrompt(
      cluster,
      async (typeAtClient) => {
        for (const line of ['help', 'help all', 'help kill', 'cat bob', 'read a --via bob'])
          expect(await typeAtClient(line)).toBe(await type(line));
        expect(await typeAtClient('inspect bob')).toContain('put a = 1');
        expect(await typeAtClient('kill bob')).toContain(
          `kill -KILL ${String(cluster.process('bob').pid)}`,
        );
      },
      'client',
    );
    expect(stopped()).toEqual([]);
    expect(await type('kill a-node-with-a-long-name')).toMatch(/^(.{1,79}\n){2}$/);

    const isolated = await leaderOf(cluster);
    await type(`isolate ${isolated}`);
    expect(await type('set a 2')).toContain('OK');
    expect(await type(`get a --via ${isolated} --consistency stale`)).toContain(
      `1 (from ${isolated})`,
    );
    await type('heal');
    await cluster.waitUntilReady();
    expect(await type(`get a --via ${isolated}`)).toContain(`2 (from ${isolated})`);

    expect(await type('kill -9 the master')).toContain('elected');
    expect(await type('inspect leader')).toMatch(/put a = 2\n +\(/);
    await type('kill proxy');
    await type('kill all');
    expect(await type('get a')).toContain('try: start proxy');
    expect(stopped()).toEqual(['ada', 'bob', 'cy', 'proxy']);
    expect(await type('get a --via bob')).toContain('bob is stopped; try: start bob');
    expect((await type('start all')).match(/is back/g)).toHaveLength(4);
    expect(await type('freeze followers')).toContain('no majority');
    expect((await type('resume')).match(/is back/g)).toHaveLength(2);
    const [follower = ''] = await followersOf(cluster);
    await type(`isolate ${follower}`);
    const restarted = await type(`restart ${follower}`);
    expect(restarted).toMatch(/ stopped.* is back/s);
    expect(restarted).toContain(`the links of ${follower} are restored`);
    expect(await type('read a')).toMatch(/^2 \(from (leader |follower )?(ada|bob|cy)\)$/m);

    await type('auth enable a-long-secret');
    expect(await type('heal')).toMatch(/^relevo: .*--user/s);
    expect(await type('heal --user root:a-long-secret')).toContain('restored');
    expect(await type('kill leader')).toMatch(/elected\s+\d+/);
    const [killed = ''] = stopped();
    expect(await type(`remove-node ${killed} --user root:a-long-secret`)).toContain('is removed');
  });
});

test('a command names the cut that prevents a majority, and its advice works', async () => {
  const { cluster } = await ownCluster({ breakable: true, electionTimeout: '2000-3000ms' });
  await withPrompt(cluster, async (type) => {
    const unwrapped = async (line: string) => (await type(line)).replaceAll('\n  ', ' ');
    const leader = await leaderOf(cluster);
    const [first = '', second = ''] = (await followersOf(cluster)).toSorted();
    await type(`isolate ${first}`);
    await type(`pause ${first}`);
    expect(await unwrapped('resume')).toMatch(/reaches no majority: .* is cut; to continue: heal/);
    await type('heal');
    await cluster.waitUntilReady();

    // The dashboard cuts a link in this way, and the prompt has no note of it.
    const observer = new NodeObserver(cluster.node(first).address, null);
    const value = { to: cluster.node(second).id, cut: true };
    await observer.inflict({ $case: 'cutLink', value }).finally(() => observer.close());
    expect(await unwrapped(`kill ${leader}`)).toContain(
      `the link between ${first} and ${second} is cut; to continue: heal`,
    );
    await type('heal');
    expect(await type('set a 1')).toContain('OK');
  });
});
