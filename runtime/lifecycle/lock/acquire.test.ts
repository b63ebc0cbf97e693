import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { DirectoryLost, type DirectoryLock, type LockTimes } from './directory-lock.js';
import { isOnLocalDisk } from './liveness.js';
import { DirectoryHeld, lockDirectory, type LockOptions } from './acquire.js';
import { IS_POSIX, posixTest } from '#testing/jest/needs.js';

/** As in production, but quicker. */
const TIMES: LockTimes = {
  renewEveryMs: 100,
  claimMs: 400,
  staleAfterMs: 500,
  takeoverWaitMs: 500,
};
/** For a holder that is never taken over. Its claim outlasts a slow disk or a busy host. */
const LONG_CLAIM: LockTimes = { ...TIMES, claimMs: 120_000 };
/** Renews nothing by itself: what a process does that is paused. */
const PAUSED: LockTimes = { ...TIMES, renewEveryMs: 1_000_000 };

let directory = '';
let lost: DirectoryLost[] = [];
let waits: string[] = [];

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'relevo-lock-'));
  lost = [];
  waits = [];
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const lock = (options: Partial<LockOptions> = {}, at = directory): Promise<DirectoryLock> =>
  lockDirectory(at, {
    onLost: (error) => lost.push(error),
    onWait: (message) => waits.push(message),
    times: LONG_CLAIM,
    ...options,
  });

const DRIVER = new URL('../../../dist/runtime/lifecycle/index.js', import.meta.url).href;

/** Another process takes the directory, and is killed. */
async function leaveBehind(options: LockOptions = {}): Promise<void> {
  const script = `
    const { lockDirectory } = await import(${JSON.stringify(DRIVER)});
    await lockDirectory(${JSON.stringify(directory)}, ${JSON.stringify(options)});
    process.stdout.write('has it');
    setInterval(() => undefined, 1_000);`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  child.kill('SIGKILL');
  await once(child, 'exit');
}

async function timed<Result>(work: Promise<Result>): Promise<[result: Result, ms: number]> {
  const began = performance.now();
  return [await work, performance.now() - began];
}

test('a second process on the directory fails at once, and the error names the first one', async () => {
  const first = await lock();

  await expect(lock()).rejects.toBeInstanceOf(DirectoryHeld);
  await expect(lock()).rejects.toThrow(`${directory} is in use by process ${process.pid} on `);
  expect(waits).toEqual([]);
  await first.release();
});

test('any process can take a released directory, and only lock.json stays', async () => {
  const first = await lock();
  expect(await readdir(directory)).toHaveLength(IS_POSIX ? 2 : 1);
  await first.release();
  expect(await readdir(directory)).toEqual(['lock.json']);

  const next = await lock({ kernel: 'another' });

  expect(next.isValid()).toBe(true);
  expect(waits).toEqual([]);
  await next.release();
  expect(await readdir(directory)).toEqual(['lock.json']);
});

test('a release frees the directory even if the disk fails, so that the same process can start again', async () => {
  const first = await lock({ times: LONG_CLAIM });
  const handle = await open(path.join(directory, 'lock.json'));
  const write = jest.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'write');
  await handle.close();
  write.mockRejectedValue(new Error('input/output error'));
  await first.release().finally(() => write.mockRestore());

  const next = await lock();

  expect(next.isValid()).toBe(true);
  await next.release();
});

test('the directory of a killed process is taken at once', async () => {
  await leaveBehind();

  const next = await lock();

  expect(waits).toEqual([]);
  await next.release();
  expect(await readdir(directory)).toEqual(['lock.json']);
});

test.each([
  ['the boot id is hidden', null, null],
  ['the host was started again', 'before', 'after'],
])('on a local disk it is also taken at once if %s', async (_, before, after) => {
  await leaveBehind({ kernel: before, isLocal: true });

  const next = await lock({ kernel: after, isLocal: true });

  expect(waits).toEqual([]);
  await next.release();
});

test('without a boot id, a paused holder on a local disk keeps the directory', async () => {
  const paused = await lock({ kernel: null, isLocal: true, times: PAUSED });

  await expect(lock({ kernel: null, isLocal: true })).rejects.toBeInstanceOf(DirectoryHeld);
  await paused.release();
});

test('a host that exports its disk waits for a holder that used the disk through the network', async () => {
  await leaveBehind({ kernel: 'of the client', isLocal: false });

  const next = await lock({ isLocal: true });

  expect(waits).toHaveLength(1);
  await next.release();
});

test('only known file systems count as local', async () => {
  expect(await isOnLocalDisk('/proc')).toBe(false);
  expect(await isOnLocalDisk('/dev/shm')).toBe(process.platform === 'linux');
});

