import { parseMoment } from './moment.js';

test.each([
  ['42', 42],
  ['2026-11-26T19:30:00.250Z', new Date(Date.UTC(2026, 10, 26, 19, 30, 0, 250))],
  ['2026-11-26T19:30+02', new Date(Date.UTC(2026, 10, 26, 17, 30))],
  ['2026-11-26T19:30:00-0130', new Date(Date.UTC(2026, 10, 26, 21))],
  ['2026-11-26 19:30', new Date(2026, 10, 26, 19, 30)],
  ['2026-11-26', new Date(2026, 10, 26)],
])('%s is a moment', (text, moment) => expect(parseMoment(text)).toEqual(moment));

test('an age counts back from now', () => {
  const before = Date.now();
  const now = Number(parseMoment('10m')) + 600_000;
  expect(before <= now && now <= Date.now()).toBe(true);
});

test.each(['', '-1', '1.5', '10 x', '0s', 'May 5', '2026-02-30', '2026-11-26T25:00', '999999999d'])(
  '%j is refused',
  (text) => expect(() => parseMoment(text)).toThrow('Expected a revision'),
);
