/** The remaining time of keys, which `get` and `ls` show at a terminal. A pipe gets the same output for every key. */
import { deadlineOf, isDeadline, secondsUntil } from '#core/api/reserved.js';
import { NO_LEASE } from '#core/kv/index.js';
import type { LeaseId } from '#library/index.js';
import type { Invocation } from '../invocation.js';

/** The timeout is short, because the question delays a finished answer. */
const LEASE_TIMEOUT_MS = 1_000;
const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400];

/** Returns a text such as `4m 30s` for each of these values of `pair.lease` that expires, and `?` if it is unknown. */
export async function describeTimesLeft(
  invocation: Invocation,
  leases: readonly LeaseId[],
): Promise<ReadonlyMap<LeaseId, string>> {
  if (!invocation.print.isInteractive) return new Map();
  const ids = [...new Set(leases)].filter((lease) => lease !== NO_LEASE);
  const entries = ids.map(async (id) => [id, await describeTimeLeft(invocation, id)] as const);
  return new Map(await Promise.all(entries));
}

/** A deadline needs no request, but only the leader knows the time of a lease. */
async function describeTimeLeft(invocation: Invocation, lease: LeaseId): Promise<string> {
  if (isDeadline(lease)) return formatTimeLeft(secondsUntil(deadlineOf(lease), Date.now()));
  const client = await invocation.client();
  const options = { ...invocation.callOptions(), timeoutMs: LEASE_TIMEOUT_MS };
  const status = await client.lease.timeToLive(lease, options).catch(() => null);
  return status === null ? '?' : formatTimeLeft(Math.max(1, status.ttl));
}

/** Returns the two largest units of whole seconds. */
export function formatTimeLeft(seconds: number): string {
  const count = (unit: number, within = Infinity): number => Math.floor((seconds % within) / unit);
  if (seconds >= DAY) return `${count(DAY)}d ${count(HOUR, DAY)}h`;
  if (seconds >= HOUR) return `${count(HOUR)}h ${count(MINUTE, HOUR)}m`;
  return seconds >= MINUTE ? `${count(MINUTE)}m ${seconds % MINUTE}s` : `${seconds}s`;
}
