import { formatReport, type Measured, type Sample } from './report.js';

const rounds = (rates: number[], more: Partial<Sample> = {}): Sample[] =>
  rates.map((rate) => ({ rate, cpuUs: 50, failed: 0, ...more }));

const measured = (
  name: string,
  samples: Record<string, Sample[]>,
  hasColdStart = true,
): Measured => ({
  row: { name, title: 'work' },
  samples: new Map(Object.entries(samples)),
  hasColdStart,
});

const linesOf = (rows: Measured[], showsDetails = false): string[] =>
  formatReport(rows, showsDetails).replaceAll(/ +/g, ' ').split('\n');

test('the report has multiples of etcd, cold and warm apart, their means over the served rows, and the failures', () => {
  const put = measured('put', {
    '.': rounds([800, 1_600], { coldRate: 100, isSteady: false }),
    etcd: rounds([100, 200], { coldRate: 100, failed: 1 }),
    consul: rounds([50, 100]),
  });
  const get = measured('get', {
    '.': rounds([40, 60], { coldRate: 25 }),
    etcd: rounds([100, 100], { coldRate: 100 }),
  });

  expect(linesOf([put, get])).toEqual([
    '| row | work | figure | . | etcd | consul | . / etcd | consul / etcd |',
    '| --- | --- | --- | --: | --: | --: | --: | --: |',
    '| `put` | work | per second | 1,200+ (100) | 150 (100) | 75.0 | 8.00 (8.00 to 8.00) | 0.50 (0.50 to 0.50) |',
    '| | | failed requests | 0 | 2 | 0 | | |',
    '| `get` | work | per second | 50.0 (25.0) | 100 (100) | | 0.50 (0.45 to 0.55) | |',
    '| | **geometric mean** | | | | | 2.00 | |',
    '| | **median** | | | | | 4.25 | |',
    '| | **geometric mean, cold** | | | | | 0.50 | |',
  ]);
});

test('without etcd, the first system is the baseline, and a used cluster has no cold rate', () => {
  const row = measured(
    'put',
    { old: rounds([100], { coldRate: 1 }), new: rounds([200], { cpuUs: 25 }) },
    false,
  );
  expect(linesOf([row], true).slice(2)).toEqual([
    '| `put` | work | per second | 100 | 200 | 2.00 (2.00 to 2.00) |',
    '| | | processor time per request, µs | 50.0 | 25.0 | 0.50 (0.50 to 0.50) |',
  ]);
});

test('a wait has its range, because a median hides a rare pause', () => {
  const waits = [120, 4_000, 110].map((killWaitMs) => ({ killWaitMs, failed: 0 }));
  expect(linesOf([measured('replay', { '.': waits })]).at(-1)).toBe(
    '| `replay` | work | longest wait after SIGKILL, ms | 120 (110 to 4,000) |',
  );
});
