/**
 * Writes the reports of a replica to the log of the process, for `startNode`. The replica is pure code and cannot
 * log. This file chooses the level and the name of each line, and adds a remedy where an operator must act.
 */
import { loggedRequestId } from '../../../../core/diagnostics/request-log.js';
import type { Report } from '../../core/ports.js';
import { describeReport, named, type Names } from '../../core/status/report-text.js';
import { requestErrors } from '../../../../runtime/rpc/request-errors.js';
import type { Log } from '../../../../runtime/telemetry/index.js';
import { toEnglish } from '../../../../core/events/phrase.js';

const BUG_REMEDY = 'This is a bug, but no data is lost. See docs/runbooks/unreadable-entry.md.';

/** `log` must add the Raft term to each line. A `decision` explains a step of Raft; its node ids become `names`. */
export function logReport(
  report: Report,
  log: Log,
  names: Names,
  /** Returns the text to log for a decision, or null to leave out a repeated one. */
  deduplicate: (text: string) => string | null,
): void {
  switch (report.type) {
    case 'decision': {
      const text = deduplicate(named(toEnglish(report.phrase), names));
      if (text !== null) log('info', 'decision', { text });
      return;
    }
    case 'role':
    case 'membership':
    case 'snapshot':
    case 'recovered': {
      const { type, ...data } = report;
      log('info', type, data);
      return;
    }
    case 'request': {
      const { outcome, session, sequence, code } = report;
      const request = loggedRequestId(session, sequence);
      log(outcome === 'unknown' ? 'warn' : 'info', `request ${outcome}`, { request, code });
      return;
    }
    case 'request-error':
      // Unexpected errors go to one collector for the whole process, which logs them.
      requestErrors.add('node', 'request', report.error);
      return;
    case 'more-requests':
      log('warn', 'more requests', {
        requests: report.requests,
        why: 'these were also refused or have an unknown outcome; they have no lines of their own',
      });
      return;
    case 'disk-full':
      log('error', 'disk full', {
        message: report.message,
        remedy:
          'Free space on the disk of DATA_DIR. Then this node takes part again by itself. It keeps what it ' +
          'acknowledged, and answers only stale reads meanwhile.',
      });
      return;
    case 'failed':
      log('error', 'disk failed', { message: report.message });
      return;
    case 'unreadable-entry':
      log('error', 'unreadable entry', { message: report.message });
      return;
    case 'command-refused': {
      const message = deduplicate(report.message);
      if (message !== null) log('error', 'command refused', { message, remedy: BUG_REMEDY });
      return;
    }
    case 'snapshot-failed':
      log('error', 'snapshot failed', {
        index: report.index,
        message: report.message,
        remedy: BUG_REMEDY,
      });
      return;
    case 'state-differs':
      log('error', 'state differs', { message: report.message });
      return;
    case 'state-agrees':
      log('info', 'state no longer differs', {});
      return;
    case 'entries-lost':
      log('warn', 'entries lost', {
        message: describeReport(report).text,
        remedy:
          'The leader sends them again, and until then this node votes only for nodes that have them. Check the drive, ' +
          'and never start a node from a copy of its directory.',
      });
  }
}
