import { emptyRequest, RequestKind } from '../../../core/session/frames.js';
import { rateForDebt, WriteThrottle } from './write-throttle.js';

function newThrottle(bytesPerSecond: number) {
  const throttle = new WriteThrottle();
  throttle.setRate('snapshot', bytesPerSecond);
  const add = (id: number, flow: string, bytes: number, now = 0, expiresAt = Infinity): void => {
    const origin = { connection: 1, id, session: 0, sequence: 0 };
    const request = emptyRequest(id, RequestKind.write);
    throttle.add({ origin, request, flow, bytes, expiresAt }, now);
  };
  /** Returns `id@time` for each write. */
  const drain = (): string[] =>
    Array.from({ length: throttle.size }, () => {
      const now = throttle.nextTurnAt;
      return `${throttle.take(now)?.origin.id ?? 'none'}@${now}`;
    });
  return { throttle, add, drain };
}

test('a small write passes the large ones of others, but not those of its own flow', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 'busy', 1_000);
  add(2, 'busy', 10);
  add(3, 'polite', 10, 500);
  expect(throttle.take(519)).toBeNull();
  expect(drain()).toEqual(['3@520', '1@1010', '2@1020']);
});

test('the lowest rate applies, and without a rate nothing waits', () => {
  const { throttle, add, drain } = newThrottle(2_000);
  throttle.setRate('follower', 1_000);
  add(1, 'a', 100);
  expect(throttle.nextTurnAt).toBe(100);
  throttle.setRate('follower', Infinity);
  throttle.setRate('snapshot', Infinity);
  expect([drain(), throttle.isActive]).toEqual([['1@0'], false]);
});

test('a flow keeps what it has earned when a write times out, so that the next one succeeds', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 'a', 1_000, 0, 700);
  add(2, 'a', 1_000, 600, 1_300);
  expect(throttle.takeExpired(700)).toMatchObject([{ origin: { id: 1 } }]);
  expect(drain()).toEqual(['2@1000']);
});

test('a closed window is not followed by a burst', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 'a', 100);
  add(2, 'a', 100);
  throttle.pause(5_000);
  expect(drain()).toEqual(['1@5000', '2@5100']);
});

test('the rate falls as the debt grows, and never reaches 0', () => {
  const rates = [0, 2_048, 3_072, 3_584, 4_096, 9_999].map((debt) => rateForDebt(debt, 4_096));
  expect(rates).toEqual([Infinity, Infinity, 128, 32, 1, 1]);
});
