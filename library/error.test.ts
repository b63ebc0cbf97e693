import fc from 'fast-check';
import { quoteText } from '#core/text/safe-text.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo } from './index.js';
import { RelevoError } from './error.js';

test.each([
  ['no leader', 'no leader', ''],
  ['no leader; try again', 'no leader', 'try again'],
  ['no leader; wait; then try again', 'no leader', 'wait; then try again'],
  ['a lone " in a text; try again', 'a lone " in a text', 'try again'],
])('the message "%s" has the reason "%s" and the advice "%s"', (message, reason, advice) => {
  const error = new RelevoError('no-leader', 'not-done', message);
  expect([error.message, error.reason, error.advice]).toEqual([message, reason, advice]);
});

test('no quoted text moves the end of the reason, also if it is truncated', () => {
  const unit = fc.constantFrom(';', '"', '\\', ' ', 'a', '\n', '\u202e', '😀', '\ud800');
  const quoted = fc.string({ unit, maxLength: 100, size: 'max' }).map(quoteText);
  fc.assert(
    fc.property(quoted, quoted, (user, key) => {
      const [reason, advice] = [`${user} may not read ${key}`, `ask for ${key}; then try again`];
      const error = new RelevoError('permission-denied', 'refused', `${reason}; ${advice}`);
      expect([error.reason, error.advice]).toEqual([reason, advice]);
    }),
  );
});

describe.each([
  ['a semicolon', 'a; b'],
  ['a quote', 'a"; b\\'],
  ['too many characters', 'a;'.repeat(100)],
])('the reason is complete for a key with %s', (_what, key) => {
  let relevo: Relevo;

  beforeEach(async () => {
    relevo = await Relevo.over(new MemoryNode(), ['memory']);
  });

  afterEach(() => relevo.close(100));

  test('in an error of the server', async () => {
    await relevo.put(key, 'tea');
    await expect(relevo.increment(key)).rejects.toMatchObject({
      reason: `the value of ${quoteText(key)} is not a whole number`,
      advice: 'set it to a number, or delete it.',
    });
  });

  test('in an error of the library', async () => {
    await relevo.put(key, Uint8Array.of(0xff));
    await expect(relevo.update(key, () => 'tea')).rejects.toMatchObject({
      advice: 'change it with get and cas',
    });
  });

  test('in the errors of an election', () =>
    withSteppedClock(async () => {
      const name = quoteText(key);
      const leadership = await relevo.election(key).campaign(key);
      await expect(relevo.lock(key, { timeoutMs: 500 })).rejects.toMatchObject({
        reason: `${name} was not won within 500 ms: ${name} holds ${name}`,
      });
      await leadership.release();
      expect(leadership.signal.reason).toMatchObject({
        reason: `this client does not own ${name}: it was released`,
      });
      await expect(leadership.proclaim('tea')).rejects.toMatchObject({
        reason: `this client no longer leads ${name}`,
      });
    }));
});
