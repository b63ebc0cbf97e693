/** A result of a measurement, its target, and whether it meets the target. */
import Table from 'cli-table3';

export interface Finding {
  /** Describes the measurement. */
  readonly what: string;
  readonly result: string;
  readonly target: string;
  /** Whether the result meets the target, or null if there is no target. */
  readonly isMet: boolean | null;
}

export function findingsTable(findings: readonly Finding[]): string {
  const table = new Table({
    head: ['what', 'result', 'target', 'met'],
    style: { head: [], border: [] },
    colWidths: [62, 44, 14, 6],
    wordWrap: true,
  });
  for (const { what, result, target, isMet } of findings) {
    table.push([what, result, target, isMet === null ? '' : isMet ? 'yes' : 'NO']);
  }
  return table.toString();
}
