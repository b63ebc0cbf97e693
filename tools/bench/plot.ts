/** Draws the results of a comparison as SVG: one bar for each system and case. Each case has its own scale. */
import type { Row } from './comparison.js';
import { formatNumber, median, ratiosOf, systemOf } from './table.js';

const WIDTH = 760;
const LEFT = 170;
const BAR_WIDTH_MAX = 430;
const LINE = 22;
const COLORS = { relevo: '#0b6bcb', etcd: '#5aa9e6', go: '#2a9d8f' } as const;
const ETCD_COLOR = '#a0a7b0';

/** Returns the SVG text. The bars show `measure`, and the description of the `machine` is the footer. */
export function drawPlot(rows: readonly Row[], measure: 'rate' | 'p99', machine: string): string {
  const valuesOf = ({ rounds }: Row): number[] => rounds.map((round) => round[measure]);
  const heading = measure === 'rate' ? 'Operations per second' : 'Latency in ms, 99th percentile';
  const parts = [
    text(
      16,
      28,
      `${heading}: median, lowest and highest round`,
      'font-size="16" font-weight="600"',
    ),
  ];
  let y = 28;
  for (const title of new Set(rows.map((row) => row.title))) {
    const group = rows.filter((row) => row.title === title);
    const scale = BAR_WIDTH_MAX / Math.max(...group.flatMap(valuesOf));
    y += LINE + 10;
    parts.push(text(16, y, title, 'font-weight="600"'));
    for (const row of group) {
      y += LINE;
      parts.push(
        ...bar(row, valuesOf(row), measure === 'rate' ? ratiosOf(row, rows) : [], scale, y),
      );
    }
  }
  const height = y + 48;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" font-family="system-ui, sans-serif" font-size="13" fill="#1f2328">`,
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    ...parts,
    text(16, height - 14, machine, 'font-size="12" fill="#59636e"'),
    '</svg>\n',
  ].join('\n');
}

function bar(
  row: Row,
  values: readonly number[],
  ratios: readonly number[],
  scale: number,
  y: number,
): string[] {
  const x = (value: number): number => Math.round(LEFT + value * scale);
  const [low, high] = [x(Math.min(...values)), x(Math.max(...values))];
  const color = row.subject.startsWith('etcd') ? ETCD_COLOR : COLORS[row.client];
  const ratio = ratios.length === 0 ? '' : ` (${formatNumber(median(ratios))} x)`;
  return [
    text(LEFT - 8, y, systemOf(row), 'text-anchor="end"'),
    `<rect x="${LEFT}" y="${y - 13}" width="${x(median(values)) - LEFT}" height="16" fill="${color}"/>`,
    `<path d="M${low} ${y - 9}v8m0 -4H${high}m0 -4v8" stroke="#1f2328"/>`,
    text(high + 8, y, formatNumber(median(values)) + ratio),
  ];
}

function text(x: number, y: number, content: string, style = ''): string {
  return `<text x="${x}" y="${y}" ${style}>${content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}
