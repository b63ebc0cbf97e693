/** Pauses cause few elections, and do not make the next failover slow. */
import { complaintOfPauses, PAUSE_TRIALS } from './pauses.js';

test.each(PAUSE_TRIALS)('%s', (name) => {
  expect([1, 2, 3].map((seed) => complaintOfPauses(name, seed))).toEqual([null, null, null]);
});
