import { jest } from '@jest/globals';
import { PollingLogins } from './polling-logins.js';

const pass = () => Promise.resolve(true);
const refuse = () => Promise.resolve(false);

let logins: PollingLogins;
beforeEach(async () => {
  jest.useFakeTimers();
  logins = new PollingLogins();
  await logins.authorise('root', pass);
});
afterEach(() => void jest.useRealTimers());

/** Polls four times a second, and returns the last result. */
async function pollFor(ms: number, check: () => Promise<boolean>): Promise<unknown> {
  let result: unknown;
  for (let passedMs = 0; passedMs < ms; passedMs += 250) {
    await jest.advanceTimersByTimeAsync(250);
    result = await logins.authorise('root', check).catch(String);
  }
  return result;
}

test('a login is checked once a second, and admits no other one', async () => {
  const check = jest.fn(pass);
  expect(await pollFor(5_000, check)).toBe(true);
  expect(check).toHaveBeenCalledTimes(5);
  expect(await logins.authorise('eve', refuse)).toBe(false);
});

test('no poll waits for a slow check', async () => {
  expect(await pollFor(5_000, () => new Promise(() => undefined))).toBe(true);
});

test.each([
  ['is refused', refuse, false],
  ['cannot be checked', () => Promise.reject(new Error('no answer')), 'Error: no answer'],
])('the polls fail within two seconds if their login %s', async (_, check, result) => {
  expect(await pollFor(1_250, check)).toBe(result);
});
