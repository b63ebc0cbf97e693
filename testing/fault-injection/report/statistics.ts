/** The report of a run: a few lines on the terminal, a page of statistics, and a picture. */
import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import type { Evidence } from '../checks/index.js';
import { isAcknowledgedWrite, longestPausesMs, type RecordedCall } from '../load/record.js';
import { quantile, slicesOf } from './series.js';
import { timelineSvg } from './timeline.js';
import { longestWaitsMs, waitTable } from './waits.js';

const SLICE_MS = 250;

interface Result {
  readonly name: string;
  /** The command that repeats the run. */
  readonly replay: string;
  readonly directory: string;
  readonly evidence: Evidence;
  readonly violations: readonly string[];
  /** The table of peak memory, if the processes had limits. */
  readonly memory: string | undefined;
}

export function report(result: Result): void {
  const { name, replay, directory, evidence, violations, memory } = result;
  const { row, calls, events, startMs, endMs } = evidence;
  const title = `${name}, seed ${row.seed}`;
  const slices = slicesOf(calls, startMs, endMs, SLICE_MS);
  const summary = `${title}: ${summaryOf(result)}`;
  const faults = [...faultTable(evidence), '', ...waitTable(evidence)].join('\n').trimEnd();
  const sections = [
    `# ${title}`,
    summary,
    '![Timeline](timeline.svg)',
    `\`${replay}\` repeats the faults in the same order. The elections differ from run to run.`,
    `Machine: ${cpus().length} x ${cpus()[0]?.model ?? 'unknown'}, Node ${row.node || process.versions.node}`,
    ...violations.map((text) => `## Violation\n\n~~~\n${text}\n~~~`),
    `## Latency of answered calls, ms\n\n${latencyTable(calls).join('\n')}`,
    `## Failed calls\n\n${failureTable(calls).join('\n')}`,
    `## Faults\n\n${faults}`,
    ...(memory === undefined
      ? []
      : [
          `## Memory\n\nEach node and proxy had ${row.memory} MiB and ${row.cores} cores.\n\n${memory}`,
        ]),
    `## In order\n\n${eventTable(evidence).join('\n')}`,
  ];
  writeFileSync(join(directory, 'statistics.md'), `${sections.join('\n\n')}\n`);
  const picture = timelineSvg({ title, slices, sliceMs: SLICE_MS, events, startMs });
  writeFileSync(join(directory, 'timeline.svg'), picture);
  if (memory !== undefined) console.log(`${memory}\n`);
  console.log([faults, ...violations, `The report is in ${directory}`, summary].join('\n'));
}

function summaryOf({ evidence: { row, calls, events, recoveredMs }, violations }: Result): string {
  const count = (outcome: RecordedCall['outcome']): number =>
    calls.filter((call) => call.outcome === outcome).length;
  const writes = calls.filter(isAcknowledgedWrite).length;
  const load = `${count('ok')} calls answered (${writes} writes), ${count('none')} not done, ${count('unknown')} unknown; `;
  return (
    `${row.clients.length === 0 ? '' : load}${events.length} faults, ready ${Math.round(recoveredMs)} ms after the last; ` +
    `checks: ${row.checks.join(', ') || 'those of the case'}; ${violations.length} violations`
  );
}

function latencyTable(calls: readonly RecordedCall[]): string[] {
  const kinds = ['put', 'delete', 'cas', 'add', 'get', 'stale get'] as const;
  const kindOf = ({ action }: RecordedCall): string =>
    action.kind === 'get' && action.stale ? 'stale get' : action.kind;
  const rows = kinds.map((kind) => {
    const sorted = calls
      .filter((call) => call.outcome === 'ok' && kindOf(call) === kind)
      .map(({ invokedAt, returnedAt }) => returnedAt - invokedAt)
      .sort((a, b) => a - b);
    const shares = [0.5, 0.9, 0.99, 0.999].map((share) => quantile(sorted, share).toFixed(1));
    return `| ${kind} | ${sorted.length} | ${shares.join(' | ')} | ${(sorted.at(-1) ?? 0).toFixed(1)} |`;
  });
  return [
    '| | answered | 50 % | 90 % | 99 % | 99.9 % | worst |',
    '| --- |' + ' --: |'.repeat(6),
    ...rows,
  ];
}

function failureTable(calls: readonly RecordedCall[]): string[] {
  const counts = new Map<string, number>();
  for (const { outcome, code, action } of calls) {
    if (outcome === 'ok') continue;
    const name = `${action.kind} | ${outcome === 'none' ? 'not done' : 'unknown'} | ${code}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  const rows = [...counts].sort((a, b) => b[1] - a[1]).map(([name, n]) => `| ${name} | ${n} |`);
  return ['| call | outcome | code | times |', '| --- | --- | --- | --: |', ...rows];
}

/**
 * For each kind of fault: the longest pause of the writes, and the slowest read, in its median and
 * its worst occurrence.
 */
function faultTable({ row, events, calls }: Evidence): string[] {
  const reads = calls.filter(({ action, outcome }) => action.kind === 'get' && outcome === 'ok');
  const spread = (times: number[]): string => {
    times.sort((a, b) => a - b);
    return calls.length === 0
      ? '-'
      : `${Math.round(quantile(times, 0.5))}, ${Math.round(quantile(times, 1))}`;
  };
  const rows = [...new Set(events.map(({ kind }) => kind))].map((kind) => {
    const own = events.filter((event) => event.kind === kind);
    // The longest pause would be the rest of the load.
    const pauses = row.rest > 0 ? '-' : spread(longestPausesMs(calls, own));
    const terms = row.lanes > 0 ? '-' : own.reduce((sum, event) => sum + (event.terms ?? 0), 0);
    return `| ${kind} | ${own.length} | ${pauses} | ${spread(longestWaitsMs(reads, own))} | ${terms} |`;
  });
  return [
    '| fault | times | pause of writes: median, worst ms | slowest read: median, worst ms | new terms |',
    '| --- | --: | --: | --: | --: |',
    ...rows,
  ];
}

function eventTable({ events, calls, startMs }: Evidence): string[] {
  const seconds = (ms: number): string => ((ms - startMs) / 1_000).toFixed(2);
  const ordered = events.toSorted((a, b) => a.fromMs - b.fromMs);
  const waitsMs = longestWaitsMs(calls, ordered).map(Math.round);
  const rows = ordered.map(
    ({ kind, text, fromMs, toMs, terms = '-' }, at) =>
      `| ${seconds(fromMs)} | ${seconds(toMs)} | ${kind} | ${text.replaceAll('|', '/')} | ${waitsMs[at]} | ${terms} |`,
  );
  return [
    '| from, s | to, s | what | whom | longest wait, ms | new terms |',
    '| --: | --: | --- | --- | --: | --: |',
    ...rows,
  ];
}
