import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
});

afterEach(() => world.close());

test('a lease is granted, gets keys, is shown, and deletes them', async () => {
  const granted = await world.run('lease', 'grant', '5m');
  expect(granted).toMatchObject({ exit: 0, err: '' });
  expect(granted.out).toMatch(/^\d+\n$/);
  const id = granted.out.trim();
  expect(await world.run('set', 'a', '1', '--lease', id)).toMatchObject({ exit: 0 });
  expect((await world.run('get', 'a', '-o', 'ndjson')).out).toContain(`"lease":${id}`);
  expect((await world.run('lease', 'list')).out).toBe(`${id}\t300s\n`);
  const shown = await world.run('lease', 'timetolive', id, '--keys');
  expect(shown.out).toBe(`lease ${id}: 300 of 300 s left\na\n`);
  const kept = await world.run('lease', 'keep-alive', id, '--once');
  expect(kept).toMatchObject({ exit: 0, out: `lease ${id} lives for 300 s\n` });
  expect(await world.run('lease', 'revoke', id)).toMatchObject({ exit: 0, out: 'OK rev 3\n' });
  expect(await world.run('get', 'a')).toMatchObject({ exit: 1 });
});

test.each(['9223372036854775807', '-9223372036854775808'])(
  'the id %s keeps all its digits',
  async (id) => {
    expect((await world.run('lease', 'grant', '90', `--id=${id}`)).out).toBe(`${id}\n`);
    expect(await world.run('set', 'a', '1', `--lease=${id}`)).toMatchObject({ exit: 0 });
    for (const line of ['get a', 'ls', 'history a', 'lease list', `lease timetolive ${id}`]) {
      expect((await world.run('-o', 'ndjson', ...line.split(' '))).out).toContain(
        `"lease":"${id}"`,
      );
    }
    expect(await world.run('lease', 'revoke', id)).toMatchObject({ exit: 0 });
    expect(await world.run('get', 'a')).toMatchObject({ exit: 1 });
  },
);

test('an id can be chosen', async () => {
  const granted = await world.run('lease', 'grant', '90', '--id', '7', '-o', 'ndjson');
  expect(JSON.parse(granted.out)).toMatchObject({ lease: 7, ttl: 90 });
});

test.each([
  [['lease', 'keep-alive', '5'], 1, 'no such lease: 5'],
  [['lease', 'timetolive', '5'], 1, 'no such lease: 5'],
  [['lease', 'grant'], 2, 'expected lease grant TIME'],
  [['lease', 'grant', 'soon'], 2, 'such as 30s'],
  [['lease', 'revoke', 'x'], 2, '"x" is not a lease id'],
  [['lease', 'revoke', '9223372036854775808'], 2, 'is not a lease id'],
  [['lease', 'renew', '5'], 2, 'use grant TIME, revoke ID, keep-alive ID, timetolive ID, list'],
  [['incr', 'a', '1.5'], 2, 'is not a whole number'],
  [['lease', 'grant', '10ms'], 2, 'such as 30s'],
  [['set', 'a', '1', '--ttl', '10s', '--lease', '5'], 2, 'cannot be combined with --lease'],
])('%j is answered with what is wrong', async (words, exit, why) => {
  const result = await world.run(...words);
  expect(result.exit).toBe(exit);
  expect(result.err).toContain(why);
});
