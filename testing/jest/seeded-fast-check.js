// What a test gets for `fast-check` (see resolver.cjs). In setup.js, the files that don't use it would have to load it too.
import fc from 'fast-check';
import { SEED } from './seed.js';

fc.configureGlobal({ seed: SEED });

export * from 'fast-check';
export default fc;
