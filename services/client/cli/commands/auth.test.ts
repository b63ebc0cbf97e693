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
