/** The exit codes of `relevo`, as a shell sees them, each from a real cause. */
import { followersOf, leaderOf, relevo, sharedCluster, spawnRelevo, until } from '../fixture.js';

/** Nobody listens there: the port is the system's own. */
const NOBODY = '127.0.0.1:1';

describe('exit codes', () => {
  test('0, 1, 2, 3 and 130 reach the shell', async () => {
    const { connect, environment, prefix: key } = await sharedCluster({ nodes: 1 });
    const run = (...words: string[]) => spawnRelevo(words, { environment });
    const client = await connect();
    await client.put(key, 'v');

    expect(await run('get', key)).toEqual({ status: 0, out: 'v\n', err: '' });
    expect(await run('cas', key, 'other', 'w')).toMatchObject({ status: 1, out: '' });
    expect(await run('set', key, 'w', '--timeout', 'soon')).toMatchObject({ status: 2, out: '' });
    const unavailable = await run('--endpoints', NOBODY, '--timeout', '300ms', 'set', key, 'w');
    expect(unavailable).toMatchObject({ status: 3, out: '' });

    const watching = run('watch', key);
    let changes = '';
    watching.child.stdout?.on('data', (data: Buffer) => (changes += data.toString()));
    await until('the watch has seen a change', async () => {
      await client.put(key, 'w');
      return changes !== '';
    });
    watching.child.kill('SIGINT');
    expect(await watching).toMatchObject({ status: 130 });
  });

  test.each([
    ['peerPort', 'a peer port'],
    ['httpPort', 'an HTTP port'],
  ] as const)('2: a client at the %s learns which ports serve it', async (port, kind) => {
    const { cluster } = await sharedCluster({ nodes: 1 });
    for (const command of [['get', 'a'], ['cluster']]) {
      const { status, err } = await relevo([String(cluster.node('ada')[port]), ...command]);
      expect([status, err]).toEqual([2, expect.stringMatching(`${kind}.*2379.*6787`)]);
      expect(err).not.toContain('same command again');
    }
  });

  test('4: the printed command repeats the very write, which happens once', async () => {
    const { cluster, connect, endpoint } = await sharedCluster();
    // Reuse an open session, because no new one can be opened while the followers are frozen.
    const client = await connect();
    const [session = ''] = (await client.put('once', '0')).requestId.split(':');
    const followers = await followersOf(cluster);
    for (const name of followers) cluster.pause(name);

    const words = ['--endpoints', endpoint, '--timeout', '1s', 'set', 'once', 'v'];
    const { status, out, err } = await spawnRelevo(['--request-id', `${session}:2`, ...words]);
    expect({ status, out }).toEqual({ status: 4, out: '' });
    const printed = err.trim().split('\n').at(-1)?.trim().split(' ') ?? [];
    expect(printed).toEqual(['relevo', '--request-id', `${session}:2`, ...words]);

    for (const name of followers) cluster.resume(name);
    await leaderOf(cluster);
    const again = printed.slice(1).map((word) => (word === '1s' ? '15s' : word));
    expect(await relevo(again)).toMatchObject({ status: 0 });
    expect(await relevo(again)).toMatchObject({ status: 0 });
    expect(await client.get('once')).toMatchObject({ text: 'v', version: 2 });
  });
});
