import { ConnectTimeout } from './connect-timeout.js';

test('the timeout doubles up to 20 s while it is too short, and then follows the delay', () => {
  const timeout = new ConnectTimeout(2_000);
  const next = [2_000, 4_000, 8_000, 16_000, 3_000, 1].map((waitMs) => {
    timeout.record(waitMs);
    return timeout.ms;
  });
  expect(next).toEqual([4_000, 8_000, 16_000, 20_000, 6_000, 2_000]);
});
