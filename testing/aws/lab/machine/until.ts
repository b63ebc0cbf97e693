/** Polls for a condition. */
import { setTimeout as pause } from 'node:timers/promises';

const LOOK_MS = 200;

/** Calls `look` until it returns a value. After `limitMs`, rejects with the last reason that it gave. */
export async function until<T>(
  what: string,
  limitMs: number,
  look: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const found = await look();
    if (found !== undefined) return found;
    if (performance.now() > end) throw new Error(`${what}: not reached within ${limitMs / 1000} s`);
    await pause(LOOK_MS);
  }
}
