/**
 * The size of tests that try many inputs. `TEST_SIZE` multiplies it. The default is 0.05, or 0.2 if long files
 * run (jest.config.js). CI has 0.2 for the short files and 1 for the long ones. `npm run test:long` has 3.
 */

// The dashboard's tests use this file too, and have no types of Node.
declare const process: { readonly env: Readonly<Record<string, string | undefined>> };

const CI_FACTOR = 0.2;
const FACTOR = Number(process.env['TEST_SIZE'] ?? CI_FACTOR);
if (!(FACTOR > 0 && FACTOR < Infinity)) throw new RangeError('TEST_SIZE must be a number above 0');

/** True in `npm run test:long`, where a test may take many minutes. */
export const IS_FULL_SIZE = FACTOR > 1;

/** A test that only `npm run test:long` runs, because it is slow, and CI has another test of its subject. */
export function fullSizeTest(
  title: string,
  body: () => Promise<void> | void,
  timeoutMs = 300_000,
): void {
  if (IS_FULL_SIZE) test(title, async () => body(), timeoutMs);
}

/** `count`: the number of runs, seeds or keys at size 1. `least`: what the assertions of the test need. */
export function sized(count: number, least = 1): number {
  return Math.max(least, Math.ceil(count * FACTOR));
}

/** Like `sized`, for a test that need not grow in the full run. `count` is its size in CI and above. */
export function upTo(count: number, least = 1): number {
  return Math.max(least, Math.ceil(count * Math.min(1, FACTOR / CI_FACTOR)));
}

/** The step of a loop over all bytes of a file. It is 1 in CI and above. */
export const BYTE_STEP = Math.ceil(CI_FACTOR / FACTOR);
