/** Runs one health check of a service, for a registration and for `relevo run`. */
import { sleepUnlessAborted } from '#runtime/timers/timers.js';

const CHECK_TIMEOUT_MS = 3_000;

/** Resolves with the reason why the check has failed, or with null. `signal` ends it early. */
export async function runCheck(
  check: ((signal: AbortSignal) => boolean | Promise<boolean>) | undefined,
  signal: AbortSignal,
): Promise<string | null> {
  const ended = new AbortController();
  const problem = await Promise.race([
    // The check begins after the caller has returned.
    Promise.resolve(ended.signal)
      .then(check)
      .then(
        (isHealthy) => (isHealthy ? null : 'it returns false'),
        (error: unknown) => (error instanceof Error ? error.message : String(error)),
      ),
    sleepUnlessAborted(CHECK_TIMEOUT_MS, ended.signal, signal).then(
      () => `it takes more than ${CHECK_TIMEOUT_MS} ms`,
    ),
  ]);
  ended.abort();
  return problem;
}
