import fc from 'fast-check';
import { clampTime, formatTime, parseTime } from './time.js';
import { upTo } from '#testing/jest/size.js';

test('any clock gives the text of toISOString, which reads back', () => {
  const days = fc.nat(2_932_896).map((day) => day * 86_400_000);
  const clocks = fc.oneof(fc.double(), fc.integer({ min: 0, max: 5e12 }), days);
  fc.assert(
    fc.property(clocks, (clockMs) => {
      const timeMs = clampTime(clockMs) ?? NaN;
      const text = new Date(timeMs).toISOString();
      expect([parseTime(text), formatTime(timeMs)]).toEqual([timeMs, text]);
    }),
    { numRuns: upTo(5_000) },
  );
});

test.each([
  '',
  'now',
  '2100-02-29T00:00:00.000Z',
  '2026-01-01T24:00:00.000Z',
  '1969-12-31T00:00:00.000Z',
  '2026-01-01T00:00:00Z',
])('%j is not a time', (text) => expect(parseTime(text)).toBe(-1));
