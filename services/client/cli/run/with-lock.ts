/** The job of `relevo lock`: a program, and all processes that it starts. None of them may outlive the lock. */
import process from 'node:process';
import type { Ownership } from '#library/index.js';
import type { Version } from '../../run/version.js';
import { UsageError, type ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { FATAL_SIGNALS, SUSPENDING_SIGNALS } from './signals.js';
import { Supervision, withoutSettings } from './supervision.js';

/** How long a job may clean up after its lock is lost. The job of the next holder may already be running. */
const LOST_GRACE_MS = 1_000;

/** Resolves with the program's status when the whole job has ended. A failed start rejects with a UsageError. */
export async function runLocked(
  invocation: Invocation,
  { key, revision, signal: lost }: Ownership,
  words: readonly string[],
): Promise<ExitCode> {
  const note = (text: string): void => invocation.print.note(`relevo: ${text}`);
  const supervision = new Supervision<Version>(invocation);
  const onSignal = (signal: NodeJS.Signals): void => {
    // A suspended process would lose the lock, and its job would later run without it.
    if (signal === 'SIGTSTP') note('a job that holds a lock is not suspended; Ctrl+C ends it');
    if (FATAL_SIGNALS.includes(signal)) supervision.terminateJob(signal);
    else supervision.keepRunning();
  };
  // Ctrl+C arrives as `invocation.signal`, also at the prompt. SIGTERM aborts that too, so our listener must be first.
  const signals = [...FATAL_SIGNALS, ...SUSPENDING_SIGNALS];
  for (const name of signals) process.prependListener(name, onSignal);
  const ended = new AbortController();
  invocation.signal.addEventListener('abort', () => supervision.terminateJob('SIGINT'), ended);
  lost.addEventListener('abort', () => supervision.terminateJob(null), ended);

  const variables = { RELEVO_LOCK_KEY: key, RELEVO_LOCK_REVISION: String(revision) };
  let failure: UsageError | undefined;
  const status = await supervision.run({
    words,
    graceMs: LOST_GRACE_MS,
    machine: withoutSettings({
      mode: 'job',
      graceMs: LOST_GRACE_MS,
      hasCheck: false,
      hasKey: false,
    }),
    environmentOf: () => ({ ...process.env, ...variables }),
    onRestOfJob: (pids) =>
      note(`the lock is held until these processes of the job end: ${pids.join(', ')}`),
    onFailedStart: (text) => (failure = new UsageError(text)),
  });
  ended.abort();
  for (const name of signals) process.off(name, onSignal);
  if (failure !== undefined) throw failure;
  return status;
}
