/**
 * Revisions follow real time. A call that begins after the answer to another one gets at least the same revision; a
 * write gets a higher one. No two writes have the same revision, even if they are concurrent, because the revision is
 * the number of the linearization point. A stale read returns at least the requested revision, and at most the newest
 * that a node had applied by then.
 */
import type { HistoryCall } from './history.js';
import { describe } from './history.js';

export function sessionOrderViolation(calls: readonly HistoryCall[]): string | null {
  for (const call of calls) {
    const objection = staleObjection(call);
    if (objection !== null) return objection;
  }
  const linearizable = calls.filter(isLinearizable);
  return realTimeObjection(linearizable) ?? sharedRevisionObjection(linearizable);
}

function isLinearizable({ action, outcome }: HistoryCall): boolean {
  return outcome === 'ok' && !(action.kind === 'get' && action.stale);
}

function staleObjection(call: HistoryCall): string | null {
  const { action, answer, outcome } = call;
  if (action.kind !== 'get' || outcome !== 'ok' || answer === null) return null;
  if (answer.revision < action.minRevision) {
    return `older than revision ${String(action.minRevision)}, which was asked for: ${describe(call)}`;
  }
  if (answer.revision > call.newestRevision) {
    return `from the future, newest was ${String(call.newestRevision)}: ${describe(call)}`;
  }
  return null;
}

function realTimeObjection(calls: readonly HistoryCall[]): string | null {
  const byReturn = [...calls].sort((a, b) => a.returned - b.returned);
  const byInvocation = [...calls].sort((a, b) => a.invoked - b.invoked);
  let newest: HistoryCall | null = null;
  let at = 0;
  for (const call of byInvocation) {
    for (;;) {
      const earlier = byReturn[at];
      if (earlier === undefined || earlier.returned >= call.invoked) break;
      if (revisionOf(earlier) >= revisionOf(newest)) newest = earlier;
      at += 1;
    }
    if (newest === null) continue;
    const known = revisionOf(newest);
    if (revisionOf(call) < known || (changes(call) && revisionOf(call) === known)) {
      return `${describe(call)} came after ${describe(newest)}`;
    }
  }
  return null;
}

function sharedRevisionObjection(calls: readonly HistoryCall[]): string | null {
  const byRevision = new Map<number, HistoryCall>();
  for (const call of calls) {
    if (!changes(call)) continue;
    const other = byRevision.get(revisionOf(call));
    if (other !== undefined) return `${describe(call)} has the revision of ${describe(other)}`;
    byRevision.set(revisionOf(call), call);
  }
  return null;
}

function revisionOf(call: HistoryCall | null): number {
  return call?.answer?.revision ?? 0;
}

function changes({ action, answer }: HistoryCall): boolean {
  switch (action.kind) {
    case 'get':
      return false;
    case 'put':
      return true;
    case 'delete':
      return answer?.deleted === 1;
    case 'cas':
      return answer?.succeeded === true;
  }
}
