/** The size of tests that try many inputs. `TEST_SIZE` multiplies it: `npm test` has 0.2, CI 1, and `npm run proof` 3. */
import process from 'node:process';

const FACTOR = Number(process.env['TEST_SIZE'] ?? 0.2);
if (!(FACTOR > 0 && FACTOR < Infinity)) throw new RangeError('TEST_SIZE must be a number above 0');

/** True in `npm run proof`, where a test may take many minutes. */
export const IS_FULL_SIZE = FACTOR > 1;

/** `inCi`: the number of runs, seeds or keys in CI. `least`: what the assertions of the test need. */
export function sized(inCi: number, least = 1): number {
  return Math.max(least, Math.ceil(inCi * FACTOR));
}
