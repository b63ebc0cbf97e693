import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { jest } from '@jest/globals';
import { SystemdNotifier } from './systemd.js';
import { posixTest } from '#testing/jest/needs.js';

let directory = '';
const path = process.env['PATH'];
const children: ChildProcess[] = [];
const exits: Promise<unknown>[] = [];

function recordChild(message: unknown): void {
  const child = (message as { process: ChildProcess }).process;
  children.push(child);
  exits.push(once(child, 'close'));
}

/** A `systemd-notify` that writes down what it is told. */
beforeEach(() => {
  jest.useFakeTimers();
  children.length = 0;
  subscribe('child_process', recordChild);
  directory = mkdtempSync(join(tmpdir(), 'relevo-notify-'));
  const program = join(directory, 'systemd-notify');
  writeFileSync(program, `#!/bin/sh\necho "$@" >> ${join(directory, 'told')}\n`);
  writeFileSync(join(directory, 'told'), '');
  chmodSync(program, 0o755);
  process.env['PATH'] = `${directory}${delimiter}${path ?? ''}`;
});

afterEach(() => {
  jest.useRealTimers();
  unsubscribe('child_process', recordChild);
  process.env['PATH'] = path;
  rmSync(directory, { recursive: true, force: true });
});

/** Closes the notifier, waits for its processes, and returns all messages. */
async function told(manager: SystemdNotifier): Promise<string[]> {
  manager.close();
  jest.advanceTimersByTime(100);
  await Promise.all(exits.splice(0));
  return readFileSync(join(directory, 'told'), 'utf8').split('\n').slice(0, -1);
}

const PID = `--pid=${process.pid}`;
const WATCHED = { NOTIFY_SOCKET: '/run/x', WATCHDOG_USEC: '40000' };

posixTest(
  'says that it serves, that it lives and that it stops, with one fork at the start',
  async () => {
    const manager = new SystemdNotifier(WATCHED);
    expect(children).toHaveLength(1);
    manager.ready('follower');
    jest.advanceTimersByTime(40);
    manager.stopping();
    expect(await told(manager)).toEqual([
      `${PID} READY=1 STATUS=follower`,
      `${PID} WATCHDOG=1`,
      `${PID} WATCHDOG=1`,
      `${PID} STOPPING=1 STATUS=stopping`,
    ]);
    expect(children).toHaveLength(1);
  },
);

posixTest('a status is only text, for the shell and for systemd', async () => {
  const manager = new SystemdNotifier(WATCHED);
  manager.status('$(id)  * "a"\tb\nWATCHDOG=1');
  expect(await told(manager)).toEqual([`${PID} STATUS=$(id)  * "a" b WATCHDOG=1`]);
});

posixTest('replaces a forwarder that has died', async () => {
  const manager = new SystemdNotifier(WATCHED);
  children[0]?.kill('SIGKILL');
  await exits[0];
  manager.status('healthy');
  expect(await told(manager)).toEqual([`${PID} STATUS=healthy`]);
});

posixTest('the forwarder survives the SIGTERM that stops the unit', async () => {
  appendFileSync(join(directory, 'systemd-notify'), `[ $PPID = ${process.pid} ] || kill $PPID\n`);
  const manager = new SystemdNotifier(WATCHED);
  manager.ready('follower');
  manager.stopping();
  expect(await told(manager)).toHaveLength(2);
});

test.each([[{}], [{ NOTIFY_SOCKET: '', WATCHDOG_USEC: '40000' }]])(
  'says nothing where nobody asked: %j',
  async (environment) => {
    const manager = new SystemdNotifier(environment);
    manager.ready('follower');
    manager.stopping();
    jest.advanceTimersByTime(100);
    expect(await told(manager)).toEqual([]);
  },
);

posixTest.each([
  [{ WATCHDOG_USEC: '0' }],
  [{ WATCHDOG_USEC: 'x' }],
  [{ WATCHDOG_USEC: '40000', WATCHDOG_PID: '1' }],
])('has no watchdog where it is none of its own: %j', async (environment) => {
  const manager = new SystemdNotifier({ NOTIFY_SOCKET: '/run/x', ...environment });
  manager.ready('follower');
  jest.advanceTimersByTime(100);
  expect(await told(manager)).toEqual([`${PID} READY=1 STATUS=follower`]);
});
