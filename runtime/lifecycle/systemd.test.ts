import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { jest } from '@jest/globals';
import { SystemdNotifier } from './systemd.js';
import { posixTest } from '#testing/jest/needs.js';

let directory = '';
const path = process.env['PATH'];
const exits: Promise<unknown>[] = [];

function recordChild(message: unknown): void {
  exits.push(once((message as { process: ChildProcess }).process, 'close'));
}

/** A `systemd-notify` that writes down what it is told. */
beforeEach(() => {
  jest.useFakeTimers();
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

/** Waits for every `systemd-notify` that was started, and returns the messages since the last call. */
async function told(): Promise<string[]> {
  await Promise.all(exits.splice(0));
  const file = join(directory, 'told');
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  writeFileSync(file, '');
  return lines;
}

const PID = `--pid=${process.pid}`;

posixTest('says that it serves, that it lives and that it stops', async () => {
  const manager = new SystemdNotifier({ NOTIFY_SOCKET: '/run/x', WATCHDOG_USEC: '40000' });
  manager.ready('follower');
  expect(await told()).toEqual([`${PID} READY=1 STATUS=follower`]);
  jest.advanceTimersByTime(40);
  expect(await told()).toEqual([`${PID} WATCHDOG=1`, `${PID} WATCHDOG=1`]);
  manager.stopping();
  manager.close();
  jest.advanceTimersByTime(100);
  expect(await told()).toEqual([`${PID} STOPPING=1 STATUS=stopping`]);
});

test.each([[{}], [{ NOTIFY_SOCKET: '', WATCHDOG_USEC: '40000' }]])(
  'says nothing where nobody asked: %j',
  async (environment) => {
    const manager = new SystemdNotifier(environment);
    manager.ready('follower');
    manager.stopping();
    jest.advanceTimersByTime(100);
    expect(await told()).toEqual([]);
  },
);

posixTest.each([
  [{ WATCHDOG_USEC: '0' }],
  [{ WATCHDOG_USEC: 'x' }],
  [{ WATCHDOG_USEC: '40000', WATCHDOG_PID: '1' }],
])('has no watchdog where it is none of its own: %j', async (environment) => {
  new SystemdNotifier({ NOTIFY_SOCKET: '/run/x', ...environment }).ready('follower');
  jest.advanceTimersByTime(100);
  expect(await told()).toEqual([`${PID} READY=1 STATUS=follower`]);
});
