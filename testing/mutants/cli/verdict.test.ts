/** The limits of a hunt do not depend on the machine. Also tests the verdict in CI. */
import type { Mutant, Finding } from '../../../simulator/mutants/bug.js';
import { mutantNamed } from '../../../simulator/mutants/bugs/index.js';
import type { Median } from '../medians.js';
import { HuntRun } from './hunt-run.js';
import { verify, verificationText } from './verdict.js';

const SWIFT = mutantNamed('duplicates-done-again');
const SEARCH = mutantNamed('figure-8');
const FOUND: Finding = { property: 'history', reason: 'of a test' };
const PATIENCE = { ms: 1_000, attempts: 3 };

const median = (seconds: number, missed = 0): Median => ({
  starts: 5,
  missed,
  attempts: 2,
  attemptsMax: 4,
  seconds,
  secondsMax: 2 * seconds,
});
const medians = (of: Median): { bugs: Record<string, Median> } => ({ bugs: { [SWIFT.name]: of } });

/** The kept counter-example finds the bug, unless `fault` is given. */
function hunted(bug: Mutant, fault: string | null = null): HuntRun {
  const run = new HuntRun(bug, 0, 100, PATIENCE);
  const task = run.nextKept();
  expect(task?.number).toBe('kept');
  expect(run.nextKept()).toBeNull();
  if (task !== null) run.take({ task, finding: fault === null ? FOUND : null, fault, ms: 7 }, 7);
  return run;
}

/** Makes an attempt at `now`, if one is left. Returns its number. */
function attempted(run: HuntRun, now: number, finding: Finding | null): number | string | null {
  const task = run.next(now);
  if (task !== null) run.take({ task, finding, fault: null, ms: 1 }, now);
  return task?.number ?? null;
}

test('a bug is missed when both the time and the attempts are used up, and not before', () => {
  const run = hunted(SWIFT);
  expect([0, 5_000, 5_000].map((now) => attempted(run, now, null))).toEqual([100, 101, 102]);
  expect(run.verdict).toBe('undecided');
  expect(attempted(run, 5_000, null)).toBeNull();
  expect(run).toMatchObject({ verdict: 'missed', attempts: 3, isLate: false });
});

test('a bug that is found after its time counts as late, but caught', () => {
  const run = hunted(SWIFT);
  attempted(run, 0, null);
  attempted(run, 1_001, FOUND);
  expect(run).toMatchObject({ verdict: 'caught', attempts: 2, ms: 1_001, isLate: true });
  expect(run.next(1_002)).toBeNull();
});

test('the kept counter-example of a search is its only attempt', () => {
  expect(hunted(SEARCH)).toMatchObject({ verdict: 'caught', attempts: 1, ms: 7 });
  const lost = hunted(SEARCH, 'it has no kept counter-example');
  expect(lost.next(0)).toBeNull();
  expect(lost.verdict).toBe('missed');
});

describe('in CI', () => {
  function missedBy(run: HuntRun): HuntRun {
    for (const now of [0, 2_000, 2_000, 2_000]) attempted(run, now, null);
    expect(run.verdict).toBe('missed');
    return run;
  }
  const rowOf = (run: HuntRun) => [{ bug: run.bug, runs: [run] }];

  test('a bug whose median is short may not be missed', () => {
    const verification = verify(rowOf(missedBy(hunted(SWIFT))), medians(median(0.5)));
    expect(verification).toEqual({ missed: [SWIFT.name], excused: [], late: [], undecided: [] });
  });

  test.each([
    ['takes long', medians(median(9))],
    ['was missed when it was measured', medians(median(0.5, 1))],
    ['was not measured', { bugs: {} }],
  ])('one that %s may be missed, and is named', (_, measured) => {
    const verification = verify(rowOf(missedBy(hunted(SWIFT))), measured);
    expect(verification).toMatchObject({ missed: [], excused: [SWIFT.name] });
    expect(verificationText(verification)).toContain(
      'slow ones not found by fresh seeds (duplicates-',
    );
  });

  test('no bug may be missed by its kept counter-example', () => {
    const run = hunted(SWIFT, 'its kept counter-example no longer finds it');
    attempted(run, 0, FOUND);
    expect(verify(rowOf(run), medians(median(9))).missed).toEqual([SWIFT.name]);
  });

  test('a hunt that the end of the run interrupted is undecided', () => {
    const run = hunted(SWIFT);
    attempted(run, 0, null);
    const verification = verify(rowOf(run), medians(median(0.5)));
    expect(verification).toMatchObject({ missed: [], undecided: [SWIFT.name] });
    expect(verificationText(verification)).toMatch(
      /^0 missed, .*, 1 undecided \(duplicates-done-again\)$/,
    );
  });
});
