/**
 * Each acknowledged write was applied exactly once. Keys that were written once have version 1. The value of a counter
 * is the number of acknowledged increments, plus at most one for each unknown outcome. Writes that were refused or not
 * done had no effect.
 */
import type { HistoryCall, Status } from './history.js';
import { describe } from './history.js';

/** `final`: the state at the end of the run. Subjects that do not exist are missing. */
export function exactlyOnceViolation(
  subjects: ReadonlyMap<string, readonly HistoryCall[]>,
  final: ReadonlyMap<string, Status>,
): string | null {
  for (const [subject, calls] of subjects) {
    const status = final.get(subject) ?? null;
    const objection = subject.startsWith('once-')
      ? onceObjection(calls, status)
      : subject.startsWith('counter-')
        ? counterObjection(subject, calls, status)
        : null;
    if (objection !== null) return objection;
  }
  return null;
}

function onceObjection(calls: readonly HistoryCall[], status: Status | null): string | null {
  const [call] = calls;
  if (call === undefined) return null;
  const version = status?.version ?? 0;
  if (call.outcome === 'ok' && version !== 1)
    return `acknowledged, and at version ${String(version)}: ${describe(call)}`;
  if (call.outcome === 'none' && version !== 0)
    return `not done, and it is there: ${describe(call)}`;
  if (call.outcome === 'unknown' && version > 1)
    return `done ${String(version)} times: ${describe(call)}`;
  return null;
}

function counterObjection(
  subject: string,
  calls: readonly HistoryCall[],
  status: Status | null,
): string | null {
  const raises = calls.filter(({ action }) => action.kind === 'cas');
  const done = raises.filter(
    ({ outcome, answer }) => outcome === 'ok' && answer?.succeeded === true,
  ).length;
  const unknown = raises.filter(({ outcome }) => outcome === 'unknown').length;
  const value = Number(status?.value ?? '0');
  if (value >= done && value <= done + unknown && (status?.version ?? 0) === value) return null;
  return (
    `${subject} stands at ${String(value)}, version ${String(status?.version ?? 0)}; ` +
    `${String(done)} raises were acknowledged, ${String(unknown)} are unknown`
  );
}
