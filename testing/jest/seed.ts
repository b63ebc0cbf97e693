import process from 'node:process';

/** The seed of all random tests. It is fixed, unless `TEST_SEED` gives another one, as `npm run proof` does. */
export const SEED = Number(process.env['TEST_SEED'] ?? 1);
if (!Number.isSafeInteger(SEED)) throw new RangeError('TEST_SEED must be a whole number');
