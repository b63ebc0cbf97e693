/**
 * What the dashboard shows while its proxy does not answer. The last status may say that all is well, and an operator
 * must not take that for the present. So every node is shown as silent, and every link as closed.
 */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';

export function markUnknown(status: ClusterStatus): ClusterStatus {
  return {
    ...status,
    members: status.members.map((member) => ({ ...member, state: 'silent', problem: '' })),
    links: status.links.map((link) => ({ ...link, open: false, sent: [] })),
    proxies: status.proxies.map((proxy) => ({
      ...proxy,
      up: false,
      leader: 0,
      queued: 0,
      routes: [],
    })),
    flights: [],
    faults: [],
    health: undefined,
    examined: 0,
  };
}
