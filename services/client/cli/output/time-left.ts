/** The remaining time of keys, which `get` and `ls` show at a terminal. A pipe gets the same output for every key. */
import { deadlineOf, isDeadline, secondsUntil } from '#core/api/reserved.js';
import { NO_LEASE } from '#core/kv/index.js';
import type { LeaseId } from '#library/index.js';
import type { Invocation } from '../invocation.js';

/** The timeout is short, because the question delays a finished answer. */
const LEASE_TIMEOUT_MS = 1_000;
const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400];

export const ENDED = 'ended';
export const ENDED_KEYS_NOTE =
  'The cluster is read-only, so this includes keys whose time to live has ended.';

/**
 * Returns a text such as `4m 30s` or `ENDED` for each of these values of `pair.lease` that expires, and `?` if it is
 * unknown. With `hasEndedKeys`, the cluster has said that some time has ended, whatever this computer's clock shows.
 */
export async function describeTimesLeft(
  invocation: Invocation,
  leases: readonly LeaseId[],
  hasEndedKeys = false,
): Promise<ReadonlyMap<LeaseId, string>> {
  if (!invocation.print.isInteractive) return new Map();
  const ids = [...new Set(leases)].filter((lease) => lease !== NO_LEASE);
  const entries = ids.map(
    async (id) => [id, await describeTimeLeft(invocation, id, hasEndedKeys)] as const,
  );
  return new Map(await Promise.all(entries));
}

/** A future deadline needs no request. Only the leader knows the time of a lease, and whether a time has ended. */
async function describeTimeLeft(
  invocation: Invocation,
  lease: LeaseId,
  mayHaveEnded: boolean,
): Promise<string> {
  const nowMs = Date.now();
  if (isDeadline(lease) && deadlineOf(lease) > nowMs && !mayHaveEnded)
    return formatTimeLeft(secondsUntil(deadlineOf(lease), nowMs));
  const client = await invocation.client();
  // Node warns of more than ten listeners on one signal.
  const options = { signal: AbortSignal.any([invocation.signal]), timeoutMs: LEASE_TIMEOUT_MS };
  return client.lease.timeToLive(lease, options).then(
    (status) => (status === null ? ENDED : formatTimeLeft(Math.max(1, status.ttl))),
    () => '?',
  );
}

/** Returns the two largest units of whole seconds. */
export function formatTimeLeft(seconds: number): string {
  const count = (unit: number, within = Infinity): number => Math.floor((seconds % within) / unit);
  if (seconds >= DAY) return `${count(DAY)}d ${count(HOUR, DAY)}h`;
  if (seconds >= HOUR) return `${count(HOUR)}h ${count(MINUTE, HOUR)}m`;
  return seconds >= MINUTE ? `${count(MINUTE)}m ${seconds % MINUTE}s` : `${seconds}s`;
}
