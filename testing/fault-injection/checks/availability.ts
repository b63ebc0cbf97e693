/** Checks of what the clients noticed. */
import { planHosts } from '../hosts/hosts.js';
import { clientOf } from '../load/plan.js';
import { isAcknowledgedWrite, longestPausesMs, type RecordedCall } from '../load/record.js';
import { CONNECTION_LOST } from '../clients/store.js';
import type { Evidence } from './evidence.js';

/** 1.5 times the largest election timeout. No failure of a node makes writes wait longer. */
const PAUSE_MS_MAX = 3_000;
/** In this time, an overloaded cluster deletes what filled its quota, and compacts its history. */
const FULL_MS_MAX = 60_000;
/** In a flood, a polite client may get `overloaded` for this part of its calls. */
const OVERLOADED_SHARE_MAX = 0.1;

/** A client without an acknowledged write would pass all other checks. */
export function everyClientWrote({ row, calls }: Pick<Evidence, 'row' | 'calls'>): string[] {
  const writers = new Set(calls.filter(isAcknowledgedWrite).map(({ caller }) => clientOf(caller)));
  return row.clients.flatMap((kind, at) =>
    writers.has(at) ? [] : [`no write of client ${at + 1} (${kind}) was acknowledged`],
  );
}

type Run = Pick<Evidence, 'row' | 'events'>;

/**
 * A client of etcd's API can't repeat a write safely, so it may lose the calls that went to a killed or vanished proxy.
 */
export function isExcused(call: RecordedCall, { row, events }: Run): boolean {
  const { code, endpoint = '', returnedAt } = call;
  const proxies = planHosts({ nodes: 0, proxies: row.proxies.length, clients: 0 });
  const wentTo = (proxy: string): boolean =>
    proxies.some(({ name, address }) => name === proxy && endpoint.startsWith(`${address}:`));
  return events
    .filter(({ fromMs, toMs }) => returnedAt >= fromMs && returnedAt <= toMs)
    .some(({ kind, text }) =>
      kind === 'kill-proxy' ? code === CONNECTION_LOST : kind === 'vanish-proxy' && wentTo(text),
    );
}

export function failedCalls(evidence: Run & Pick<Evidence, 'calls'>): string[] {
  return evidence.calls
    .filter((call) => call.outcome !== 'ok' && !isExcused(call, evidence))
    .map(
      ({ action, code, message = '' }) => `${action.kind} ${action.subject}: ${code} ${message}`,
    );
}

/**
 * No call fails during the `firstFaults`. Later ones may fail, because a random fault can hit a majority or
 * the client's network.
 */
export function failedFirstCalls(evidence: Run & Pick<Evidence, 'calls'>): string[] {
  const { row, events, calls } = evidence;
  const endMs = events[row.firstFaults.length - 1]?.toMs ?? Infinity;
  return failedCalls({ ...evidence, calls: calls.filter(({ invokedAt }) => invokedAt <= endMs) });
}

/**
 * No call fails, except for writes at the quota, and an occasional `overloaded`. These are the right answers only for a
 * while: each client must have an acknowledged write at least once in `FULL_MS_MAX`.
 */
export function unservedCalls(evidence: Run & Pick<Evidence, 'calls'>): string[] {
  const { row, calls } = evidence;
  const starved = row.clients.flatMap((kind, at) => {
    const own = calls.filter(({ caller }) => clientOf(caller) === at);
    const fromMs = own.reduce((first, call) => Math.min(first, call.invokedAt), Infinity);
    const toMs = own.reduce((last, call) => Math.max(last, call.returnedAt), 0);
    const [ms = 0] = longestPausesMs(own, [{ fromMs, toMs }]);
    if (ms > FULL_MS_MAX)
      return [`${kind}: no write for ${Math.round(ms)} ms (limit ${FULL_MS_MAX})`];
    const refused = own.filter(({ code }) => code === 'overloaded').length;
    return refused > OVERLOADED_SHARE_MAX * own.length
      ? [`${kind}: ${refused} of ${own.length} calls got overloaded`]
      : [];
  });
  const others = calls.filter(({ code }) => code !== 'no-space' && code !== 'overloaded');
  return [...starved, ...failedCalls({ ...evidence, calls: others })];
}

export function longPauses({ calls, events }: Pick<Evidence, 'calls' | 'events'>): string[] {
  const pausesMs = longestPausesMs(calls, events);
  return events.flatMap(({ kind, terms = 0 }, at) => {
    const ms = Math.round(pausesMs[at] ?? 0);
    return ms > PAUSE_MS_MAX
      ? [`${kind}: no write for ${ms} ms (limit ${PAUSE_MS_MAX}), with ${terms} new terms`]
      : [];
  });
}

/** Counts terms, so an election without a winner counts too. */
export function leaderChanges({ events }: Pick<Evidence, 'events'>): string[] {
  const terms = events.reduce((sum, event) => sum + (event.terms ?? 0), 0);
  return terms > 1 ? [`the term rose by ${terms} (limit 1)`] : [];
}

/** Otherwise the history says nothing about reads from followers. */
export function followersRead({ calls }: Pick<Evidence, 'calls'>): string[] {
  const reads = calls.filter(({ action, outcome }) => action.kind === 'get' && outcome === 'ok');
  const nodes = new Set(reads.map(({ answer }) => answer?.servedBy ?? 0));
  // The responses of the etcd API do not name the node.
  nodes.delete(0);
  return nodes.size > 1 ? [] : ['one node answered all reads'];
}
