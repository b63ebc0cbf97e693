import type { NodeState } from '#core/envelope/frames.js';
import { nodeState } from '#services/proxy/testing/bench.js';
import { TestWorld } from '../testing/test-world.js';

const world = new TestWorld();

afterAll(() => world.close());

test('root is not added if it could never log in', async () => {
  const { exit, err } = await world.run('user', 'add', 'root');
  expect(exit).toBe(2);
  expect(err).toContain('user add root PASSWORD');
  expect((await world.run('user', 'list')).out).not.toContain('root');

  expect(await world.run('user', 'add', 'app')).toMatchObject({ exit: 0 });
});

test.each<[string, Partial<NodeState>, boolean, RegExp]>([
  ['has the change', { authEnabled: true }, true, /^$/],
  ['is healthy, and a member of etcd', { authEnabled: undefined }, true, /^$/],
  ['is down', { authEnabled: undefined }, false, /^warning: n2 does not have this change.*\n$/],
  ['is behind', { authEnabled: false }, true, /^warning: n2 does not have this change.*\n$/],
])('what auth enable says about a member that %s', async (_, state, connected, warning) => {
  const own = new TestWorld();
  const member = (id: number, changes: Partial<NodeState>) => {
    const reported = nodeState(id, { leader: 1, ...changes });
    return { state: reported, connected: true, address: 'a:1', silentMs: 0, reads: 0, writes: 0 };
  };
  const nodes = [member(1, { authEnabled: true }), { ...member(2, state), connected }];
  own.cluster = { clusterId: 'c', servedBy: 'proxy', queued: 0, nodes };
  const admin = await own.connect(['127.0.0.1:2379'], {});
  await admin.auth.addUser('root', null);
  const { exit, err } = await own.run('auth', 'enable');
  await own.close();
  expect(exit).toBe(0);
  expect(err).toMatch(warning);
});

describe('user set', () => {
  const run = (line: string) => world.run(...line.split(' '));
  const rightsOf = async (name: string): Promise<string[]> =>
    (await run('role list')).out
      .split('\n')
      .filter((line) => line.startsWith(name))
      .map((line) => line.replaceAll(/\s+/g, ' '));

  test('gives exactly the named rights, and a second run changes nothing', async () => {
    const { auth } = await world.connect(['127.0.0.1:2379'], {});
    await run('user set shop --read old/ --read-write base/ --read lock');
    await auth.permit('shop', 'read', { key: 'x', end: 'z' });
    await auth.permit('shop', 'write', { all: true });
    const line = 'user set shop --read base/ --read lock --write lock --read-write rate/';
    expect(await run(line)).toMatchObject({ exit: 0 });
    expect(await rightsOf('shop')).toEqual([
      'shop read prefix base/',
      'shop read-write lock',
      'shop read-write prefix rate/',
    ]);
    const before = await auth.status();
    expect(before.users).toContainEqual(expect.objectContaining({ name: 'shop', roles: ['shop'] }));
    expect(await run(line)).toMatchObject({ exit: 0 });
    expect(await auth.status()).toEqual(before);
  });

  test.each([
    ['user set own', 'give all rights'],
    ['user set own --read ', 'empty'],
    ['user set own secret --read b/', 'without a password'],
    ['user set own:secret --read b/', 'not a colon'],
    ['user set shared --read b/', 'other users have the role'],
    ['user set root --read b/', 'root has all rights'],
    ['user add other --read b/', 'only user set'],
  ])('"%s" changes nothing', async (line, problem) => {
    for (const each of ['user set own --read a/', 'role add shared', 'user grant own shared'])
      await run(each);
    const { auth } = await world.connect(['127.0.0.1:2379'], {});
    const before = await auth.status();
    expect((await run(line)).err).toContain(problem);
    expect(await auth.status()).toEqual(before);
  });
});
