/** Formats the results of the smoke test for people. */
import type { SmokeReport } from './smoke.js';

export function smokeLines(report: SmokeReport): readonly string[] {
  const { record, verdict, files, reasons } = report;
  const counters: readonly (readonly [string, string])[] = [
    [
      'writes acknowledged',
      `${record.writesAcknowledged} (${Math.round(report.writesPerSecond)}/s before the kill)`,
    ],
    [
      'reads',
      `${record.reads}, of which ${record.staleReads.length} did not see an acknowledged write`,
    ],
    ['outage', `${Math.round(report.outageMs)} ms (longest time without an acknowledged write)`],
    ['failed', String(record.failures.length)],
    ['lost', String(verdict.lost.length)],
    ['doubled', String(verdict.doubled.length)],
    [
      'snapshot',
      files === null ? 'not equal' : `${files.path}, ${files.size} bytes, equal on all nodes`,
    ],
    ...(files === null ? [] : ([['sha256', files.sha256]] as const)),
  ];
  return [
    ...counters.map(([name, value]) => `  ${name.padEnd(20)} ${value}`),
    ...(reasons.length === 0
      ? ['smoke: passed']
      : reasons.map((reason) => `smoke: FAILED: ${reason}`)),
  ];
}
