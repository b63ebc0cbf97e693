import { emptyRequest, RequestKind } from '#core/envelope/frames.js';
import { rateForDebt, WriteThrottle } from './write-throttle.js';

function newThrottle(bytesPerSecond: number) {
  const throttle = new WriteThrottle();
  throttle.setRate('snapshot', bytesPerSecond);
  const add = (id: number, bytes: number, now = 0, expiresAt = Infinity): void => {
    const source = { connection: 1, id, session: 0, sequence: 0 };
    const request = emptyRequest(id, RequestKind.write);
    throttle.add({ source, request, bytes, expiresAt }, now);
  };
  /** Returns `id@time` for each write. */
  const drain = (): string[] =>
    Array.from({ length: throttle.size }, () => {
      const now = throttle.nextTurnAt;
      return `${throttle.take(now, false)?.source.id ?? 'none'}@${now}`;
    });
  return { throttle, add, drain };
}

test('writes leave in the order of their arrival, each when the rate has paid for it', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 1_000);
  add(2, 10, 500);
  expect(throttle.take(999, false)).toBeNull();
  expect(drain()).toEqual(['1@1000', '2@1010']);
});

test('a keep-alive passes the writes, the rate and a full window', () => {
  const { throttle, add } = newThrottle(1_000);
  add(1, 1_000);
  add(2, 0);
  expect(throttle.take(0, true)).toMatchObject({ source: { id: 2 } });
  expect(throttle.take(5_000, true)).toBeNull();
});

test('the lowest rate applies, and without a rate nothing waits', () => {
  const { throttle, add, drain } = newThrottle(2_000);
  throttle.setRate('follower', 1_000);
  add(1, 100);
  expect(throttle.nextTurnAt).toBe(100);
  throttle.setRate('follower', Infinity);
  throttle.setRate('snapshot', Infinity);
  expect([drain(), throttle.isActive]).toEqual([['1@0'], false]);
});

test('the queue keeps what it has earned when a write times out, so that the next one succeeds', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 1_000, 0, 700);
  add(2, 1_000, 600, 1_300);
  expect(throttle.takeExpired(700)).toMatchObject([{ source: { id: 1 } }]);
  expect(drain()).toEqual(['2@1000']);
});

test('a closed window is not followed by a burst', () => {
  const { throttle, add, drain } = newThrottle(1_000);
  add(1, 100);
  add(2, 100);
  throttle.pause(5_000);
  expect(drain()).toEqual(['1@5000', '2@5100']);
});

test('the rate falls as the debt grows, and never reaches 0', () => {
  const rates = [0, 2_048, 3_072, 3_584, 4_096, 9_999].map((debt) => rateForDebt(debt, 4_096));
  expect(rates).toEqual([Infinity, Infinity, 128, 32, 1, 1]);
});
