import { setImmediate } from 'node:timers/promises';
import { notConnectedError } from './failures.js';
import { INVALID_TOKEN, TokenCheck } from './token-check.js';

function atIndex10() {
  const reads: { resolve: (index: number) => void; reject: (error: Error) => void }[] = [];
  const tokens = new TokenCheck(
    () => new Promise((resolve, reject) => reads.push({ resolve, reject })),
  );
  tokens.advance(10);
  return { tokens, reads };
}

test.each(['', 'old.10', 'json.web.99'])('the token "%s" needs no read', async (token) => {
  const { tokens, reads } = atIndex10();
  expect(await tokens.check(token)).toBe(token);
  expect(reads).toEqual([]);
});

test.each(['a.-1', 'a.+99', 'a.99 ', 'a\u012e99', 'a\nb'])(
  'the malformed token %j never reaches etcd',
  async (token) => {
    const { tokens, reads } = atIndex10();
    expect([tokens.isHarmless(token), await tokens.check(token), reads]).toEqual([
      false,
      INVALID_TOKEN,
      [],
    ]);
  },
);

test('one read tells a new login from forged ones', async () => {
  const { tokens, reads } = atIndex10();
  const checks = ['new.11', 'forged.12', '.18446744073709551615'].map((each) => tokens.check(each));
  await setImmediate();
  reads[0]?.resolve(11);
  expect(await Promise.all(checks)).toEqual(['new.11', INVALID_TOKEN, INVALID_TOKEN]);
  expect(reads).toHaveLength(1);
});

test('a token does not depend on a read that began before it arrived', async () => {
  const { tokens, reads } = atIndex10();
  const first = tokens.check('first.11');
  await setImmediate();
  const second = tokens.check('second.12');
  reads[0]?.reject(notConnectedError());
  await expect(first).rejects.toThrow('not connected');
  await setImmediate();
  reads[1]?.resolve(12);
  expect(await second).toBe('second.12');
});

test('without the right to read the index, only tokens up to the newest login pass', async () => {
  const tokens = new TokenCheck(() => Promise.reject(new Error('user name is empty')));
  tokens.recordLogin('new.11');
  expect([await tokens.check('new.11'), await tokens.check('forged.12')]).toEqual([
    'new.11',
    INVALID_TOKEN,
  ]);
});
