/**
 * The status of a moment at which nothing was measured: the proxy did not answer, nobody asked it, or it still waited
 * for the nodes. The last status may say that all is well, and an operator must not take that for this moment.
 * The nodes are not `silent`: they may well be serving the clients that reach them directly.
 */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';

export const isUnknown = ({ members }: ClusterStatus): boolean =>
  members.length > 0 && members.every(({ state }) => state === 'unknown');

/** Keeps of `status` only what time does not change: the names, and a violation that was found. */
export function unknownAt(status: ClusterStatus, atMs: number): ClusterStatus {
  const { clockMs } = status;
  return {
    ...status,
    atMs,
    clockMs: clockMs === undefined ? undefined : clockMs + atMs - status.atMs,
    members: status.members.map(({ node, name }) => ({
      node,
      name,
      state: 'unknown',
      seenMsAgo: 0,
      problem: '',
    })),
    links: status.links.map(({ from, to }) => ({ from, to, cut: false, open: false, sent: [] })),
    proxies: status.proxies.map(({ name }) => ({
      name,
      up: false,
      leader: 0,
      queued: 0,
      reads: 0,
      writes: 0,
      routes: [],
    })),
    flights: [],
    faults: [],
    health: undefined,
    examined: 0,
  };
}
