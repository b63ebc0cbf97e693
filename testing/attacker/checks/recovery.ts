/** The promise that all is normal 10 s after a flood (docs/decisions.md#admission). */
import { setTimeout as pause } from 'node:timers/promises';
import { Violation, violationOf } from './violation.js';

const RECOVERY_MS = 10_000;
/** A new connection and a few calls take far less time than this, also on a busy host. */
const PROMPT_MS = 3_000;
const RETRY_MS = 250;

/**
 * Call it when the flood has ended. It repeats `use` for each address, until it succeeds promptly. It rejects with a
 * `Violation` if no such attempt begins within `recoveryMs`, or if `use` finds another violation than `not-served`.
 */
export async function awaitRecovery(
  addresses: readonly string[],
  use: (address: string) => Promise<unknown>,
  recoveryMs = RECOVERY_MS,
): Promise<void> {
  const deadline = performance.now() + recoveryMs;
  for (const address of addresses) {
    for (;;) {
      const began = performance.now();
      const failure = await violationOf(use(address));
      const tookMs = Math.round(performance.now() - began);
      if (failure === null && tookMs <= PROMPT_MS) break;
      if (failure !== null && failure.check !== 'not-served') throw failure;
      await pause(RETRY_MS);
      if (performance.now() < deadline) continue;
      const problem = failure?.message ?? `a few calls take ${tookMs} ms`;
      throw new Violation('not-recovered', `${address}, after the flood: ${problem}`);
    }
  }
}