test.each(['a new directory', 'the directory of a killed process'])(
  'if several processes take %s at the same time, one gets it',
  async (which) => {
    if (which !== 'a new directory') await leaveBehind();

    // A slow winner must not count as dead.
    const times = { ...LONG_CLAIM, staleAfterMs: 60_000 };
    const outcomes = await Promise.allSettled(Array.from({ length: 8 }, () => lock({ times })));

    const won = outcomes.filter((outcome) => outcome.status === 'fulfilled');
    expect(won).toHaveLength(1);
    for (const { value } of won) {
      expect(value.isValid()).toBe(true);
      await value.release();
    }
  },
);

test('the lock also works for a path that is too long for a socket, and for another path to the same directory', async () => {
  const long = path.join(directory, 'd'.repeat(60), 'e'.repeat(60));
  await mkdir(long, { recursive: true });
  const first = await lock({}, long);

  await expect(lock({}, `${long}/../${'e'.repeat(60)}`)).rejects.toThrow('is in use');
  await first.release();
});

test('on macOS, a long path below the working directory shows at once whether its holder lives', async () => {
  const clone = path.join(directory, 'OneDrive'.repeat(14));
  const data = path.join(clone, 'data', 'ada');
  await mkdir(data, { recursive: true });
  const script = `
    const { lockDirectory } = await import(${JSON.stringify(DRIVER)});
    if (process.platform === 'linux') Object.defineProperty(process, 'platform', { value: 'darwin' });
    const options = { kernel: 'laptop', onWait: () => console.log('waits') };
    console.log(await lockDirectory(${JSON.stringify(data)}, options).then(() => 'has it', ({ name }) => name));
    process.stdin.resume();`;
  const start = async () => {
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], { cwd: clone });
    const answer = String(await once(child.stdout, 'data')).trim();
    const kill = async () => {
      child.kill('SIGKILL');
      await once(child, 'exit');
    };
    return { answer, kill };
  };

  const first = await start();
  const second = await start();
  await Promise.all([first.kill(), second.kill()]);
  const third = await start();
  await third.kill();

  expect([first.answer, second.answer, third.answer]).toEqual([
    'has it',
    'DirectoryHeld',
    'has it',
  ]);
});

test('on another host, a holder counts as alive while it renews its record', async () => {
  const first = await lock();

  const times = { ...TIMES, staleAfterMs: 20_000 };
  await expect(lock({ kernel: 'another', isLocal: false, times })).rejects.toThrow(
    `in use by process ${process.pid}`,
  );

  expect(waits).toHaveLength(1);
  expect(first.isValid()).toBe(true);
  await first.release();
});

test('the directory of a dead host is taken after a wait, and fencePreviousOwner is called before', async () => {
  await leaveBehind();
  const given: string[] = [];

  const [next, ms] = await timed(
    lock({
      kernel: 'another',
      isLocal: false,
      fencePreviousOwner: (at) => {
        given.push(at);
        return Promise.resolve();
      },
    }),
  );

  expect(ms).toBeGreaterThanOrEqual(TIMES.staleAfterMs + TIMES.takeoverWaitMs);
  expect(given).toEqual([directory]);
  expect(waits[0]).toMatch(/may still run.*after 1 s$/);
  await next.release();
});

posixTest(
  'a paused holder must check its lock again, and notices that it lost the directory',
  async () => {
    const paused = await lock({ times: PAUSED });
    const next = await lock({ kernel: 'another' });

    expect(paused.isValid()).toBe(false);
    await expect(paused.waitUntilValid()).rejects.toBeInstanceOf(DirectoryLost);

    expect(lost.map(({ message }) => message)).toEqual([
      expect.stringContaining(`process ${process.pid} on `),
    ]);
    expect(next.isValid()).toBe(true);
    await paused.release();
    await expect(lock()).rejects.toBeInstanceOf(DirectoryHeld);
    await next.release();
  },
);

test('a paused holder continues if no other process has taken the directory', async () => {
  const paused = await lock({ times: PAUSED });
  // A timer may fire a little early.
  await pause(TIMES.claimMs + 5);
  expect(paused.isValid()).toBe(false);

  await paused.waitUntilValid();

  expect(paused.isValid()).toBe(true);
  await paused.release();
});

posixTest(
  'if lock.json was removed, the directory is taken only after its holder must have noticed',
  async () => {
    await writeFile(path.join(directory, 'identity.json'), '');
    const first = await lock({ times: TIMES });
    await rm(path.join(directory, 'lock.json'));

    const next = await lock();

    expect(first.isValid()).toBe(false);
    expect(lost[0]?.message).toContain('lock.json was removed');
    await next.release();
    await first.release();
  },
);

posixTest(
  'if an editor replaces lock.json by a copy, the holder goes on with that file',
  async () => {
    const held = await lock({ times: PAUSED });
    const file = path.join(directory, 'lock.json');
    await writeFile(`${file}.new`, `${await readFile(file, 'utf8')}a remark\n`);
    await rename(`${file}.new`, file);

    await held.renew();
    await held.release();

    expect(await readFile(file, 'utf8')).toContain('"released"');
  },
);
