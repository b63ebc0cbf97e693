/**
 * Each mutant of simulator/mutants is found by the checker that it names. A test that finds nothing may be blind.
 */
import type { Mutant } from '#simulator/mutants/mutant.js';
import { MUTANTS } from '#simulator/mutants/catalogue/index.js';
import { attempt, type Attempt } from './checkers.js';

/**
 * Each mutant shows in one of ten seeds or more. So a change that only gives the seeds other runs does
 * not reach this limit.
 */
const SEEDS_MAX = 150;

/** Returns the first attempt that shows the symptom. */
function find({ hunt, symptom }: Mutant): Attempt {
  const seeds = hunt.by === 'small world' ? 1 : SEEDS_MAX;
  const others: string[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const tried = attempt(hunt, seed);
    if (tried.violation?.includes(symptom) === true) return tried;
    if (tried.violation !== null) others.push(`seed ${seed}: ${tried.violation}`);
  }
  throw new Error([`no report of ${seeds} attempts says "${symptom}"`, ...others].join('\n'));
}

test.each(MUTANTS)('$name is found by $hunt.by, and the production rule passes', (mutant) => {
  expect(mutant.symptom).not.toBe('');
  expect(find(mutant).control()).toBeNull();
});

test('each mutant has its own name', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});
