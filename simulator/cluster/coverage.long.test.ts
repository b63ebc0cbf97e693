import { run, SOMETIMES, Tally } from './index.js';
import { productionWire } from './wire.js';

const wire = productionWire;

// `npm run proof` runs thousands.
describe('ten clusters under faults', () => {
  const tally = new Tally();

  test.each([11, 16])('seeds from %i on', (first) => {
    for (let seed = first; seed < first + 5; seed += 1) {
      const result = run(seed, { wire });
      tally.add(result);
      const { failure } = result;
      expect(
        failure === null ? null : [...failure.lines, failure.reason, failure.replay].join('\n'),
      ).toBeNull();
    }
  });

  test('reach the events that they are meant to test', () => {
    const sometimes = [
      'peer-lost hint',
      'message lost',
      'message doubled',
      'message out of order',
      'snapshot saved',
      'snapshot installed',
      'leader change with writes in flight',
      'membership: add done',
      'resend answered from the table',
      'write repeated under its number',
    ];
    expect(SOMETIMES).toEqual(expect.arrayContaining(sometimes));
    expect(sometimes.filter((what) => (tally.counts.get(what) ?? 0) === 0)).toEqual([]);
    expect(tally.answered).toBeGreaterThan(0.3 * tally.calls);
    expect(tally.checked).toBeGreaterThan(0.3 * tally.calls);
    expect(tally.undecided).toBe(0);
  });

  test('events that never happened are named', () => {
    expect(new Tally().never()).toEqual([...SOMETIMES, 'enough calls that succeed']);
    expect(tally.never()).not.toContain('fault: crash-node');
  });
});
