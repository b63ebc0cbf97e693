import type { RouterReport } from '../types.js';
import { StartFilter } from './start-filter.js';

const LEADER: RouterReport = { type: 'leader', node: 1, term: 1 };
const SERVES: RouterReport = { type: 'cut-off', reason: null };
const WARNINGS: readonly RouterReport[] = [
  { type: 'cut-off', reason: 'no-leader' },
  { type: 'through-follower', node: 2, leader: 1, term: 1 },
  { type: 'no-leader' },
  { type: 'health', node: 1, health: 'silent', detail: '' },
];

function classify(reports: readonly RouterReport[], now: number): string[] {
  const filter = new StartFilter(0);
  return reports.map((report) => filter.classify(report, now));
}

test('a proxy does not warn while it looks for its first leader, and withdraws no advice that it never gave', () => {
  expect(classify([...WARNINGS, LEADER, SERVES], 5_000).join()).toBe(
    'hide,hide,hide,no-warning,show,hide',
  );
});

test('a real problem of a node is shown during the start', () => {
  const full: RouterReport = { type: 'health', node: 1, health: 'disk-full', detail: '' };
  expect(classify([full], 0)).toEqual(['show']);
});

test('all reports are shown after the first leader, or after a minute', () => {
  expect(new Set(classify([LEADER, ...WARNINGS, SERVES], 0))).toEqual(new Set(['show']));
  expect(new Set(classify([...WARNINGS, SERVES], 60_000))).toEqual(new Set(['show']));
});
