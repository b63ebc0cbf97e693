/**
 * Polls for a condition of real processes. Tests and tools use it instead of a fixed sleep, which would fail on a slow
 * host.
 */
import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 20;

/** Calls `check` repeatedly, and returns its first result that is not null. Returns null after `timeoutMs`. */
export async function poll<Result>(
  limitMs: number,
  ask: () => Promise<Result | null> | Result | null,
): Promise<Result | null> {
  const end = performance.now() + limitMs;
  for (;;) {
    const result = await ask();
    if (result !== null || performance.now() > end) return result;
    await pause(POLL_MS);
  }
}

/** Resolves when the condition is true. Rejects after `timeoutMs`, with `description` in the message. */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  limitMs = 45_000,
): Promise<void> {
  if ((await poll(limitMs, async () => (await holds()) || null)) === null) {
    throw new Error(`timed out after ${limitMs} ms while waiting until ${what}`);
  }
}
