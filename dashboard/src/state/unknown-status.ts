/**
 * What the dashboard shows while its proxy does not answer. The last status may say that all is well, and an operator
 * must not take that for the present. So every node is shown as unknown, and no link as open.
 * The nodes are not `silent`: they may well be serving the clients that reach them directly.
 */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';

export function markUnknown(status: ClusterStatus): ClusterStatus {
  return {
    ...status,
    members: status.members.map((member) => ({
      ...member,
      state: 'unknown',
      status: undefined,
      problem: '',
    })),
    links: status.links.map((link) => ({ ...link, open: false, sent: [] })),
    proxies: status.proxies.map((proxy) => ({
      ...proxy,
      up: false,
      leader: 0,
      queued: 0,
      routes: [],
      lastHold: undefined,
    })),
    flights: [],
    faults: [],
    health: undefined,
    examined: 0,
  };
}
