/** Describes the election timeouts of the nodes and the last failover, for `relevo cluster`. */
import type { Failover, LeaderTimeout } from '#proto/generated/relevo/v1/status.js';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '#runtime/config/settings/units.js';

/** Each part fits into a line of 80 columns. `details` may be empty. */
export interface Explanation {
  readonly summary: string;
  readonly details: string;
}

export interface NodeTimeout {
  readonly name: string;
  readonly isLeader: boolean;
  readonly timeout: LeaderTimeout;
}

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['silence', 'fell silent'],
  ['connection-closed', 'closed its connection'],
  ['handover', 'handed over'],
]);

/** Returns one explanation for the nodes that adapt their timeout, and one for each fixed timeout. */
export function explainTimeouts(nodes: readonly NodeTimeout[]): Explanation[] {
  const namesByFixedTimeout = new Map<string, string[]>();
  for (const { name, timeout } of nodes) {
    if (isAdaptive(timeout)) continue;
    const text = timeoutText(timeout);
    namesByFixedTimeout.set(text, [...(namesByFixedTimeout.get(text) ?? []), name]);
  }
  const fixed = [...namesByFixedTimeout].map(([text, names]) => {
    const where = names.length === nodes.length ? '' : ` at ${names.join(', ')}`;
    return { summary: `timeout: ${text}${where}, fixed by ELECTION_TIMEOUT`, details: '' };
  });
  return [...explainAdaptive(nodes.filter(({ timeout }) => isAdaptive(timeout))), ...fixed];
}

/** Shows the longest timeout among the followers, because an election must wait until a majority has timed out. */
function explainAdaptive(nodes: readonly NodeTimeout[]): Explanation[] {
  const [slowest] = nodes
    .filter(({ isLeader }) => !isLeader)
    .sort((left, right) => right.timeout.ms - left.timeout.ms);
  if (slowest === undefined) return [];
  const { name, timeout } = slowest;
  // A wrong suspicion is a timeout although the leader was alive. Followers count the same events, so take the maximum.
  const wrongSuspicionCount = Math.max(...nodes.map((node) => node.timeout.wrongSuspicions));
  const suspicions = `${wrongSuspicionCount} wrong ${wrongSuspicionCount === 1 ? 'suspicion' : 'suspicions'}`;
  const adapts = `timeout: ${timeoutText(timeout)} at ${name}, adapts to the network`;
  const summary = wrongSuspicionCount === 0 ? adapts : `${adapts}; ${suspicions}`;
  return [{ summary, details: timeoutReasons(timeout) }];
}

/** `fixedMsMin` is the lower bound of a configured timeout, or 0 if the node adapts its timeout to the network. */
const isAdaptive = ({ fixedMsMin }: LeaderTimeout): boolean => fixedMsMin === 0;

/** Formats a timeout, for example as `135 ms`, or `1,000 to 2,000 ms`. */
function timeoutText({ ms, fixedMsMin }: LeaderTimeout): string {
  const isRange = fixedMsMin !== 0 && fixedMsMin !== ms;
  return isRange ? `${fixedMsMin.toLocaleString('en-US')} to ${msText(ms)}` : msText(ms);
}

/** Lists the measurements from which an adaptive timeout follows. */
function timeoutReasons({ heartbeatMs, roundTripUs, longestDelayMs }: LeaderTimeout): string {
  const roundTrip = roundTripUs === 0 ? 'unknown' : `${(roundTripUs / 1_000).toFixed(1)} ms`;
  return `a heartbeat every ${msText(heartbeatMs)}, round trip ${roundTrip}, longest recent delay ${msText(longestDelayMs)}`;
}

/** Says why the leader changed, and how long it took to detect the loss, to elect a leader, and to resume writes. */
export function explainFailover(
  failover: Failover,
  nodeName: (node: number) => string,
): Explanation {
  const { from, to, term, cause, detectionMs, electionMs, resumptionMs, agoMs } = failover;
  const event = CAUSES.get(cause) ?? `reported ${cause}`;
  const total = msText(detectionMs + electionMs + (resumptionMs ?? 0));
  const resumption =
    resumptionMs === undefined ? 'no write waited' : `resumption ${msText(resumptionMs)}`;
  return {
    summary: `last failover: ${agoText(agoMs)} ago, ${nodeName(from)} ${event}, ${nodeName(to)} won term ${term}`,
    details: `it took ${total}: detection ${msText(detectionMs)}, election ${msText(electionMs)}, ${resumption}`,
  };
}

const msText = (ms: number): string => `${ms.toLocaleString('en-US')} ms`;

const SECOND_MS = 1_000;

/** Uses the largest unit that fits at least twice. */
function agoText(ms: number): string {
  if (ms < 2 * MINUTE_MS) return `${Math.floor(ms / SECOND_MS)} s`;
  if (ms < 2 * HOUR_MS) return `${Math.floor(ms / MINUTE_MS)} min`;
  if (ms < 2 * DAY_MS) return `${Math.floor(ms / HOUR_MS)} h`;
  return `${Math.floor(ms / DAY_MS)} days`;
}
