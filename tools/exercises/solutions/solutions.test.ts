/** The inputs alone tell right from wrong. solutions.long.test.ts adds the simulated clusters. */
import { EXERCISE_NAMES } from '#simulator/exercises/catalogue.js';
import { findMistake } from '../grade.js';
import { describeCall } from '../loader.js';
import { BROKEN, SOLUTIONS, toCode } from './solutions.js';

describe.each(EXERCISE_NAMES)('the exercise %s', (name) => {
  const { right, wrong } = SOLUTIONS[name];
  const constants = name === 'round-robin' ? ['null'] : ['true', 'false'];

  test.each(right)('%s passes', (body) => {
    expect(findMistake(name, toCode(name, body))).toBeNull();
  });

  test.each([...wrong, ...constants])('%s fails', (body) => {
    expect(findMistake(name, toCode(name, body))).not.toBeNull();
  });
});

test.each(BROKEN)('in %s, %s is an error', (name, body, message) => {
  expect(() => findMistake(name, toCode(name, body))).toThrow(message);
});

test.each([
  ['majority', 'count >= size / 2', 'isMajority(1, 2)'],
  [
    'newer-log',
    'a.term * a.index >= b.term * b.index',
    'isUpToDate({ index: 2, term: 1 }, { index: 1, term: 2 })',
  ],
  ['old-leader', 'String(leader) >= String(current)', 'acceptsLeader(2, 10)'],
  ['commit', 'true', 'mayCommit(1, 3)'],
  ['repeated-write', 'serial <= Math.max(...applied)', 'isRepeat(1, [ 2 ])'],
] as const)('in %s, the smallest mistake of %s is %s', (name, body, call) => {
  expect(describeCall(name, findMistake(name, toCode(name, body))?.args ?? [])).toBe(call);
});
