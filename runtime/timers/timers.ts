/**
 * Keeps long times away from the timers of Node.js.
 *
 * A timer fires at once if its delay is 25 days or more. So each time is either limited where it enters, as are
 * settings and the `timeoutMs` of a call, or awaited in steps. A gRPC deadline that no timer can hold counts as no
 * deadline.
 */

/** The longest delay of a timer, which is almost 25 days. A timer with a longer delay fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Resolves after this time, which may exceed `TIMER_MS_MAX`, or when one of the signals is aborted. */
export function sleepUnlessAborted(ms: number, ...signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout;
    const wake = (): void => {
      clearTimeout(timer);
      for (const signal of signals) signal.removeEventListener('abort', wake);
      resolve();
    };
    const wait = (leftMs: number): void => {
      if (leftMs > TIMER_MS_MAX) timer = setTimeout(wait, TIMER_MS_MAX, leftMs - TIMER_MS_MAX);
      else timer = setTimeout(wake, Math.max(0, leftMs));
    };
    wait(ms);
    for (const signal of signals) signal.addEventListener('abort', wake);
    if (signals.some(({ aborted }) => aborted)) wake();
  });
}
