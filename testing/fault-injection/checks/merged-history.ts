/** The calls of all client processes as one history, ordered by the machine's monotonic clock. */
import { History, type Action, type HistoryCall } from '#simulator/cluster/oracle/index.js';
import { isOverHttp, type RecordedCall } from '../load/record.js';

export interface Merged {
  readonly history: History;
  /** `session:sequence` of the calls whose outcome the caller didn't know. */
  readonly requestIds: ReadonlyMap<HistoryCall, string>;
}

const isShared = (call: RecordedCall): call is RecordedCall & { action: Action } =>
  !isOverHttp(call);

/** Leaves out the calls of plain HTTP, whose answers lack versions (`http-history.ts`). */
export function mergeCalls(recorded: readonly RecordedCall[]): Merged {
  const history = new History();
  const requestIds = new Map<HistoryCall, string>();
  const ordered = recorded.filter(isShared).sort((a, b) => a.invokedAt - b.invokedAt);
  const { invoked, returned } = numberMoments(ordered);
  ordered.forEach((one, id) => {
    const call: HistoryCall = {
      id,
      caller: one.caller,
      action: one.action,
      invoked: invoked[id] ?? 0,
      invokedAt: one.invokedAt,
      returned: one.outcome === 'unknown' ? Infinity : (returned[id] ?? 0),
      returnedAt: one.returnedAt,
      outcome: one.outcome,
      code: one.code,
      answer: one.answer,
      // Clients do not see what the nodes have applied. The committed log checks stale reads instead.
      newestRevision: Infinity,
      repeats: 0,
    };
    history.calls.push(call);
    if (one.requestId !== '') requestIds.set(call, one.requestId);
  });
  return { history, requestIds };
}

/**
 * Numbers the starts and ends of the calls from 1 on. If a call begins at the moment when another ends, they count as
 * overlapping. That allows more orders, never fewer.
 */
export function numberMoments(
  calls: readonly RecordedCall[],
): Record<'invoked' | 'returned', Float64Array> {
  const moments: { readonly at: number; readonly call: number; readonly isReturn: boolean }[] = [];
  calls.forEach(({ invokedAt, returnedAt }, call) => {
    moments.push({ at: invokedAt, call, isReturn: false });
    moments.push({ at: returnedAt, call, isReturn: true });
  });
  moments.sort((a, b) => a.at - b.at || Number(a.isReturn) - Number(b.isReturn));
  const invoked = new Float64Array(calls.length);
  const returned = new Float64Array(calls.length);
  moments.forEach(({ call, isReturn }, moment) => {
    (isReturn ? returned : invoked)[call] = moment + 1;
  });
  return { invoked, returned };
}
