import { readOptions } from './cli/options.js';
import { FAULT_KINDS } from './faults/kinds.js';
import { drawPlan, run, SOMETIMES, Tally, type PlanOverrides, type RunOptions } from './index.js';
import { kindsOf } from './plan.js';
import { replayCommand } from './run.js';

const SHORT: RunOptions = {
  nodes: 3,
  kinds: ['crash-node', 'partition'],
  fixed: {
    faultsMs: 1_500,
    electionTimeoutMsMin: 300,
    leaseHolders: 0,
    watchers: 0,
    large: false,
    clients: 1,
    thinkMs: 50,
  },
};

// `npm run simulate` repeats every 50th seed too.
test('a seed passes, and twice gives the same trace', () => {
  const [first, second] = [run(3, SHORT), run(3, SHORT)];
  expect(first.failure).toBeNull();
  expect(second).toEqual(first);
  expect(run(4, SHORT).hash).not.toBe(first.hash);
});

test('a tally names the events that never happened', () => {
  const tally = new Tally();
  const tooFew = ['enough calls that succeed', 'enough calls that are checked'];
  expect(tally.never()).toEqual([...SOMETIMES, ...tooFew]);
  tally.add(run(3, SHORT));
  expect(tally.never()).toContain('fault: flood');
  expect(tally.never().filter((what) => /^fault: crash-node|^enough/.test(what))).toEqual([]);
});

test.each([false, true])('plans have all sizes and all faults; heavy: %s', (heavy) => {
  const plans = Array.from({ length: 200 }, (_, seed) => drawPlan(seed, { heavy }));
  expect(new Set(plans.map(({ nodes }) => nodes))).toEqual(new Set([1, 3, 5, 7]));
  expect(new Set(plans.flatMap((plan) => [...kindsOf(plan)]))).toEqual(new Set(FAULT_KINDS));
  expect(plans.filter(({ transcode }) => transcode).length).toBeGreaterThan(20);
});

test.each<PlanOverrides>([{}, { heavy: true }, { nodes: 5 }])(
  'the replay command gives the same plan: %j',
  (overrides) => {
    const [, args = ''] = replayCommand(8, overrides).split(' -- ');
    const options = readOptions(args.split(' '));
    expect(drawPlan(options.seed ?? 0, options.overrides)).toEqual(drawPlan(8, overrides));
  },
);
