import fc from 'fast-check';
import type { FailedOutcome, KeyState } from './events.js';
import { KEYS_MAX, Ledger, type Write } from './ledger.js';

/** A store that does what the test says, whatever the client was told. */
class Bench {
  readonly ledger = new Ledger('p/');
  readonly stored = new Map<string, KeyState>();

  /** Sends one write, applies it `times` times, and gives the client this answer. */
  write(answer: 'ok' | FailedOutcome, times: number): Write {
    const write = this.ledger.next();
    for (let done = 0; done < times; done += 1) this.apply(write);
    if (answer === 'ok') this.ledger.recordSuccess(write);
    else this.ledger.recordFailure(write, answer);
    return write;
  }

  apply({ key, value }: Write): void {
    this.stored.set(key, { value, version: (this.stored.get(key)?.version ?? 0) + 1 });
  }

  /** Correct writes, each followed by a read. Returns what the reads report. */
  run(writes: number): string[] {
    return Array.from({ length: writes }).flatMap(() => {
      this.write('ok', 1);
      return this.check();
    });
  }

  check(): string[] {
    return this.ledger.check(this.stored).map(({ event }) => event);
  }
}

let bench: Bench;
beforeEach(() => {
  bench = new Bench();
  bench.run(10);
});

test.each([
  ['ok', 0, ['lost']],
  ['ok', 2, ['applied-twice']],
  ['not-done', 0, []],
  ['not-done', 1, ['applied-after-refusal']],
  ['refused', 1, ['applied-after-refusal']],
  ['unknown', 0, []],
  ['unknown', 1, ['write-found']],
  ['unknown', 2, ['write-found', 'applied-twice']],
] as const)('the answer %s for a write that is applied %i times: %j', (answer, times, events) => {
  bench.write(answer, times);
  expect(bench.check()).toEqual(events);
  expect(bench.run(10)).toEqual([]);
});

test('writes that vanish after they were read back are lost, and each is counted', () => {
  const earlier = new Map(bench.stored);
  bench.run(6);
  bench.ledger.check(earlier);
  expect(bench.ledger.counts).toMatchObject({ acknowledged: 16, lost: 6, appliedTwice: 0 });
});

test('a wrong value with the right version is a lost write', () => {
  bench.apply({ ...bench.write('ok', 0), value: 'other' });
  expect(bench.check()).toEqual(['lost']);
});

test('a lost write does not hide that the next one is applied twice', () => {
  bench.write('ok', 0);
  bench.write('ok', 2);
  expect(bench.check().sort()).toEqual(['applied-twice', 'lost']);
});

test('a write with an unknown outcome hides no later repetition, and may be applied much later', () => {
  const late = bench.write('unknown', 0);
  for (let writes = 0; writes < 8; writes += 1) {
    bench.write('ok', 2);
    expect(bench.check()).toEqual(['applied-twice']);
  }
  expect(bench.ledger.counts).toMatchObject({ failed: 1, unknown: 1 });
  bench.apply(late);
  expect(bench.check()).toEqual(['write-found']);
  expect(bench.ledger.counts).toMatchObject({ failed: 1, unknown: 0 });
});

test('a correct store causes no violation, and the number of keys is bounded', () => {
  const step = fc.constantFrom('ok', 'not-done', 'unknown', 'applied', 'late', 'read');
  fc.assert(
    fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
      const correct = new Bench();
      const delayed: Write[] = [];
      for (const each of steps) {
        if (each === 'ok') correct.write('ok', 1);
        else if (each === 'not-done') correct.write('not-done', 0);
        else if (each === 'unknown') delayed.push(correct.write('unknown', 0));
        else if (each === 'applied') correct.write('unknown', 1);
        else if (each === 'read') correct.check();
        else for (const write of delayed.splice(0, 1)) correct.apply(write);
      }
      correct.check();
      expect(correct.ledger.counts).toMatchObject({
        unknown: delayed.length,
        lost: 0,
        appliedTwice: 0,
        appliedAfterRefusal: 0,
      });
      expect(correct.stored.size).toBeLessThanOrEqual(KEYS_MAX);
    }),
  );
});
