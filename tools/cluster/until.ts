/** Waiting for a condition of real processes, without an assumption about how long it takes. */
import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 20;

/** Asks repeatedly, and returns the first result that is not null. Returns null after `limitMs`. */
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

/** Resolves when the condition holds. Rejects after `limitMs`, with `what` in the message. */
export async function until(
  what: string,
  holds: () => Promise<boolean> | boolean,
  limitMs = 45_000,
): Promise<void> {
  if ((await poll(limitMs, async () => (await holds()) || null)) === null) {
    throw new Error(`after ${limitMs} ms it does not hold that ${what}`);
  }
}
