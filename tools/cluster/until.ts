/**
 * Polls for a condition of real processes. Tests and tools use it instead of a fixed sleep, which would fail on a slow
 * host.
 */
import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 20;

/** Calls `check` repeatedly, and returns its first result that is not null. Returns null after `timeoutMs`. */
export async function poll<Result>(
  timeoutMs: number,
  check: () => Promise<Result | null> | Result | null,
): Promise<Result | null> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const result = await check();
    if (result !== null || performance.now() > deadline) return result;
    await pause(POLL_MS);
  }
}

/** Resolves when the condition is true. Rejects after `timeoutMs`, with `description` in the message. */
export async function until(
  description: string,
  condition: () => Promise<boolean> | boolean,
  timeoutMs = 45_000,
): Promise<void> {
  if ((await poll(timeoutMs, async () => (await condition()) || null)) === null) {
    throw new Error(`timed out after ${timeoutMs} ms while waiting until ${description}`);
  }
}
