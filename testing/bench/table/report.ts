/** Formats the measured rows as one Markdown table. */
import { formatNumber, formatTable, type Sample } from '../report.js';
import { compareRounds, quartiles } from '../turns.js';
import type { RowSamples } from './measurement.js';

export type Measured = readonly [title: string, samples: RowSamples];

/** The multiples refer to etcd, or to the first system if etcd is not among `names`. */
export function formatRows(names: readonly string[], rows: readonly Measured[]): string {
  const baseline = names.includes('etcd') ? 'etcd' : (names[0] ?? '');
  const others = names.filter((name) => name !== baseline);
  const multiple = (samples: RowSamples, name: string): number =>
    compareRounds(valuesOf(samples, name, 'rate'), valuesOf(samples, baseline, 'rate')).median;
  const median = (samples: RowSamples, name: string, field: Field): string =>
    formatNumber(quartiles(valuesOf(samples, name, field)).median);
  const header = [
    '',
    `${baseline}, per second`,
    ...others.map((name) => `${name}, multiple`),
    ...names.map((name) => `${name}, processor µs`),
    'failed',
  ];
  /** Leaves out the rows that have no multiple. */
  const summary = (title: string, summarize: (values: number[]) => number): string[] => [
    `**${title}**`,
    '',
    ...others
      .map((name) => rows.map(([, samples]) => multiple(samples, name)).filter(Number.isFinite))
      .map((multiples) => formatMultiple(summarize(multiples))),
    ...names.map(() => ''),
    '',
  ];
  return formatTable([
    header,
    header.map((_, at) => (at === 0 ? '---' : '--:')),
    ...rows.map(([title, samples]) => [
      title,
      median(samples, baseline, 'rate'),
      ...others.map((name) => formatMultiple(multiple(samples, name))),
      ...names.map((name) => median(samples, name, 'cpuUs')),
      describeFailures(samples),
    ]),
    summary('geometric mean', geometricMean),
    summary('median', (multiples) => quartiles(multiples).median),
  ]);
}

type Field = keyof Sample;

const valuesOf = (samples: RowSamples, name: string, field: Field): number[] =>
  (samples.get(name) ?? []).map((sample) => sample[field] ?? NaN);

const formatMultiple = (value: number): string => (Number.isFinite(value) ? value.toFixed(2) : '');

function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}

function describeFailures(samples: RowSamples): string {
  return [...samples]
    .map(([name, rounds]) => ({ name, count: rounds.reduce((sum, { failed }) => sum + failed, 0) }))
    .filter(({ count }) => count > 0)
    .map(({ name, count }) => `${name}: ${count}`)
    .join(', ');
}
