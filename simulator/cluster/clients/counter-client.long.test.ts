import { courseOf } from '../../mutants/bugs/courses.js';
import { worldRules } from '../../mutants/bugs/wrong.js';
import { run } from '../index.js';

const COURSE = courseOf(['crash-leader'], { counterClients: 8, diskMsMean: 10 });
const SEEDS = Array.from({ length: 40 }, (_, at) => at + 1);

test.each([
  [
    'a doubled increment',
    worldRules({ state: { recognisesDuplicates: () => false } }),
    'an increment of',
  ],
  [
    'an early expiry after a failover',
    worldRules({
      node: { leaseTermMs: (leftMs, isInherited) => (isInherited ? leftMs / 4 : leftMs) },
    }),
    'before its time',
  ],
])('finds %s', (_, rules, reason) => {
  const seed = SEEDS.find((each) =>
    run(each, { ...COURSE, rules }).failure?.reason.includes(reason),
  );
  expect(seed).toBeDefined();
  expect(run(seed ?? 0, COURSE).failure).toBeNull();
});
