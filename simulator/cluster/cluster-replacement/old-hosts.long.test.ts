import { sized } from '#testing/jest/size.js';
import { returnOldHosts } from './old-hosts.js';

test.each(Array.from({ length: sized(5) }, (_, at) => at + 1))(
  'seed %d: no restart undoes a recovery after the lost hosts have returned',
  (seed) => {
    expect(returnOldHosts(seed)).toBeNull();
  },
);
