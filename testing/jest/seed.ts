// The dashboard's tests use this file too, and have no types of Node.
declare const process: { readonly env: Readonly<Record<string, string | undefined>> };

/** The seed of all random tests. It is fixed, unless `TEST_SEED` gives another one, as `npm run test:long` does. */
export const SEED = Number(process.env['TEST_SEED'] ?? 1);
if (!Number.isSafeInteger(SEED)) throw new RangeError('TEST_SEED must be a whole number');

/** The seeds of a test that makes `count` random runs. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, at) => SEED + at);
}
