import { InvalidArgumentError } from 'commander';
import { parseDurationMs, parseLeaseId, parseSeconds, parseWholeNumber } from './option-values.js';

test('times are converted from their units', () => {
  expect(['500ms', '5s'].map(parseDurationMs)).toEqual([500, 5_000]);
  expect(['7', '5m', '1d'].map(parseSeconds)).toEqual([7, 300, 86_400]);
});

test('a lease id keeps all 64 bits', () => {
  expect(['-5', '9223372036854775807'].map(parseLeaseId)).toEqual([-5, 2n ** 63n - 1n]);
});

test.each([
  ['1e3', parseWholeNumber],
  ['0', parseLeaseId],
  ['9223372036854775808', parseLeaseId],
  ['5', parseDurationMs],
  ['0s', parseSeconds],
])('%s is refused', (text, parse) => {
  expect(() => parse(text)).toThrow(InvalidArgumentError);
});
