/**
 * Each kept counter-example still finds its bug, and passes with the production rules.
 * `npm run proof -- mutants` runs the slower ones, including the searches of small worlds.
 */
import { mutantNamed, MUTANTS } from '../../simulator/mutants/bugs/index.js';
import { replay } from './checkers/index.js';
import { readKept, traceText } from './kept.js';
import { attemptsOwed, readMedians } from './medians.js';

const kept = MUTANTS.flatMap((bug) => {
  const counterExample = readKept(bug);
  return counterExample === null ? [] : [{ ...bug, bug, counterExample }];
});
/** A few of them; `npm run proof -- mutants` replays all. */
const replayed = kept
  .filter(
    ({ hunt, counterExample: { plan } }) =>
      hunt.by === 'simulator' && (plan === undefined || plan.calls !== null),
  )
  .filter((_, at) => at % 10 === 0);

test('there are at least 25 bugs, each with a unique name and its source', () => {
  expect(MUTANTS.length).toBeGreaterThanOrEqual(25);
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  for (const { what, rule, source } of MUTANTS) {
    expect(what).toMatch(/^[A-Z].*\.$/);
    expect(rule).toMatch(/^(raft|kv|node|storage|router|client|detector) /);
    expect(source.length).toBeGreaterThan(5);
  }
  expect(() => mutantNamed('no-such-bug')).toThrow(/there are vote-before-disk/);
});

test('every bug has a kept counter-example, and a measurement of the effort to find it', () => {
  expect(kept.map(({ name }) => name)).toEqual(MUTANTS.map(({ name }) => name));
  const { machine, bugs } = readMedians();
  expect(machine).toMatch(/workers on .* cores of .*Node/);
  expect(Object.keys(bugs).sort()).toEqual(MUTANTS.map(({ name }) => name).sort());
  // Fresh seeds may miss a slower bug in CI. Then README.md must say so.
  const seeded = MUTANTS.filter(({ hunt }) => hunt.by !== 'small world');
  expect(seeded.filter(({ name }) => attemptsOwed(bugs[name]) === null)).toEqual([]);
});

test.each(replayed)('$name is found by its kept counter-example', ({ bug, counterExample }) => {
  expect(replay(bug, counterExample, 'wrong')).not.toBeNull();
  expect(replay(bug, counterExample, 'sound')).toBeNull();
  expect(traceText(bug, counterExample)).toMatch(/\nbroken: (?!nothing)/);
});
