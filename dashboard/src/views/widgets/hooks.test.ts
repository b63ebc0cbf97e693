import { choosePauseMs, NO_REFRESH } from './hooks.js';

test('a slow read is repeated less often', () => {
  expect(choosePauseMs(1_000, 10)).toBe(1_000);
  expect(choosePauseMs(1_000, 500)).toBe(2_000);
  expect(choosePauseMs(NO_REFRESH, 500)).toBe(NO_REFRESH);
});

test('a read that has waited through an outage is soon repeated', () => {
  expect(choosePauseMs(1_000, 8_000)).toBe(3_000);
});
