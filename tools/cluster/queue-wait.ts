/**
 * Finds out how long the first write after a failover has waited in the proxy. The figure comes from the proxy's log,
 * so the prompt and the command `logs` agree, and the measurement needs no request.
 */
import { FAILOVER_PROBE_KEY } from '#core/api/reserved.js';
import { formatKey } from '#core/events/key-text.js';
import type { QueueWait } from '#core/events/queue-wait.js';
import type { LogLine } from './log-reader.js';

const ANSWERED = ['request-served', 'request-slow', 'request-held', 'request-retried'];
const FAILED = ['request-not-done', 'request-unknown'];
const LOGGED_KEY = formatKey(FAILOVER_PROBE_KEY);

/** Returns null if the log does not tell, as with LOG_LEVEL=warn. `lines` begin before the write was sent. */
export function findQueueWait(lines: readonly LogLine[], leader: string): QueueWait | null {
  const own = lines.filter(isPartOfWrite);
  if (own.some(({ event }) => FAILED.includes(event))) return { kind: 'sent-again' };

  const answers = own.filter(
    ({ event, fields }) => ANSWERED.includes(event) && fields['peer'] === leader,
  );
  const waited = answers.findLast(({ fields }) => Number(fields['waitedMs']) > 0);
  if (waited === undefined) return answers.length > 0 ? { kind: 'no-wait' } : null;
  const kind = waited.event === 'request-retried' ? 'retried' : 'held';
  return { kind, waitedMs: Number(waited.fields['waitedMs']) };
}

/** A client's first write must open a session, and then that request waits. With logins, no key is logged. */
function isPartOfWrite({ fields: { operation, key = LOGGED_KEY } }: LogLine): boolean {
  return operation === 'open-session' || (operation === 'delete' && key === LOGGED_KEY);
}
