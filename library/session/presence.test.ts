import fc from 'fast-check';
import { CHECK_INTERVAL_MS } from './health.js';
import { Presence, RETRY_MS, type PresenceEvent } from './presence.js';

test('without a check, it announces at once, and again after a pause', () => {
  const presence = new Presence(false);
  expect(presence.handle({ type: 'tick' }, 0)).toEqual(['announce']);
  expect(presence.deadline).toBe(Infinity);
  expect(presence.handle({ type: 'lost', isRefused: false }, 5)).toEqual([]);
  expect(presence.handle({ type: 'tick' }, 5 + RETRY_MS)).toEqual(['announce']);
  presence.handle({ type: 'lost', isRefused: true }, 2_000);
  expect(presence.deadline).toBeGreaterThan(2_000 + RETRY_MS);
});

/** Passes only the events that can happen, and asserts the order of the actions. */
class World {
  readonly presence = new Presence(true);
  now = 0;
  key: 'none' | 'kept' | 'unknown' | 'leaving' = 'none';
  isChecking = false;
  isHealthy = false;
  results: boolean[] = [];
  isStopped = false;
  finishes = 0;

  send(event: PresenceEvent): void {
    if (event.type === 'checked') {
      if (!this.isChecking) return;
      this.results.push(event.isHealthy);
      [this.isChecking, this.isHealthy] = [false, this.results.slice(-3).includes(true)];
    } else if (event.type === 'lost' || event.type === 'withdrawn') {
      if (this.key !== (event.type === 'lost' ? 'kept' : 'leaving')) return;
      this.key = event.type === 'lost' ? 'unknown' : 'none';
    } else if (event.type === 'stop') this.isStopped = true;

    for (const action of this.presence.handle(event, this.now)) {
      const isWanted = this.isHealthy && !this.isStopped;
      if (action === 'check') {
        expect([this.isChecking, this.isStopped]).toEqual([false, false]);
        this.isChecking = true;
      } else if (action === 'finish') {
        expect([this.key, this.isStopped, ++this.finishes]).toEqual(['none', true, 1]);
      } else {
        expect(isWanted).toBe(action === 'announce');
        expect(['unknown', isWanted ? 'none' : 'kept']).toContain(this.key);
        this.key = isWanted ? 'kept' : 'leaving';
      }
    }
    if (!this.isHealthy || this.isStopped) expect(['none', 'leaving']).toContain(this.key);
    expect(this.presence.deadline).toBeGreaterThan(this.now);
  }
}

test('the key is kept only while the service is healthy, and always comes back', () => {
  const event = fc.oneof(
    {
      weight: 9,
      arbitrary: fc.boolean().map((isHealthy) => ({ type: 'checked', isHealthy }) as const),
    },
    {
      weight: 5,
      arbitrary: fc.boolean().map((isRefused) => ({ type: 'lost', isRefused }) as const),
    },
    {
      weight: 9,
      arbitrary: fc.constantFrom({ type: 'tick' } as const, { type: 'withdrawn' } as const),
    },
    { weight: 1, arbitrary: fc.constant({ type: 'stop' } as const) },
  );
  const steps = fc.array(fc.tuple(fc.nat(1_500), event), { maxLength: 50, size: 'max' });
  const property = fc.property(steps, (list) => {
    const world = new World();
    for (const [ms, each] of list) {
      world.now += ms;
      world.send(each);
    }
    for (let round = 0; round < 7; round++) {
      world.now += CHECK_INTERVAL_MS;
      if (world.presence.deadline <= world.now) world.send({ type: 'tick' });
      world.send({ type: 'checked', isHealthy: true });
      world.send({ type: 'withdrawn' });
    }
    expect([world.key, world.finishes]).toEqual(world.isStopped ? ['none', 1] : ['kept', 0]);
  });
  fc.assert(property, { numRuns: 300 });
});
