import { jest } from '@jest/globals';
import { CallFailed, retryIfOverloaded } from './honest-client.js';
import { awaitRecovery } from './recovery.js';
import { Violation } from './violation.js';

const OVERLOADED = new CallFailed('KV/Put', 8, 'etcdserver: too many requests');

/** Returns a call that fails with each of these errors, and then succeeds. */
function failingWith(...errors: Error[]): () => Promise<string> {
  return () => {
    const error = errors.shift();
    return error === undefined ? Promise.resolve('done') : Promise.reject(error);
  };
}

afterEach(() => jest.restoreAllMocks());

test('a polite call is retried only after overloaded, and only within its patience', async () => {
  expect(await retryIfOverloaded(failingWith(OVERLOADED), Infinity)).toBe('done');
  await expect(retryIfOverloaded(failingWith(OVERLOADED), -1)).rejects.toBe(OVERLOADED);
  const lost = new CallFailed('KV/Put', null, 'the connection was lost');
  await expect(retryIfOverloaded(failingWith(lost), Infinity)).rejects.toBe(lost);
});

test('calls may fail while the cluster recovers, but no write may be lost', async () => {
  const lost = new Violation('rights', 'a write is lost');
  await expect(awaitRecovery(['a'], failingWith(OVERLOADED, lost), Infinity)).rejects.toBe(lost);
});

test("slow answers at the attacker's address are a violation after 10 s", async () => {
  let nowMs = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const use = (address: string) => Promise.resolve((nowMs += address === 'attacker' ? 6_000 : 5));
  await expect(awaitRecovery(['polite', 'attacker'], use)).rejects.toMatchObject({
    check: 'not-recovered',
    message: 'attacker, after the flood: a few calls take 6000 ms',
  });
  expect(nowMs).toBe(12_005);
});
