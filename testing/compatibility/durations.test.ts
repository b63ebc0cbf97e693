/** All places share one grammar for durations. The forms that each place promises must keep their meaning. */
import { jest } from '@jest/globals';
import fc from 'fast-check';
import { duration } from '#runtime/config/parsers.js';
import { parseMoment } from '#services/client/cli/moment.js';
import {
  parseDurationMs,
  parseSeconds,
  parseWholeSeconds,
} from '#services/client/cli/option-values.js';
import { Line } from '#simulator/scenarios/language/line.js';
import { splitWords } from '#simulator/scenarios/language/tokenizer.js';

const NOW_MS = Date.UTC(2027, 0);
/** A place that needs no unit counts in seconds. */
const UNIT_MS: Record<string, number> = {
  '': 1e3,
  ms: 1,
  s: 1e3,
  m: 6e4,
  min: 6e4,
  h: 36e5,
  d: 864e5,
};

function settingMs(text: string): number {
  const ms = duration(1, Infinity).parse(text);
  if (ms === null) throw new Error('expected a time');
  return ms;
}

function scenarioMs(text: string): number {
  const line = new Line('test', 1, splitWords('test', 1, text), text.length);
  const ms = line.durationMs();
  line.expectEnd();
  return ms;
}

const PLACES: [name: string, promised: RegExp, toMs: (text: string) => number][] = [
  ['a setting', /^ ?\d{1,9}( ?ms|(\.\d{1,3})? ?[smh]) ?$/, settingMs],
  ['--wait', /^\d{1,9}(ms|s)$/, parseDurationMs],
  ['a lease', /^\d{1,10}[smhd]?$/, (text) => 1_000 * parseWholeSeconds(text)],
  ['a key or sleep', /^\d{1,10}(\.\d+)?(ms|[smhd])?$/, (text) => 1_000 * parseSeconds(text)],
  ['an age', /^\d{1,4}[smhd]$/, (text) => NOW_MS - Number(parseMoment(text))],
  ['a scenario', /^\d+(\.\d+)? ?(ms|s|min)$/, scenarioMs],
];

beforeEach(() => void jest.spyOn(Date, 'now').mockReturnValue(NOW_MS));
afterEach(() => void jest.restoreAllMocks());

describe.each(PLACES)('%s', (_, promised, toMs) => {
  test('keeps the meaning of its forms', () => {
    const texts = fc.stringMatching(promised).filter((text) => parseFloat(text) > 0);
    fc.assert(
      fc.property(texts, (text) => {
        const expectedMs = parseFloat(text) * (UNIT_MS[text.replace(/[^a-z]/g, '')] ?? NaN);
        expect(toMs(text) / expectedMs).toBeCloseTo(1, 13);
      }),
    );
  });

  test('takes every unit, a fraction and a space', () => {
    for (const text of ['43200000ms', '43200s', '720m', '720 min', '12h', '0.5d'])
      expect(toMs(text)).toBe(43_200_000);
  });

  test('refuses other texts', () => {
    for (const text of ['', 's', '-1s', '1e3s', '1w', '1M', '1m30s', '1 constructor'])
      expect(() => toMs(text)).toThrow(/expected/i);
  });
});

test('a number without a unit is refused where there is no default unit', () => {
  for (const toMs of [settingMs, parseDurationMs, scenarioMs])
    expect(() => toMs('5')).toThrow(/expected/i);
});
