/**
 * The results of a comparison as a table. Each value is the median of the rounds; brackets have the lowest and the
 * highest.
 */
import type { Row } from './comparison.js';

const CLIENTS = { relevo: 'own client', etcd: 'etcd API', go: 'Go client' } as const;

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? NaN) + (sorted[sorted.length >> 1] ?? NaN)) / 2;
}

/** Formats a number with at least three digits, and no more than two after the point. */
export function formatNumber(value: number): string {
  const digits = value >= 100 ? 0 : value >= 10 ? 1 : 2;
  return Number.isFinite(value)
    ? value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits })
    : '-';
}

export const systemOf = ({ subject, client }: Row): string =>
  subject.startsWith('etcd') && client === 'etcd' ? subject : `${subject}, ${CLIENTS[client]}`;

/** The rate in each round, divided by etcd's in that round. Empty for etcd itself, and if etcd was not measured. */
export function ratiosOf(row: Row, rows: readonly Row[]): number[] {
  const client = row.client === 'go' ? 'go' : 'etcd';
  const etcd = rows.find(
    (each) => each.title === row.title && each.subject === 'etcd' && each.client === client,
  );
  if (etcd === undefined || etcd === row) return [];
  return row.rounds.map(({ rate }, round) => rate / (etcd.rounds[round]?.rate ?? NaN));
}

/** A table in Markdown, with aligned columns. The first line is its head. */
function markdown([head = [], ...body]: readonly (readonly string[])[]): string {
  const widths = head.map((_, at) =>
    Math.max(...[head, ...body].map((line) => line[at]?.length ?? 0)),
  );
  return [head, widths.map((width) => '-'.repeat(width)), ...body]
    .map((line) => `| ${line.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`)
    .join('\n');
}

export function formatTable(rows: readonly Row[]): string {
  const head = [
    'case',
    'system',
    'per second',
    'x etcd',
    'p50, p99, p99.9 ms',
    'failed',
    'CPU µs per operation',
    'per second, a core each',
  ];
  return markdown([
    head,
    ...rows.map((row, at) => [
      rows[at - 1]?.title === row.title ? '' : row.title,
      ...cellsOf(row, rows),
    ]),
  ]);
}

function cellsOf(row: Row, rows: readonly Row[]): string[] {
  const { rounds, processes } = row;
  const cpuUs = processes.map((_, at) => median(rounds.map((round) => round.cpuUs[at] ?? NaN)));
  const cpuOf = (name: string): string =>
    `${name} ${cpuUs
      .filter((_, at) => processes[at] === name)
      .map(formatNumber)
      .join(' ')}`;
  return [
    systemOf(row),
    spread(rounds.map(({ rate }) => rate)),
    spread(ratiosOf(row, rows)),
    (['p50', 'p99', 'p999'] as const)
      .map((name) => formatNumber(median(rounds.map((round) => round[name]))))
      .join(', '),
    String(rounds.reduce((sum, { failed }) => sum + failed, 0)),
    [...new Set(processes)].map(cpuOf).join(', '),
    // The busiest server limits the rate.
    formatNumber(1e6 / Math.max(...cpuUs.slice(1))),
  ];
}

function spread(values: readonly number[]): string {
  if (values.length <= 1) return values.map(formatNumber).join();
  return `${formatNumber(median(values))} (${formatNumber(Math.min(...values))} to ${formatNumber(Math.max(...values))})`;
}
