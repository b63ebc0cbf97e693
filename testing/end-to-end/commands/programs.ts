/** Starts `relevo run` and `relevo register` for a test, with a program that reports what happens to it. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { SpawnOptions } from '../command.js';
import { afterTest, spawnRelevo, until, type Fixture } from '../fixture.js';

/** It prints its variable V and each signal. It fails if V is `bad`, and ends with 7 soon after a signal to stop. */
const REPORTER = `
if (process.env.V === 'bad') process.exit(3);
for (const name of ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGINT', 'SIGTERM'])
  process.on(name, () => {
    console.log(name);
    if (/INT|TERM/.test(name) && process.env.V !== 'stubborn') setTimeout(process.exit, 500, 7);
  });
setInterval(() => {}, 1000);
console.log('started ' + process.env.V);
`;

export function writeReporter({ directory }: Fixture): string[] {
  writeFileSync(join(directory, 'reporter.cjs'), REPORTER);
  return [process.execPath, 'reporter.cjs'];
}

export function startCommand(
  place: SpawnOptions,
  words: readonly string[],
  options?: SpawnOptions,
) {
  const ended = spawnRelevo(words, { ...place, ...options });
  const seen = { out: '', err: '' };
  ended.child.stdout?.on('data', (data: Buffer) => (seen.out += data.toString()));
  ended.child.stderr?.on('data', (data: Buffer) => (seen.err += data.toString()));
  afterTest(() => ended.child.kill('SIGKILL'));
  return {
    ended,
    seen,
    prints: (text: string) =>
      until(`the command prints ${text}`, () => (seen.out + seen.err).includes(text)),
    stop: (signal: NodeJS.Signals = 'SIGTERM') => {
      ended.child.kill(signal);
      return ended;
    },
  };
}

/** The pids of all descendants, also of zombies. It needs Linux. */
export function descendantsOf(pid: number | undefined): number[] {
  const file = `/proc/${pid}/task/${pid}/children`;
  const children = existsSync(file) ? (readFileSync(file, 'utf8').match(/\d+/g) ?? []) : [];
  return children.map(Number).flatMap((child) => [child, ...descendantsOf(child)]);
}
