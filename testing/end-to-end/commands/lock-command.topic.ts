/** `relevo lock -- job` with real signals: the next owner never begins while a process of the job runs. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { listProcesses } from '#services/client/cli/lock/process-table.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { needs } from '../../jest/needs.js';
import { sharedCluster, temporaryDirectory, until, type Fixture } from '../fixture.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { RELEVO } from '../command.js';

/** These do not end the command, are second names, or can't be caught. */
const OTHER_SIGNALS =
  /^SIG(HUP|CHLD|CONT|URG|WINCH|PIPE|XFSZ|TSTP|TTIN|TTOU|IOT|POLL|KILL|STOP|SEGV|BUS|FPE|ILL)$/;
const SIGNALS = Object.keys(constants.signals).filter((name) => !OTHER_SIGNALS.test(name));

/** It works until the file `work` is gone, and cleans up slowly. With an argument, it ignores SIGTERM. */
const WORKER = `
trap 'sleep 0.3 && : >cleaned; exit' TERM
[ -z "$1" ] || trap '' TERM
echo $$ >pid; : >work
while [ -e work ]; do sleep 0.1; done`;

const canRun = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;

needs('Linux with the program script', canRun)('a job under relevo lock', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await sharedCluster({ nodes: 1 });
  });

  async function start(job: string, isInTerminal = false) {
    const { cluster, connect } = fixture;
    const cwd = temporaryDirectory();
    writeFileSync(join(cwd, 'worker'), WORKER);
    const lock = ['--endpoints', cluster.endpoints.join(), 'lock', cwd, '--ttl', '10m'];
    const words = [RELEVO, ...lock, '--', 'sh', '-c', job];
    const line = `set -m; ${[process.execPath, ...words].map(shellQuote).join(' ')}; exit $?`;
    const options = {
      cwd,
      env: { PATH: process.env['PATH'], SHELL: '/bin/sh', NODE_COMPILE_CACHE },
      detached: true,
    };
    const child = isInTerminal
      ? spawn('script', ['-qec', line, '/dev/null'], options)
      : spawn(process.execPath, words, options);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data) => (output += String(data)));
    const exit = once(child, 'exit').then(([code]) => code as unknown);
    const client = await connect();
    await until('the worker runs', () => existsSync(join(cwd, 'work')));
    const worker = Number(readFileSync(join(cwd, 'pid'), 'utf8'));
    const runs = (): boolean => listProcesses().some(({ pid }) => pid === worker);
    return {
      child,
      exit,
      runs,
      prints: (text: string) => until(`it prints ${text}`, () => output.includes(text)),
      finish: () => rmSync(join(cwd, 'work')),
      loseLock: () => client.delete({ prefix: cwd }),
      atNextOwner: async () => {
        const next = await client.lock(cwd, { ttl: 600 });
        const seen = { runs: runs(), cleaned: existsSync(join(cwd, 'cleaned')) };
        await next.release();
        return seen;
      },
    };
  }

  const CLEANED = { runs: false, cleaned: true };

  // The jobs run at the same time, because they mostly wait.
  test('cleans up before the lock is free, after each fatal signal', async () => {
    const results = SIGNALS.map(async (signal) => {
      const job = await start('sh worker; true');
      job.child.kill(signal as NodeJS.Signals);
      return { signal, ...(await job.atNextOwner()), exit: await job.exit };
    });
    expect(await Promise.all(results)).toEqual(
      SIGNALS.map((signal) => ({ signal, ...CLEANED, exit: 143 })),
    );
  });

  test('goes on after the end of a terminal to which it does not write', async () => {
    const job = await start('sh worker; true');
    job.child.kill('SIGHUP');
    // The note about the second signal shows that the first one was handled.
    job.child.kill('SIGTSTP');
    await job.prints('is not suspended');
    job.finish();
    expect([await job.atNextOwner(), await job.exit]).toEqual([{ runs: false, cleaned: false }, 0]);
  });

  test.each(['setsid', 'env -i PATH="$PATH"'])(
    'includes a process that it leaves behind with %s',
    async (launcher) => {
      const job = await start(`${launcher} sh worker & while [ ! -e work ]; do sleep 0.1; done`);
      const next = job.atNextOwner();
      await job.prints('the lock is held until');
      job.finish();
      expect([await next, await job.exit]).toEqual([{ runs: false, cleaned: false }, 0]);
    },
  );

  test('is killed if it ignores that the lock is lost', async () => {
    const job = await start('sh worker deaf; true');
    await job.loseLock();
    expect([await job.exit, job.runs()]).toEqual([4, false]);
  });

  test('is killed with the command', async () => {
    const job = await start('sh worker deaf &');
    await job.prints('the lock is held until');
    process.kill(-Number(job.child.pid), 'SIGKILL');
    await until('the worker has ended', () => !job.runs());
    expect(await job.exit).toBeNull();
  });

  test('reads its terminal, goes on after Ctrl+Z, and cleans up after Ctrl+C', async () => {
    const job = await start('sh worker & read word </dev/tty; echo "got $word"; wait', true);
    job.child.stdin.write('\x1a');
    await job.prints('is not suspended');
    job.child.stdin.write('tea\n');
    await job.prints('got tea');
    job.child.stdin.write('\x03');
    expect(await job.atNextOwner()).toEqual(CLEANED);
    expect(await job.exit).not.toBe(0);
  });
});
