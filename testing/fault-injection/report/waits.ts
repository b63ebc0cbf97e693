/** What each kind of client noticed of the hosts that vanished. */
import { isExcused } from '../checks/availability.js';
import type { Evidence } from '../checks/index.js';
import { VANISHING } from '../faults/index.js';
import type { FaultEvent } from '../faults/schedule.js';
import { clientOf, type ClientKind } from '../load/plan.js';
import { isAcknowledgedWrite, type RecordedCall } from '../load/record.js';
import { quantile } from './series.js';

interface Goal {
  readonly medianMs: number;
  readonly worstMs: number;
}

const NODE_GOAL: Goal = { medianMs: 250, worstMs: 500 };
/** Only for our client. When etcd's client leaves a proxy depends on its own settings. */
const PROXY_GOAL: Goal = { medianMs: 1_000, worstMs: 1_000 };

/** For each event: how long the slowest call took that overlaps it, in milliseconds. Failed calls count too. */
export function longestWaitsMs(
  calls: readonly RecordedCall[],
  events: readonly FaultEvent[],
): number[] {
  // Typed arrays, because a long run has a million calls and hundreds of events.
  const starts = Float64Array.from(calls, (call) => call.invokedAt);
  const ends = Float64Array.from(calls, (call) => call.returnedAt);
  return events.map(({ fromMs, toMs }) => {
    let longestMs = 0;
    for (let at = 0; at < starts.length; at += 1) {
      const startMs = starts[at] ?? 0;
      const endMs = ends[at] ?? 0;
      if (endMs >= fromMs && startMs <= toMs) longestMs = Math.max(longestMs, endMs - startMs);
    }
    return longestMs;
  });
}

/** Empty if no host vanished. A missed goal fails no case, because the times depend on the machine. */
export function waitTable(evidence: Evidence): string[] {
  const { row, events } = evidence;
  const kinds = [...new Set(events.map(({ kind }) => kind))].filter((kind) => kind in VANISHING);
  if (kinds.length === 0) return [];
  const rows = kinds.flatMap((kind) => {
    const own = events.filter((event) => event.kind === kind);
    const explained = kind === 'vanish-leader' ? 1 : 0;
    const needless = own.reduce((sum, { terms = 0 }) => sum + Math.max(0, terms - explained), 0);
    return [...new Set(row.clients)].map((client) => {
      const goal = kind !== 'vanish-proxy' ? NODE_GOAL : client === 'relevo' ? PROXY_GOAL : null;
      const cells = [kind, client, own.length, ...cellsOf(evidence, own, client, goal), needless];
      return `| ${cells.join(' | ')} |`;
    });
  });
  return [
    '| fault | client | times | longest wait: median, worst ms | goal | failed calls | of them excused | needless terms |',
    '| --- | --- | --: | --: | --- | --: | --: | --: |',
    ...rows,
    '',
    `In the second before a fault, ${row.rest > 0 ? 0 : writesBefore(evidence)} writes were acknowledged (median).`,
  ];
}

/** A slow machine may not reach the rate of the case. */
function writesBefore({ calls, events }: Evidence): number {
  const times = Float64Array.from(calls.filter(isAcknowledgedWrite), (call) => call.returnedAt);
  const counts = events.map(({ fromMs }) =>
    times.reduce((count, ms) => count + Number(ms >= fromMs - 1_000 && ms < fromMs), 0),
  );
  return quantile(
    counts.sort((a, b) => a - b),
    0.5,
  );
}

function cellsOf(
  evidence: Evidence,
  events: readonly FaultEvent[],
  client: ClientKind,
  goal: Goal | null,
): (string | number)[] {
  const { row } = evidence;
  const calls = evidence.calls.filter(({ caller }) => row.clients[clientOf(caller)] === client);
  const waits = longestWaitsMs(calls, events)
    .map(Math.round)
    .sort((a, b) => a - b);
  const [medianMs, worstMs] = [quantile(waits, 0.5), quantile(waits, 1)];
  const isMet = goal !== null && medianMs <= goal.medianMs && worstMs <= goal.worstMs;
  const failed = calls.filter(
    ({ outcome, returnedAt }) =>
      outcome !== 'ok' &&
      events.some(({ fromMs, toMs }) => returnedAt >= fromMs && returnedAt <= toMs),
  );
  return [
    `${medianMs}, ${worstMs}`,
    goal === null ? '-' : `${goal.medianMs}, ${goal.worstMs}: ${isMet ? 'met' : 'MISSED'}`,
    failed.length,
    failed.filter((call) => isExcused(call, evidence)).length,
  ];
}
