/** Plants limits for one event that are too high. The simulator must find that, and name the kind of work. */
import { SHARE_BYTES } from '#core/admission/fair-queue.js';
import { productionRules, unitsOf } from '#core/kv/index.js';
import { drawPlan } from '../draw-plan.js';
import { run, type PlanOverrides } from '../index.js';
import { Replica } from '../state-machines.js';
import { checkRouting } from './bounded-routing.js';
import { BoundedWork } from './bounded-work.js';
import type { NodeView } from './view.js';

/** Small slices, many keys, and a follower that is sent a snapshot. */
const MANY_KEYS: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-node'],
  fixed: {
    large: true,
    crowdCallChance: 1,
    sliceUnits: 10,
    snapshotEntries: 10,
    trailingEntries: 0,
    capacity: 0,
    electionTimeoutMsMin: 300,
    faultsMs: 2_000,
    leaseHolders: 0,
    watchers: 0,
  },
};
const SEEDS_MAX = 30;

type Config = ConstructorParameters<typeof Replica>[0];

/** Returns the first failure of any seed. */
function failureWith(change: (config: Config) => Partial<Config>): string {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const { failure } = run(seed, {
      ...MANY_KEYS,
      makeReplica: (config, from, ports) =>
        new Replica({ ...config, ...change(config) }, from, ports),
    });
    if (failure !== null) return failure.reason;
  }
  return 'none';
}

test('a node whose slices are too large is found', () => {
  expect(failureWith(() => ({ sliceUnits: 100_000 }))).toMatch(
    /bounded work: \w+ did \d+ units of work in one event to .*, the most is \d+/,
  );
});

test('a node that restores a received snapshot in one event is found', () => {
  const failure = failureWith(({ rules }) => {
    let asked = 0;
    // The first slice size that a replica asks for is the one for received snapshots.
    const sliceOf = (units: number): number => (asked++ === 0 ? Infinity : units);
    return { rules: { ...rules, state: { ...productionRules, sliceOf } } };
  });
  expect(failure).toContain('to put a received state together');
});

describe('a node counts 4 MB of work in one event', () => {
  const STATE_BYTES = 4_000_000;

  function check(kind: keyof Replica['work'], largeValueBytes: number, memory: number): void {
    const plan = drawPlan(1, { fixed: { sliceUnits: 10, chunkBytes: 1_024, largeValueBytes } });
    const none = { restored: 0, received: 0, replicated: 0, applied: 0, answered: 0, saved: 0 };
    const replica = { work: { ...none, [kind]: unitsOf(STATE_BYTES) }, store: { memory } };
    new BoundedWork(plan).stepped({ name: 'ada', replica } as unknown as NodeView);
  }

  test.each(['received', 'answered'] as const)(
    'as %s work, that passes only if it has so many bytes of large values',
    (kind) => {
      expect(() => check(kind, 20_000, STATE_BYTES)).not.toThrow();
      expect(() => check(kind, 20_000, STATE_BYTES / 10)).toThrow('bounded work');
      expect(() => check(kind, 0, STATE_BYTES)).toThrow('bounded work');
    },
  );

  test('large values excuse no work for entries', () => {
    expect(() => check('applied', 20_000, STATE_BYTES)).toThrow('to apply entries');
  });
});

test('a proxy that sends too much of its queue is found', () => {
  const work = { received: 3, sent: 153, bytes: 100 };
  expect(() => checkRouting('proxy1', work)).not.toThrow();
  expect(() => checkRouting('proxy1', { ...work, sent: 154 })).toThrow(
    'proxy1 sent requests and answers in one event: 154, the most is 153',
  );
  expect(() => checkRouting('proxy1', { ...work, bytes: 2 ** 22 })).toThrow('handled bytes');
});

test('a proxy may take a share of the fair queue in one event, but not two shares', () => {
  // Each byte counts when it arrives, and again when it is passed on.
  const work = { received: 3, sent: 3, bytes: 2 * SHARE_BYTES };
  expect(() => checkRouting('proxy1', work, true)).not.toThrow();
  expect(() => checkRouting('proxy1', { ...work, bytes: 4 * SHARE_BYTES }, true)).toThrow(
    'handled bytes',
  );
});
