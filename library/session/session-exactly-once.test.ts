import fc from 'fast-check';
import { SESSION_RULES } from './session-rules.js';
import { runWorld, steps } from '../testing/world.js';
import { upTo } from '#testing/jest/size.js';

describe('exactly once', () => {
  test('under faults, an acknowledged write is applied once, and a not-done write never', () => {
    const property = fc.property(steps(), (schedule) => {
      expect(runWorld(schedule)).toBeNull();
    });
    fc.assert(property, { numRuns: upTo(1_500) });
  });

  test('the check fails if the rule `keepsNumberWhenResent` is broken', () => {
    const rules = { ...SESSION_RULES, keepsNumberWhenResent: () => false };
    const property = fc.property(steps(), (schedule) => {
      return runWorld(schedule, rules) === null;
    });
    const { failed } = fc.check(property, { numRuns: 5_000, endOnFailure: true });
    expect(failed).toBe(true);
  });
});
