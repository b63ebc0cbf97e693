/** One call as a line of JSON. Times are milliseconds of the machine's monotonic clock, which all processes share. */
import type { Action } from '#simulator/cluster/oracle/history.js';
import { HTTP_KEYS, type HttpAction } from '../clients/http-store.js';
import type { StoreAnswer } from '../clients/store.js';

/** How often a client process writes its calls to its file. */
export const FLUSH_MS = 100;

export interface RecordedCall {
  readonly caller: number;
  readonly action: Action | HttpAction;
  readonly invokedAt: number;
  readonly returnedAt: number;
  /** `none`: it was not done, and never will be. */
  readonly outcome: 'ok' | 'none' | 'unknown';
  /** The code of the error; empty if the call succeeded. */
  readonly code: string;
  /** The message of the error. */
  readonly message?: string;
  /** `host:port` to which a failed call went, if the client says it. */
  readonly endpoint?: string;
  /** `session:sequence` of a write with unknown outcome; empty if there is none. */
  readonly requestId: string;
  readonly answer: StoreAnswer | null;
}

export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export const isOverHttp = ({ action }: RecordedCall): boolean =>
  action.subject.startsWith(HTTP_KEYS);

export function isAcknowledgedWrite({ action, outcome, answer }: RecordedCall): boolean {
  return outcome === 'ok' && action.kind !== 'get' && answer?.succeeded !== false;
}

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** For each period: the longest time without an acknowledged write that overlaps it, in milliseconds. */
export function longestPausesMs(
  calls: readonly RecordedCall[],
  periods: readonly Period[],
): number[] {
  const times = Float64Array.from(
    calls.filter(isAcknowledgedWrite),
    (call) => call.returnedAt,
  ).sort();
  return periods.map((period) => longestGapMs(times, period));
}

function longestGapMs(times: Float64Array, { fromMs, toMs }: Period): number {
  let longest = 0;
  let previous = Math.min(times[0] ?? fromMs, fromMs);
  for (const time of times) {
    if (time >= fromMs) longest = Math.max(longest, time - previous);
    if (time >= toMs) return longest;
    previous = time;
  }
  return Math.max(longest, toMs - previous);
}
