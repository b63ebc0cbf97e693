import { hostname } from 'node:os';
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Relevo } from '#library/index.js';
import { withSteppedClock } from '../testing/stepped-clock.js';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;
let other: Relevo;

beforeEach(async () => {
  world = new TestWorld();
  other = await Relevo.over(world.node, ['memory']);
});

afterEach(() => Promise.all([world.close(), other.close(0)]));

const program = (code: string): string[] => ['--', process.execPath, '-e', code];

async function untilHeld(): Promise<void> {
  while ((await other.election('job').leader()) === null) await nextTurn();
}

test('a program runs with the fencing revision, and its exit code is passed on', async () => {
  const code = 'process.exit(40 + Number(process.env.RELEVO_LOCK_REVISION))';
  const { revision } = await other.put('a', '1');
  expect(await world.run('lock', 'job', ...program(code))).toMatchObject({ exit: 41 + revision });
  expect(await other.tryLock('job')).not.toBeNull();
});

const THIS_PROCESS = `"${hostname()} pid ${process.pid}"`;

async function lockLikeEtcd(): Promise<void> {
  await other.lease.grant(600, { lease: 255 });
  await other.put('job/ff', '', { lease: 255 });
}

test.each<[string, () => Promise<unknown>, string]>([
  ['a process', () => other.lock('job'), `${THIS_PROCESS} holds "job"\n`],
  ['a client of etcd', lockLikeEtcd, 'the client with the lease 255 holds "job"\n'],
  ['a leader', () => other.election('job').campaign('ada'), '"ada" holds "job"\n'],
  [
    'behind a longer name',
    () => other.lock('job/7').then(() => other.election('job').campaign('ada')),
    '"ada" holds "job"\n',
  ],
])('--try and a timeout name the holder: %s', async (_, take, holder) => {
  await take();
  const err = expect.stringContaining(holder) as string;
  expect(await world.run('lock', 'job', '--try')).toMatchObject({ exit: 1, out: '', err });
  const waited = await withSteppedClock(() => world.run('lock', 'job', '--timeout', '500ms'));
  expect(waited.exit).toBe(3);
  expect(waited.err).toContain(`"job" was not won within 500 ms: ${holder}`);
});

test.each([
  [[], 'no limit', false],
  [['--timeout', '5s'], 'that limit', true],
])('in a script with the options %j, a lock waits with %s', async (options, _, isLimited) => {
  const timeouts: (number | undefined)[] = [];
  const { connect } = world;
  world.connect = async (...args) => {
    const client = await connect(...args);
    client.tryLock = ((name: string, lockOptions: { timeoutMs?: number }) => {
      timeouts.push(lockOptions.timeoutMs);
      return other.tryLock(name, lockOptions);
    }) as typeof client.tryLock;
    return client;
  };
  await other.lock('job');
  world.input = Buffer.from('lock job --try\n');
  expect((await world.run(...options)).exit).toBe(1);
  expect(timeouts).toEqual([isLimited ? 5_000 : undefined]);
});

test('the program is ended when the lock is lost', async () => {
  const running = world.run('lock', 'job', ...program('setInterval(() => {}, 1000)'));
  await untilHeld();
  await other.delete({ prefix: 'job/' });
  const { exit, err } = await running;
  expect([exit, err]).toEqual([4, expect.stringContaining('its key was deleted')]);
});

test('a program that does not exist leaves the lock free', async () => {
  const { exit, err } = await world.run('lock', 'job', '/no/such/program');
  expect([exit, err]).toEqual([2, expect.stringContaining('did not start')]);
  expect(err.includes('-- cmd /c npm')).toBe(process.platform === 'win32');
  expect(await other.tryLock('job')).not.toBeNull();
});

test('a candidate leads until Ctrl+C', async () => {
  const stop = new AbortController();
  const running = world.runUntil(stop.signal, 'elect', 'job', 'ada');
  await untilHeld();
  expect((await other.election('job').leader())?.text).toBe('ada');
  stop.abort();
  expect((await running).exit).toBe(130);
  expect(await other.election('job').leader()).toBeNull();
});
