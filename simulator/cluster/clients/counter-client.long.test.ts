import { courseOf } from '../../mutants/catalogue/courses.js';
import { worldRules } from '../../mutants/catalogue/mutation.js';
import { run } from '../index.js';

const COURSE = courseOf(['crash-leader'], { counterClients: 8, diskMsMean: 10 });
const SEEDS = Array.from({ length: 40 }, (_, at) => at + 1);

test('finds a doubled increment', () => {
  const rules = worldRules({ state: { recognisesDuplicates: () => false } });
  const seed = SEEDS.find((each) =>
    run(each, { ...COURSE, rules }).failure?.reason.includes('an increment of'),
  );
  expect(seed).toBeDefined();
  expect(run(seed ?? 0, COURSE).failure).toBeNull();
});
