/** Turns the reports of the router into the events that the log, the dashboard and the simulator show. */
import {
  feedEvent,
  formatNodes,
  phrase,
  type ClusterEvent,
  type Phrase,
} from '#core/events/phrase.js';
import type { RouterReport } from '../types.js';

/** The states of health that have a sentence of their own. For any other state, the node explains its problem. */
const HEALTH_CODES = [
  ['healthy', 'node-healthy'],
  ['disconnected', 'node-lost'],
  ['silent', 'node-silent'],
  ['stalled', 'node-stalled'],
  ['stopping', 'node-stopping'],
  ['no-quorum', 'node-without-quorum'],
  ['stopped', 'node-stopped'],
  ['refused', 'node-refused'],
  ['behind', 'node-behind'],
  ['no-leader', 'node-without-leader'],
  ['leader-silent', 'node-without-contact'],
] as const;

export function describeRouterReport(report: RouterReport): ClusterEvent {
  return feedEvent('phrase' in report ? report.type : 'routing', toPhrase(report));
}

function toPhrase(report: RouterReport): Phrase {
  switch (report.type) {
    case 'request':
    case 'routine':
    case 'writes-lost':
      return report.phrase;
    case 'health': {
      const { node, health, detail } = report;
      const code = HEALTH_CODES.find(([state]) => state === health)?.[1];
      return phrase(code ?? 'node-problem', { node, detail });
    }
    case 'leader':
      return phrase('leader-known', { leader: report.node, term: report.term });
    case 'through-follower':
      return phrase('leader-unreachable', { leader: report.leader, node: report.node });
    case 'no-leader':
      return phrase('leader-unknown');
    case 'cut-off':
      if (report.reason === null) return phrase('serves-again');
      return phrase(report.reason === 'no-node' ? 'reaches-no-node' : 'sees-no-leader');
    case 'readers':
      if (report.nodes.length === 0) return phrase('no-readers');
      return phrase('readers', { nodes: formatNodes(report.nodes) });
    case 'taken-back': {
      const { node, requests, reason } = report;
      const Reason = phrase(`retry-${reason}`);
      return phrase('taken-back', { node, Requests: countRequests(requests), Reason });
    }
    case 'holding':
      return phrase('holding', { Requests: countRequests(report.requests) });
    case 'released': {
      const { requests, ms } = report;
      return phrase('released', { Requests: countRequests(requests), ms: Math.round(ms) });
    }
  }
}

function countRequests(count: number): Phrase {
  return phrase(count === 1 ? 'one-request' : 'several-requests', { count });
}
