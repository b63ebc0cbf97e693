import fc from 'fast-check';
import { encodeCommand, Store, type Command, type WriteOperation } from '#core/kv/index.js';
import { WHOLE_HISTORY } from '#services/node/testing/leader.js';
import { LeaderDuties, type LeaderView } from './duties.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The checks are rare here, so that a drift of the clock would show. */
const STEP_MS = 2_400;
const CONFIG = {
  snapshot: { entriesMax: Infinity, bytesMax: Infinity, quietMs: Infinity },
  history: WHOLE_HISTORY,
  sessionTimeoutMs: 1_000,
};

/** A store, and a leader whose proposals are applied at once. */
class World {
  readonly store = new Store();
  duties = new LeaderDuties(CONFIG, 0);
  now = 0;

  write(operation: WriteOperation): void {
    this.#apply({ kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation });
  }

  put(key: string, ttlMs: number): void {
    this.write({ kind: 'modify', key, value: '', ttl: ttlMs / 1_000, lease: 0, compares: [] });
  }

  step(): void {
    this.now += STEP_MS;
    const { appliedIndex } = this.store;
    const history = {
      revision: 1,
      compactedRevision: 0,
      bytes: 0,
      compactedBytes: 0,
      deletedBytes: 0,
      room: Infinity,
      revisionLeaving: () => 0,
    };
    const growth = { appliedIndex } as LeaderView['growth'];
    const view = { lastIndex: appliedIndex, growth, history, expiring: this.store };
    for (const command of this.duties.check(view, this.now).commands) this.#apply(command);
  }

  runUntil(end: number): void {
    while (this.now < end) this.step();
  }

  #apply(command: Command): void {
    this.store.apply(this.store.appliedIndex + 1, encodeCommand(command));
  }
}

test('a failover never shortens a time to live, and adds at most two minutes', () => {
  fc.assert(
    fc.property(fc.nat(5 * MINUTE_MS), fc.nat(HOUR_MS - MINUTE_MS), (putAt, failoverAfterMs) => {
      const world = new World();
      world.put('keeps the clock running', 9 * HOUR_MS);
      world.runUntil(putAt);
      const start = world.now;
      world.put('a', HOUR_MS);
      world.runUntil(start + failoverAfterMs);
      world.duties = new LeaderDuties(CONFIG, world.now);

      world.runUntil(start + HOUR_MS - STEP_MS);
      expect(world.store.keyCount).toBe(2);
      world.runUntil(start + HOUR_MS + 2 * MINUTE_MS);
      expect(world.store.keyCount).toBe(1);
    }),
  );
});

test('nothing is logged without a key that has a time to live', () => {
  const world = new World();
  world.write({ kind: 'grant', lease: 7, ttl: 9_999 });
  world.runUntil(5 * MINUTE_MS);
  expect(world.store.appliedIndex).toBe(1);
});

test('rewritten and deleted keys leave no timer behind', () => {
  const world = new World();
  for (let round = 0; round < 3; round++) {
    for (const key of ['a', 'b', 'c']) world.put(key, HOUR_MS);
    world.step();
  }
  expect(world.duties.leases.size).toBe(3);
  world.write({ kind: 'delete', key: 'b', end: 'z', prevKv: false });
  world.step();
  expect(world.duties.leases.size).toBe(1);
});

test('the remaining time is the new one right after a rewrite', () => {
  const world = new World();
  world.put('a', MINUTE_MS);
  world.step();
  world.put('a', HOUR_MS);
  const deadlines = world.duties.leaseDeadlines(() => true, world.now);
  expect(world.store.leases().map((lease) => deadlines.leftMs(lease))).toEqual([HOUR_MS]);
});
