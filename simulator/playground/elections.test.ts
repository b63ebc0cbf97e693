import { sized } from '#testing/jest/size.js';
import type { Playground } from './index.js';
import { elected, leaderOf, until } from './testing/played.js';

const KILLS = sized(50);

test('after the death of a leader, more than one node rarely campaigns', () => {
  let repeated = 0;
  for (let seed = 1; seed <= KILLS; seed += 1) {
    const playground = elected({ seed });
    const before = termOf(playground);
    playground.applyAction({ type: 'kill', node: leaderOf(playground) });
    until(playground, () => leaderOf(playground) !== 0);
    if (termOf(playground) > before + 1) repeated += 1;
  }
  expect(repeated).toBeLessThan(0.05 * KILLS);
});

function termOf(playground: Playground): number {
  return Math.max(...playground.status(0).members.map(({ status }) => status?.term ?? 0));
}
