import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

const PROGRAM = 'dist/simulator/cluster/cli/testing/faulty-seeds.js';

/** Sends SIGTERM after each line that matches `signalAfter`. */
async function simulate(args: string, signalAfter?: RegExp) {
  const child = spawn(process.execPath, [PROGRAM, '--workers', '1', ...args.split(' ')], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 100_000,
    killSignal: 'SIGKILL',
  });
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => {
    lines.push(line);
    if (signalAfter?.test(line) === true) child.kill('SIGTERM');
  });
  await once(child, 'close');
  return { status: child.exitCode, lines };
}

test('without --keep-going, a run ends at the first failure, and its last line has the seed', async () => {
  const { status, lines } = await simulate('--seeds 5');
  expect(lines.slice(-2)).toEqual([expect.stringMatching(/^2 seeds,/), 'failed seeds: 2']);
  expect(status).toBe(1);
});

test('a seed fails if its worker throws or exits, and a new worker runs the rest', async () => {
  const { status, lines } = await simulate('--start 3 --seeds 3 --keep-going');
  expect(lines).toContain('seed 3 fails: its worker ended: Error: an injected error');
  expect(lines.slice(-2)).toEqual([expect.stringMatching(/^1 seeds,/), 'failed seeds: 3 4']);
  expect(status).toBe(1);
});

test('a signal names the running and the failed seeds, and a second one ends the run', async () => {
  const { status, lines } = await simulate('--start 4 --keep-going', /hangs|^SIGTERM/);
  expect(lines).toContain('SIGTERM came; waiting for seeds: 6; failed seeds: 4');
  expect(lines.slice(-2)).toEqual(['unfinished seeds: 6', 'failed seeds: 4']);
  expect(status).toBe(1);
});

test('the end of --minutes names a seed that does not end', async () => {
  const { status, lines } = await simulate('--start 6 --minutes 0', /waiting for/);
  expect(lines).toContain('the 0 minutes ended; waiting for seeds: 6');
  expect(lines).toContainEqual(expect.stringContaining('go on with --start 6 --seeds 300'));
  expect(status).toBe(1);
});
