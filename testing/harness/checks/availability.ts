/** Checks of what the clients noticed. */
import { CALLERS_MAX } from '../load/plan.js';
import { isAcknowledgedWrite, longestPauseMs, type RecordedCall } from '../load/record.js';
import { CONNECTION_LOST } from '../clients/store.js';
import type { Evidence } from './evidence.js';

/** 1.5 times the largest election timeout. No failure of a node makes writes wait longer. */
const PAUSE_MS_MAX = 3_000;

/** A client without an acknowledged write would pass all other checks. */
export function everyClientWrote({ row, calls }: Pick<Evidence, 'row' | 'calls'>): string[] {
  const writers = new Set(
    calls.filter(isAcknowledgedWrite).map(({ caller }) => Math.floor(caller / CALLERS_MAX)),
  );
  return row.clients.flatMap((kind, at) =>
    writers.has(at + 1) ? [] : [`no write of client ${at + 1} (${kind}) was acknowledged`],
  );
}

/** A client of etcd's API can't repeat a call safely, so it may lose the calls that were in flight at a killed proxy. */
export function failedCalls({ calls, events }: Pick<Evidence, 'calls' | 'events'>): string[] {
  const kills = events.filter(({ kind }) => kind === 'kill-proxy');
  const isExcused = ({ code, returnedAt }: RecordedCall): boolean =>
    code === CONNECTION_LOST &&
    kills.some(({ fromMs, toMs }) => returnedAt >= fromMs && returnedAt <= toMs);
  return calls
    .filter((call) => call.outcome !== 'ok' && !isExcused(call))
    .map(
      ({ action, code, message = '' }) => `${action.kind} ${action.subject}: ${code} ${message}`,
    );
}

export function longPauses({ calls, events }: Pick<Evidence, 'calls' | 'events'>): string[] {
  return events.flatMap((event) => {
    const ms = Math.round(longestPauseMs(calls, event));
    return ms > PAUSE_MS_MAX
      ? [`${event.kind}: no write for ${ms} ms (limit ${PAUSE_MS_MAX})`]
      : [];
  });
}

/** Otherwise the history says nothing about reads from followers. */
export function followersRead({ calls }: Pick<Evidence, 'calls'>): string[] {
  const reads = calls.filter(({ action, outcome }) => action.kind === 'get' && outcome === 'ok');
  const nodes = new Set(reads.map(({ answer }) => answer?.servedBy ?? 0));
  // The responses of the etcd API do not name the node.
  nodes.delete(0);
  return nodes.size > 1 ? [] : ['one node answered all reads'];
}
