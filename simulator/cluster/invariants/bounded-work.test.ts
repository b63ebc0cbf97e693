/** Sets limits for one event that are too high. The simulator must find that, and name the kind of work. */
import { SHARE_BYTES } from '#core/admission/fair-queue.js';
import { run, type PlanOverrides } from '../index.js';
import { Replica } from '../state-machines.js';
import { METHODS } from '#core/api/methods.js';
import type { Reply, Request } from '#core/envelope/frames.js';
import { checkRouting, UndividedReplies } from './bounded-routing.js';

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

test('a proxy that sends too much of its queue is found', () => {
  const work = { received: 3, sent: 153, bytes: 100 };
  expect(() => checkRouting('proxy1', work)).not.toThrow();
  expect(() => checkRouting('proxy1', { ...work, sent: 154 })).toThrow(
    'proxy1 sent requests and answers in one event: 154, the most is 153',
  );
  expect(() => checkRouting('proxy1', { ...work, bytes: 2 ** 22 })).toThrow('handled bytes');
});

test('a proxy may pass on one reply that exceeds a message, but not a second one', () => {
  const replyBytes = 2 ** 21;
  const work = { received: 1, sent: 1, bytes: 2 * replyBytes };
  expect(() => checkRouting('proxy1', work, false, replyBytes)).not.toThrow();
  expect(() =>
    checkRouting('proxy1', { ...work, bytes: 3 * replyBytes }, false, replyBytes),
  ).toThrow('handled bytes');
});

test('the reply to a transaction may exceed a message, but not that to a range', () => {
  const undivided = new UndividedReplies();
  const methods = [METHODS.Txn, METHODS.Range];
  undivided.recordRequests(
    1,
    methods.map(({ number }, id) => ({ id, method: number }) as Request),
  );
  const replies = [10, 20].map((bytes, id) => ({ id, payload: new Uint8Array(bytes) }) as Reply);
  expect(undivided.takeLongest(2, replies)).toBe(0);
  expect(undivided.takeLongest(1, replies)).toBe(10);
});

test('a proxy may take a share of the fair queue in one event, but not two shares', () => {
  // Each byte counts when it arrives, and again when it is passed on.
  const work = { received: 3, sent: 3, bytes: 2 * SHARE_BYTES };
  expect(() => checkRouting('proxy1', work, true)).not.toThrow();
  expect(() => checkRouting('proxy1', { ...work, bytes: 4 * SHARE_BYTES }, true)).toThrow(
    'handled bytes',
  );
});
