import { leaderOf, until, withCluster } from '../../../testing/end-to-end/temporary.js';
import { withPrompt } from '../testing/typing.js';

test('the prompt takes the words that people try', async () => {
  await withCluster({ breakable: true }, ({ cluster }) =>
    withPrompt(cluster, async (type) => {
      const stopped = (): string[] =>
        [...cluster.nodes, ...cluster.proxies].flatMap(({ name, process }) =>
          process.state === 'stopped' ? name : [],
        );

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
        ['cat proxy', 'proxy is not a node'],
        ['logs -n 1000', 'leads in term'],
        ['kill bob zed', 'unknown name "zed"'],
        ['start bob', 'bob is running'],
        ['remove-node all', 'several nodes'],
        ['cut bob', 'both ends'],
        ['probe set a 2', 'can run only'],
      ] as const) {
        expect([line, await type(line)]).toEqual([line, expect.stringContaining(expected)]);
      }
      expect(stopped()).toEqual([]);

      const isolated = await leaderOf(cluster);
      await type(`isolate ${isolated}`);
      expect(await type('set a 2')).toContain('OK');
      expect(await type(`get a --via ${isolated} --consistency stale`)).toMatch(/^1$/m);
      await type('heal');
      await cluster.waitUntilReady();
      expect(await type(`get a --via ${isolated}`)).toMatch(/^2$/m);

      expect(await type('kill -9 the master')).toContain('elected');
      await type('kill proxy');
      expect(await type('get a')).toContain('try: start proxy');
      await type('kill all');
      expect(stopped()).toEqual(['ada', 'bob', 'cy', 'proxy']);
      expect((await type('start all')).match(/is back/g)).toHaveLength(4);
      expect(await type('freeze followers')).toContain('no majority');
      expect((await type('resume')).match(/is back/g)).toHaveLength(2);
      expect(await type('restart bob')).toMatch(/bob stopped.*bob is back/s);
      expect(await type('read a')).toMatch(/^2$/m);
    }),
  );
}, 120_000);
