/** Formats the measured rows as one Markdown table, with a column for each system and for its multiple. */
import type { Row } from './row.js';
import { compareRounds, quartiles, type Quartiles } from './turns.js';

interface Figure {
  readonly label: string;
  /** It appears only on request. */
  readonly isDetail?: true;
  /** Such a time is either short or long, so a median hides much. The report also shows its range. */
  readonly isWait?: true;
}

const FIGURES = {
  rate: { label: 'per second' },
  pauseMs: { label: 'pause, ms', isWait: true },
  stopWaitMs: { label: 'longest wait after SIGTERM, ms', isWait: true },
  stopControlMs: { label: 'the same with two ready followers', isWait: true },
  killWaitMs: { label: 'longest wait after SIGKILL, ms', isWait: true },
  killControlMs: { label: 'the same with two ready followers', isWait: true },
  rolloutSeconds: { label: 'time until all have it, s', isWait: true },
  listRate: { label: 'lists per second' },
  p99Ms: { label: 'p99, ms', isDetail: true },
  listP99Ms: { label: 'p99 of the lists, ms', isDetail: true },
  cpuUs: { label: 'processor time per request, µs', isDetail: true },
  leaderCpuUs: { label: 'of the leader', isDetail: true },
  followerCpuUs: { label: 'of each follower', isDetail: true },
  proxyCpuUs: { label: 'of the proxy', isDetail: true },
  memoryMiB: { label: 'resident memory, MiB', isDetail: true },
  nodeMemoryMiB: { label: 'of each node', isDetail: true },
  proxyMemoryMiB: { label: 'of the proxy', isDetail: true },
  watchStreams: { label: 'watch streams at etcd' },
  watchMemoryMiB: { label: "the nodes' memory for the watches, MiB" },
} as const satisfies Record<string, Figure>;

type Field = keyof typeof FIGURES | 'coldRate';

/** The result of one turn. `failed` counts requests. */
export type Sample = { readonly failed: number; readonly isSteady?: boolean } & Partial<
  Record<Field, number | undefined>
>;

export interface Measured {
  readonly row: Pick<Row, 'name' | 'title'>;
  /** The rounds of each system that can serve the row, by its name. */
  readonly samples: ReadonlyMap<string, readonly Sample[]>;
  /** Whether the clusters were new, so that the warm-up began cold. */
  readonly hasColdStart: boolean;
}

/** The multiples refer to etcd, or else to the first system. */
export function formatReport(rows: readonly Measured[], showsDetails: boolean): string {
  const names = [...new Set(rows.flatMap(({ samples }) => [...samples.keys()]))];
  const baseline = names.includes('etcd') ? 'etcd' : (names[0] ?? '');
  const others = names.filter((name) => name !== baseline);
  const ratios = (row: Measured, name: string, field: Field) =>
    compareRounds(valuesOf(row, name, field), valuesOf(row, baseline, field));

  const linesOf = (row: Measured): string[][] => {
    const figures = Object.entries<Figure>(FIGURES) as [Field, Figure][];
    const lines = figures
      .filter(([, { isDetail }]) => showsDetails || !isDetail)
      .map(([field, figure]) => [
        figure.label,
        ...names.map((name) => formatCell(row, name, field, figure)),
        ...others.map((name) => formatRatio(ratios(row, name, field))),
      ])
      .filter(([, ...cells]) => cells.some((cell) => cell !== ''));
    const failures = names.map((name) =>
      valuesOf(row, name, 'failed').reduce((sum, each) => sum + each, 0),
    );
    if (failures.some((count) => count > 0))
      lines.push(['failed requests', ...failures.map(String), ...others.map(() => '')]);
    const { name, title } = row.row;
    return lines.map((line, at) => [...(at === 0 ? [`\`${name}\``, title] : ['', '']), ...line]);
  };
  /** Leaves out the rows that have no multiple. */
  const summary = (
    title: string,
    field: Field,
    summarize: (values: number[]) => number,
  ): string[][] => {
    const cells = others
      .map((name) => rows.map((row) => ratios(row, name, field).median).filter(Number.isFinite))
      .map((multiples) => (multiples.length > 1 ? summarize(multiples).toFixed(2) : ''));
    return cells.join('') === ''
      ? []
      : [['', `**${title}**`, '', ...names.map(() => ''), ...cells]];
  };

  const header = [
    'row',
    'work',
    'figure',
    ...names,
    ...others.map((name) => `${name} / ${baseline}`),
  ];
  return formatTable([
    header,
    header.map((_, at) => (at < 3 ? '---' : '--:')),
    ...rows.flatMap(linesOf),
    ...summary('geometric mean', 'rate', geometricMean),
    ...summary('median', 'rate', (multiples) => quartiles(multiples).median),
    ...summary('geometric mean, cold', 'coldRate', geometricMean),
  ]);
}

function valuesOf(
  { samples, hasColdStart }: Measured,
  name: string,
  field: Field | 'failed',
): number[] {
  const rounds = samples.get(name) ?? [];
  // The warm-up of a fault has a rate too, but that is not what its row measures.
  if (field === 'coldRate' && !(hasColdStart && rounds[0]?.rate !== undefined)) return [];
  return rounds.map((sample) => sample[field] ?? NaN);
}

function formatCell(row: Measured, name: string, field: Field, { isWait }: Figure): string {
  const values = valuesOf(row, name, field);
  const median = formatNumber(quartiles(values).median);
  if (median === '') return '';
  if (isWait)
    return `${median} (${formatNumber(Math.min(...values))} to ${formatNumber(Math.max(...values))})`;
  if (field !== 'rate') return median;
  const mark = row.samples.get(name)?.[0]?.isSteady === false ? '+' : '';
  const cold = formatNumber(valuesOf(row, name, 'coldRate')[0] ?? NaN);
  return cold === '' ? median + mark : `${median}${mark} (${cold})`;
}

function formatRatio({ low, median, high }: Quartiles): string {
  if (!Number.isFinite(median)) return '';
  return `${median.toFixed(2)} (${low.toFixed(2)} to ${high.toFixed(2)})`;
}

function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}

function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return '';
  return value >= 100 ? Math.round(value).toLocaleString('en-US') : value.toPrecision(3);
}

function formatTable(rows: readonly (readonly string[])[]): string {
  const pad = (cell: string, at: number): string =>
    cell.padEnd(Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  return rows.map((row) => `| ${row.map(pad).join(' | ')} |`).join('\n');
}
