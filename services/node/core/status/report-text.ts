/**
 * Turns the reports of a replica into phrases (a message key with its parameters) for the dashboard, the log and the
 * simulator. A replica knows other nodes only by id, so it writes `#6789`. The function `named` replaces that with the
 * name.
 */
import { loggedRequestId } from '../../../../core/diagnostics/request-log.js';
import type { FeedLine } from '../../../../proto/generated/relevo/v1/status.js';
import type { Report } from '../ports.js';
import { describeRole, feedEvent, phrase } from '../../../../core/events/phrase.js';

export type ReportDescription = Omit<FeedLine, 'atMs' | 'node'>;

/** Returns a line for the feed of events, without its time and node. `leader: 0` means that none is known. */
export function describeReport(report: Report): ReportDescription {
  switch (report.type) {
    case 'role': {
      const { role, term, leader } = report;
      return {
        ...feedEvent('role', describeRole(role, term, leader)),
        role: { role, term, leader: leader ?? 0 },
      };
    }
    case 'decision':
      return { ...feedEvent('decision', report.phrase), ...(report.vote && { vote: report.vote }) };
    case 'membership': {
      const values = {
        voters: formatNodeIds(report.voters),
        learners: formatNodeIds(report.learners),
      };
      const code = report.learners.length === 0 ? 'voters' : 'voters-and-learners';
      return feedEvent('membership', phrase(code, values));
    }
    case 'snapshot': {
      const { how, index, bytes } = report;
      return feedEvent('snapshot', phrase(`snapshot-${how}`, { index, bytes }));
    }
    case 'recovered': {
      const { last, applied, remarks } = report;
      const code = remarks.length === 0 ? 'recovered' : 'recovered-with-repairs';
      return feedEvent('recovered', phrase(code, { last, applied, detail: remarks.join('; ') }));
    }
    case 'request': {
      const id = loggedRequestId(report.session, report.sequence) ?? 'without an id';
      return feedEvent('request', phrase(`write-${report.outcome}`, { id, code: report.code }));
    }
    case 'request-error':
      return feedEvent('request', phrase('request-error'));
    case 'more-requests':
      return feedEvent('request', phrase('more-writes', { count: report.requests }));
    case 'disk-full':
    case 'failed':
    case 'unreadable-entry':
      return feedEvent('failed', phrase('stops-writing', { detail: report.message }));
    case 'command-refused':
      return feedEvent('request', phrase('command-refused', { detail: report.message }));
    case 'snapshot-failed': {
      const { index, message: detail } = report;
      return feedEvent('failed', phrase('snapshot-failed', { index, detail }));
    }
    case 'state-differs':
      return feedEvent('failed', phrase('verbatim', { text: report.message }));
    case 'state-agrees':
      return feedEvent('snapshot', phrase('state-agrees'));
    case 'entries-lost': {
      // The log ends at `report.last`, but the node had acknowledged entries up to `report.confirmed`.
      const lost = { first: report.last + 1, last: report.confirmed };
      return feedEvent('failed', phrase('entries-lost', lost));
    }
  }
}

function formatNodeIds(nodes: readonly number[]): string {
  return nodes.map((node) => `#${node}`).join(' ');
}

export interface Names {
  get(node: number): string | undefined;
}

/** Replaces `#6789` by the name of node 6789, if it is known. */
export function named(text: string, names: Names): string {
  return text.replace(/#(\d+)/g, (placeholder, id: string) => names.get(Number(id)) ?? placeholder);
}
