import { describeObstacles, findMajority, type Cut } from './majority.js';
import type { ProcessState } from './process.js';

const CY_ISOLATED: Cut[] = [
  ['ada', 'cy'],
  ['bob', 'cy'],
];

test('a majority needs one node that is linked to enough others', () => {
  expect([...findMajority(['ada', 'bob', 'cy'], 3, CY_ISOLATED)]).toEqual(['ada', 'bob']);
  expect(findMajority(['bob', 'cy'], 3, CY_ISOLATED).size).toBe(0);
  expect(findMajority(['ada', 'bob', 'cy'], 5, [['ada', 'cy']]).size).toBe(3);
  expect(findMajority(['ada', 'bob'], 4, []).size).toBe(0);
});

test.each<[ProcessState, ProcessState, Cut[], RegExp]>([
  [
    'stopped',
    'running',
    CY_ISOLATED,
    /^ada is stopped, the link between bob and cy is cut; to continue: heal$/,
  ],
  ['paused', 'running', CY_ISOLATED, /: resume ada, then heal$/],
  ['stopped', 'paused', [], /bob is paused; to continue: resume bob, then start ada$/],
  ['stopped', 'stopped', CY_ISOLATED, /bob is stopped; to continue: start ada bob$/],
])('the advice fits if ada is %s and bob is %s', (ada, bob, cuts, expected) => {
  const states = Object.entries<ProcessState>({ ada, bob, cy: 'running' });
  const nodes = states.map(([name, state]) => ({ name, process: { state } }));
  expect(describeObstacles(nodes, cuts)).toMatch(expected);
});
