/**
 * One timer for the periodic checks of a process. Waking an idle process costs more than such a check does,
 * so all checks run together.
 */

const POLL_MS = 500;

const polls = new Set<() => void>();
let timer: NodeJS.Timeout | undefined;

/**
 * Calls `check` every `intervalMs`. The first call may come up to 500 ms early. Returns a function that stops
 * the calls. The timer does not keep the process alive.
 */
export function startPolling(intervalMs: 500 | 1_000, check: () => void): () => void {
  let elapsedMs = 0;
  const poll = (): void => {
    elapsedMs += POLL_MS;
    if (elapsedMs % intervalMs === 0) check();
  };
  if (polls.size === 0) timer = setInterval(() => polls.forEach((each) => each()), POLL_MS).unref();
  polls.add(poll);
  return () => {
    polls.delete(poll);
    if (polls.size === 0) clearInterval(timer);
  };
}
