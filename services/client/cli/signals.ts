/** Lets a long-running command end early, at an `AbortSignal`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { TIMER_MS_MAX } from '../library/calls.js';

/** Resolves after this time, or when the signal is aborted. */
export function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  const delayMs = Math.min(Math.max(0, ms), TIMER_MS_MAX);
  return sleep(delayMs, undefined, { signal }).catch(() => undefined);
}
