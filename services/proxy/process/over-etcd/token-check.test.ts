import { setImmediate } from 'node:timers/promises';
import { notConnectedError } from './failures.js';
import { INVALID_TOKEN, TokenCheck, type LogStatus } from './token-check.js';

function statusAt(index: number, version = '3.7.4'): LogStatus {
  return { version, raftIndex: index, raftAppliedIndex: index };
}

function atIndex10(version?: string) {
  const reads: { resolve: (status: LogStatus) => void; reject: (error: Error) => void }[] = [];
  const tokens = new TokenCheck(
    () => new Promise((resolve, reject) => reads.push({ resolve, reject })),
  );
  tokens.recordStatus(statusAt(10, version));
  return { tokens, reads };
}

test.each(['', 'old.9', 'json.web.99'])('the token "%s" needs no read', async (token) => {
  const { tokens, reads } = atIndex10();
  expect(await tokens.check(token)).toBe(token);
  expect(reads).toEqual([]);
});

test.each(['a.-1', 'a.+99', 'a.99 ', 'a\u012e99', 'a\nb'])(
  'the malformed token %j never reaches etcd',
  async (token) => {
    const { tokens, reads } = atIndex10();
    expect([tokens.isReady(token), await tokens.check(token), reads]).toEqual([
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
  reads[0]?.resolve(statusAt(11));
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
  reads[1]?.resolve(statusAt(12));
  expect(await second).toBe('second.12');
});

test.each([
  ['3.4.23', 'other-member', true],
  ['3.5.2', 'other-member', true],
  ['3.5.3', 'other-member', false],
  ['3.5.21', 'other-member', false],
  ['3.7.4', 'other-member', false],
  ['3.7.4', 'this-member', true],
] as const)('with etcd %s, a new token from %s needs no read: %s', (version, issuer, isReady) => {
  const { tokens } = atIndex10(version);
  tokens.recordLogin('new.11', issuer);
  expect(tokens.isReady('new.11')).toBe(isReady);
});

test('a token needs a read until the member has applied the entry after its index', () => {
  const { tokens } = atIndex10();
  tokens.recordStatus({ ...statusAt(10), raftIndex: 11 });
  expect(tokens.isReady('new.10')).toBe(false);
  tokens.recordStatus(statusAt(11));
  expect(tokens.isReady('new.10')).toBe(true);
});

test('a token stops waiting for the read when a status shows that its login is applied', async () => {
  const { tokens } = atIndex10();
  const passed: string[] = [];
  for (const token of ['first.10', 'second.11'])
    void tokens.check(token).then((checked) => passed.push(checked));
  tokens.recordStatus(statusAt(11));
  await setImmediate();
  expect(passed).toEqual(['first.10']);
});

test('a member that cannot catch up does not get a new token', async () => {
  const { tokens, reads } = atIndex10();
  tokens.recordLogin('new.10', 'other-member');
  const check = tokens.check('new.10');
  await setImmediate();
  reads[0]?.reject(notConnectedError());
  await expect(check).rejects.toThrow('not connected');
});

test('without the right to read the index, only tokens up to the newest login pass', async () => {
  const tokens = new TokenCheck(() => Promise.reject(new Error('user name is empty')));
  tokens.recordLogin('new.11', 'other-member');
  expect([await tokens.check('new.11'), await tokens.check('forged.12')]).toEqual([
    'new.11',
    INVALID_TOKEN,
  ]);
});
