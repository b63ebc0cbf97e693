import { checkValidity, mergeWarnings, type Validity } from './certificate-expiry.js';

const DAY_MS = 86_400_000;
const lasting = (days: number): Validity => ({
  startsAt: 0,
  expiresAt: days * DAY_MS,
  maker: 'certs',
});

test.each([
  [365, 335],
  [90, 60],
  [30, 20],
  [3, 2],
])('a certificate of %i days warns after %i days', (days, quietDays) => {
  expect(checkValidity('ada', lasting(days), quietDays * DAY_MS - 1)).toBeUndefined();
  expect(checkValidity('ada', lasting(days), quietDays * DAY_MS)?.lifetimeDays).toBe(days);
});

test('merged warnings have the first end, and name each holder once', () => {
  const warn = (holder: string, days: number) => checkValidity(holder, lasting(days), 80 * DAY_MS);
  const merged = mergeWarnings([
    warn('ada', 95),
    warn('bob', 90),
    warn('ada', 99),
    warn('cy', 365),
  ]);
  expect(merged).toMatchObject({ holders: ['ada', 'bob'], expiresAt: 90 * DAY_MS });
});
