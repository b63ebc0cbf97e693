/** Turns reports into text for the dashboard, logs and traces. Other nodes appear as `#` and their id. */
import { loggedRequestId } from '../../../../core/diagnostics/request-log.js';
import type { FeedLine } from '../../../../proto/generated/relevo/v1/status.js';
import type { Report } from '../ports.js';

export type ReportDescription = Omit<FeedLine, 'atMs' | 'node'>;

export function describeReport(report: Report): ReportDescription {
  switch (report.type) {
    case 'role':
      return {
        kind: 'role',
        text: describeRole(report),
        role: { role: report.role, term: report.term, leader: report.leader ?? 0 },
      };
    case 'decision':
      return {
        kind: 'decision',
        text: report.text,
        ...(report.vote !== undefined && { vote: report.vote }),
      };
    case 'membership': {
      const { voters, learners } = report;
      const others = learners.length === 0 ? '' : `, learners ${marked(learners)}`;
      return { kind: 'membership', text: `knows the voters ${marked(voters)}${others}` };
    }
    case 'snapshot':
      return {
        kind: 'snapshot',
        text: `snapshot of index ${report.index} ${report.how}, ${report.bytes} bytes`,
      };
    case 'recovered': {
      const { last, applied, remarks } = report;
      const found = `recovered its log up to ${last}, applied ${applied}`;
      return { kind: 'recovered', text: [found, ...remarks].join('; ') };
    }
    case 'request': {
      const { session, sequence, outcome, code } = report;
      return {
        kind: 'request',
        text: `write ${loggedRequestId(session, sequence) ?? 'without an id'} is ${outcome}: ${code}`,
      };
    }
    case 'request-error':
      return { kind: 'request', text: 'a request has ended with an unexpected error' };
    case 'more-requests':
      return { kind: 'request', text: `and ${report.requests} more writes` };
    case 'disk-full':
    case 'failed':
    case 'unreadable-entry':
      return { kind: 'failed', text: `stops writing: ${report.message}` };
    case 'command-refused':
      return { kind: 'request', text: `refuses a command: ${report.message}` };
    case 'snapshot-failed':
      return {
        kind: 'failed',
        text: `gives up the snapshot of index ${report.index}: ${report.message}`,
      };
    case 'state-differs':
      return { kind: 'failed', text: report.message };
    case 'state-agrees':
      return { kind: 'snapshot', text: 'its data no longer differs from that of other nodes' };
    case 'entries-lost':
      return { kind: 'failed', text: describeLoss(report) };
  }
}

export function describeLoss({ last, confirmed }: Report & { type: 'entries-lost' }): string {
  return (
    `its disk lost the entries ${last + 1} to ${confirmed}, which were safely on it: an older ` +
    'copy of the directory was restored, or the drive confirmed what it never wrote'
  );
}

function describeRole({ role, term, leader }: Report & { type: 'role' }): string {
  const what = `is ${role} in term ${term}`;
  if (role === 'leader') return what;
  return leader === null ? `${what}, and knows no leader` : `${what}, led by #${leader}`;
}

function marked(nodes: readonly number[]): string {
  return nodes.map((node) => `#${node}`).join(' ');
}

/** The names of nodes by id, such as a `Map`. */
export interface Names {
  get(node: number): string | undefined;
}

/** Replaces `#6789` by the name of node 6789, if it is known. */
export function named(text: string, names: Names): string {
  return text.replace(/#(\d+)/g, (mark, id: string) => names.get(Number(id)) ?? mark);
}
