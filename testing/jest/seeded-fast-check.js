// What a test gets for `fast-check` (see resolver.cjs). In setup.js, the files that don't use it would
// have to load it too.
import fc from 'fast-check';
import { SEED } from './seed.js';
import { upTo } from './size.js';

fc.configureGlobal({ seed: SEED, numRuns: upTo(100) });

export * from 'fast-check';
export default fc;
