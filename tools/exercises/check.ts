/** Checks a student's file in a process of its own, so that the result is well-formed however that process ends. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import type { ExerciseName } from '#simulator/exercises/catalogue.js';
import type { Grade } from './grade.js';

const HEAP_MIB_MAX = 256;
const SECONDS_MAX = 60;

export type Judgement = Grade | { readonly error: string };

/** What the student's code prints goes to the standard error of this process. */
export async function checkFile(name: ExerciseName, file: string): Promise<Judgement> {
  const child = fork(new URL('child.js', import.meta.url), [name, file], {
    execArgv: [`--max-old-space-size=${HEAP_MIB_MAX}`],
    stdio: ['ignore', process.stderr, 'pipe', 'ipc'],
    timeout: SECONDS_MAX * 1000,
    killSignal: 'SIGKILL',
  });
  const judgements: Judgement[] = [];
  let stderr = '';
  child.on('message', (message) => judgements.push(message as Judgement));
  child.stderr?.on('data', (chunk) => (stderr = (stderr + String(chunk)).slice(0, 4_000)));
  await once(child, 'close');
  const [judgement] = judgements;
  if (judgement !== undefined && (child.exitCode === 0 || 'error' in judgement)) return judgement;
  if (child.killed)
    return {
      error: `The check did not finish within ${SECONDS_MAX} seconds. Look for a slow or endless loop.`,
    };
  if (/out of memory|invalid size/.test(stderr))
    return {
      error: `Your code used more than ${HEAP_MIB_MAX} MiB of memory. Look for an endless loop that adds to a list.`,
    };
  return { error: `The check ended without a result.\n${stderr}`.trim() };
}
