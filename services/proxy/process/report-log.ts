/**
 * Turns the router's reports into log lines, because the router is pure code and can't log. The rest of the proxy logs
 * through it too, so that each line has the Raft term, and can be matched with the logs of the nodes.
 */
import { loggedRequestId } from '../../../core/diagnostics/request-log.js';
import { outcomeName } from '../../../runtime/rpc/errors.js';
import { Outcome } from '../../../core/session/frames.js';
import type { RequestReport, RouterReport } from '../core/types.js';
import type { Log } from '../../../runtime/telemetry/index.js';

export class ReportLog {
  readonly #log: Log;
  readonly #nameOf: (node: number) => string;
  /** The term of the last known leader, or 0 before the first one. */
  #term = 0;

  constructor(log: Log, nameOf: (node: number) => string) {
    this.#log = log;
    this.#nameOf = nameOf;
  }

  /** Writes one line, and adds the term. */
  readonly line: Log = (level, event, data) =>
    this.#log(level, event, this.#term === 0 ? data : { term: this.#term, ...data });

  report(report: RouterReport): void {
    switch (report.type) {
      case 'leader':
        this.#term = report.term;
        this.line('info', 'leader', { leader: this.#nameOf(report.node) });
        return;
      case 'through-follower':
        this.#term = report.term;
        this.line('warn', 'leader unreachable', {
          leader: this.#nameOf(report.leader),
          through: this.#nameOf(report.node),
        });
        return;
      case 'no-leader':
        this.line('warn', 'no leader', { previous: this.#nameOf(report.previous) });
        return;
      case 'cut-off': {
        const { reason } = report;
        // It is normal for a proxy to start before its nodes. The back end warns about real connection problems.
        const isStarting = this.#term === 0 && reason === 'no-node';
        if (reason === null) this.line('info', 'no longer cut off', {});
        else this.line(isStarting ? 'info' : 'warn', 'cut off', { reason });
        return;
      }
      case 'readers':
        this.line('info', 'nodes for reads', {
          nodes: report.nodes.map((node) => this.#nameOf(node)),
        });
        return;
      case 'taken-back': {
        const { requests, reason } = report;
        this.line('info', 'requests withdrawn', {
          peer: this.#nameOf(report.node),
          requests,
          reason,
        });
        return;
      }
      case 'request':
        this.#logRequest(report);
        return;
      case 'more-requests':
        this.line('warn', 'more requests', {
          requests: report.requests,
          why: 'these also failed or were slow in that second; they have no lines of their own',
        });
    }
  }

  #logRequest({ requestType, session, sequence, outcome, code, node, ms }: RequestReport): void {
    // The router reports a successful request only if it was slow.
    const isSlow = outcome === Outcome.ok;
    const request = loggedRequestId(session, sequence);
    const result = isSlow ? 'slow' : outcomeName(outcome).replace('-', ' ');
    this.line(outcome === Outcome.refused ? 'info' : 'warn', `request ${result}`, {
      ...(request !== undefined && { request }),
      kind: requestType,
      ...(!isSlow && { code }),
      ...(node !== 0 && { peer: this.#nameOf(node) }),
      ms: Math.round(ms),
    });
  }
}
