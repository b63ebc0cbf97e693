import { jest } from '@jest/globals';
import { formatTimeLeft } from '../output/time-left.js';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
  world.environment = { NO_COLOR: '1' };
  // The node in memory has no wall clock, so its deadlines count from 1970.
  jest.spyOn(Date, 'now').mockReturnValue(0);
});

afterEach(() => {
  jest.restoreAllMocks();
  return world.close();
});

const run = (line: string) => world.run(...line.split(' '));
const getJson = async (): Promise<unknown> => JSON.parse((await run('get a -o ndjson')).out);

test.each([
  ['500ms', '00:00:00.500'],
  ['2.5', '00:00:02.500'],
  ['0.0001s', '00:00:00.001'],
  ['1.5h', '01:30:00.000'],
])('expire with %s keeps the value, and sets the deadline %s', async (time, deadline) => {
  await run('set a 1');
  expect(await run(`expire a ${time}`)).toMatchObject({ exit: 0, out: 'OK rev 3\n' });
  expect(await getJson()).toMatchObject({ value: '1', expiresAt: `1970-01-01T${deadline}Z` });
});

test.each([
  ['expire a 5m', 1, 'no such key: a'],
  ['expire a 0', 2, 'a time above 0'],
  ['expire a soon', 2, 'such as 500ms'],
  ['expire a 9999999999d', 2, 'give at most'],
])('%s exits with %d', async (line, exit, text) => {
  expect(await run(line)).toMatchObject({ exit, err: expect.stringContaining(text) as string });
});

test('cas and incr keep the deadline', async () => {
  for (const line of ['set a 1 --ttl 9s', 'cas a 1 2 --ttl 30s', 'cas a 2 3', 'incr a -5 --ttl 1h'])
    await run(line);
  expect(await getJson()).toMatchObject({ value: '-2', expiresAt: '1970-01-01T00:00:30.000Z' });
});

test('get and ls show the remaining time only at a terminal, and only of the newest version', async () => {
  for (const line of ['set a 1 --ttl 90', 'lease grant 2h --id 7', 'set b 2 --lease 7', 'set c 3'])
    await run(line);
  expect([(await run('get a')).out, (await run('ls a')).out]).toEqual(['1\n', 'a\t1\t2\t1\n']);
  world.isTerminal = true;
  expect((await run('get a')).out).toContain(', expires in 1m 30s)');
  expect((await run('ls')).out).toMatch(/EXPIRES IN\na .* 1m 30s\nb .* (2h 0m|1h 59m)\nc .* -\n/);
  for (const line of ['get c', 'ls c', 'get a --rev 2', 'ls --rev 2'])
    expect((await run(line)).out).not.toMatch(/expires/i);
});

test('the history shows a deadline as a date', async () => {
  await run('set a 1 --ttl 90');
  expect((await run('history a')).out).toContain('1 (until 1970-01-01T00:01:30.000Z)');
});

test('a time has its two largest units', () => {
  expect([59, 60, 3_725, 180_000].map(formatTimeLeft)).toEqual(['59s', '1m 0s', '1h 2m', '2d 2h']);
});
