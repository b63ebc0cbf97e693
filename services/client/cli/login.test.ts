/** `--user NAME`. The end-to-end tests of users have the list of permissions, for both back ends. */
import { TestWorld } from './testing/test-world.js';

let world: TestWorld;
let logins: unknown[];

beforeEach(() => {
  world = new TestWorld();
  world.input = Buffer.from('set a 1\nset b 2\n');
  logins = [];
  const { connect } = world;
  world.connect = (endpoints, { user, ...options }) => {
    logins.push(user);
    return connect(endpoints, options);
  };
});
afterEach(() => world.close());

describe.each([
  ['one command', ['set', 'a', '1']],
  ['several lines', []],
])('with %s', (_, words) => {
  test.each([
    ['maria', 'typed:1'],
    ['maria:given', 'given'],
  ])('--user %s logs in once, with the password %s', async (user, password) => {
    let questions = 0;
    world.askSecret = () => Promise.resolve(`typed:${++questions}`);
    expect((await world.run('--user', user, ...words)).exit).toBe(0);
    expect(logins).toEqual([{ name: 'maria', password }]);
  });

  test('Ctrl+C at the question sends nothing', async () => {
    world.askSecret = () => Promise.resolve(null);
    expect(await world.run('--user', 'maria', ...words)).toMatchObject({ exit: 130, err: '' });
    expect(logins).toEqual([]);
  });
});

test('without a terminal, the error says how to give the password', async () => {
  const { exit, err } = await world.run('--user', 'maria', 'ls');
  expect([exit, err]).toEqual([2, expect.stringContaining('set RELEVO_USER=NAME:PASSWORD')]);
});

test('without a login, the library and the command each name their own way to log in', async () => {
  const client = await world.connect(['memory'], {});
  await client.auth.addUser('root', null);
  await client.auth.enable();
  await expect(client.get('a')).rejects.toMatchObject({
    advice: 'connect with the option `user`.',
  });
  expect((await world.run('get', 'a')).err).toContain(
    '; add --user NAME to the command, or set RELEVO_USER',
  );
});
