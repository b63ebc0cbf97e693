import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { returnOldHosts } from './old-hosts.js';

test.each(seeds(sized(5)))(
  'seed %d: no restart undoes a recovery after the lost hosts have returned',
  (seed) => {
    expect(returnOldHosts(seed)).toBeNull();
  },
);
