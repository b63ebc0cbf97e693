/**
 * The size of tests that try many inputs. `TEST_SIZE` multiplies it. The default is 0.2, also for the short files in CI. The long files
 * have 1 there, and `npm run proof` has 3.
 */
import process from 'node:process';

const FACTOR = Number(process.env['TEST_SIZE'] ?? 0.2);
if (!(FACTOR > 0 && FACTOR < Infinity)) throw new RangeError('TEST_SIZE must be a number above 0');

/** True in `npm run proof`, where a test may take many minutes. */
export const IS_FULL_SIZE = FACTOR > 1;

/** `count`: the number of runs, seeds or keys at size 1. `least`: what the assertions of the test need. */
export function sized(count: number, least = 1): number {
  return Math.max(least, Math.ceil(count * FACTOR));
}
