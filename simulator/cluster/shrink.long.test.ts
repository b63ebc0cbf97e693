/** Tests the shrinking of a failing run. */
import { RULES } from '#core/raft/index.js';
import {
  drawPlan,
  runPlan,
  shrink,
  type Plan,
  type PlanOverrides,
  type WorldRules,
} from './index.js';
import { productionWire } from './wire.js';

/** Rule 7 broken: votes are counted by message, not by voter. */
const rules: WorldRules = {
  raft: { ...RULES, countVote: (granted, voter) => [...granted, voter] },
};
const wire = productionWire;
const DOUBLED_VOTES: PlanOverrides = {
  nodes: 5,
  kinds: ['partition', 'crash-leader'],
  fixed: {
    duplicateChance: 0.9,
    electionTimeoutMsMin: 300,
    faultsMs: 3_000,
    large: false,
    thinkMs: 200,
    clients: 1,
    readersPerNode: 0,
    leaseHolders: 0,
    watchers: 0,
  },
};

/** Returns the first plan that fails before its last fault. */
function findFailingPlan(): Plan {
  for (let seed = 1; seed <= 100; seed++) {
    const plan = drawPlan(seed, DOUBLED_VOTES);
    const { failure } = runPlan(plan, { wire, rules });
    if (failure !== null && plan.strikes.some(({ at }) => at > failure.at)) return plan;
  }
  throw new Error('no seed shows the mutant');
}

test('a failing run is shrunk to a short one, which fails in the same way', () => {
  const plan = findFailingPlan();
  const before = runPlan(plan, { wire, rules }).failure;
  expect(before?.property).toBe('elected by a majority');
  const shrunk = shrink(plan, { wire, rules, runsMax: 6 });
  const again = runPlan(shrunk?.plan ?? plan, { wire, rules });
  expect(again.failure?.property).toBe('elected by a majority');
  expect(shrunk?.plan.strikes.length).toBeLessThan(plan.strikes.length);
  expect(shrunk?.plan.calls?.length).toBeLessThanOrEqual(before?.calls.length ?? 0);
  // The plan survives a round trip through a file.
  expect(JSON.parse(JSON.stringify(shrunk?.plan))).toEqual(shrunk?.plan);
});
