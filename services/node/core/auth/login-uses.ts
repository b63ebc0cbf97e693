/**
 * Keeps logins alive that are in use. Only the leader has their deadlines (`services/leader/core/expiry.ts`), but every node
 * answers reads. So each node tells the leader about the logins that it sees, at most once in `reportMs` for each.
 */
import { emptyRequest, RequestKind } from '../../../../core/session/frames.js';
import { loginTimesOf, type LeaderConfig } from '../../../leader/core/duties.js';
import type { Ports } from '../ports.js';
import type { RequestContext } from '../requests/request-context.js';
import type { Watches } from '../watches/watches.js';

type Context = Pick<RequestContext, 'store' | 'duties' | 'leader'>;

/** The id of a report. It travels like a forwarded request, which never has this id, and gets no reply. */
export const USE_REPORT = 0;

export class LoginUses {
  readonly #times: ReturnType<typeof loginTimesOf>;
  readonly #ports: Pick<Ports, 'digest' | 'network'>;
  readonly #watches: Pick<Watches, 'tokens'>;
  /** The tokens that were reported in this period. Only valid ones, so their number is limited. */
  readonly #reported = new Set<string>();
  /** The ids of the logins that were used in this period, by token. It saves computing the digest for each request. */
  readonly #ids = new Map<string, number>();
  /** When the period ends, and `tick` is due, ms; Infinity: no login is in use. */
  deadline = Infinity;

  constructor(
    config: LeaderConfig,
    ports: Pick<Ports, 'digest' | 'network'>,
    watches: Pick<Watches, 'tokens'>,
  ) {
    this.#times = loginTimesOf(config);
    this.#ports = ports;
    this.#watches = watches;
  }

  /** A request has this token. */
  recordUse(token: string, { store, duties, leader }: Context, now: number): void {
    // The leader also gets the reports of others. If it skipped some, two periods could pass between a renewal and a use.
    if (duties === null && this.#reported.has(token)) return;
    if (this.deadline === Infinity) this.deadline = now + this.#times.reportMs;
    const id = this.#ids.get(token) ?? this.#find(token, store);
    if (id === undefined) return;
    if (duties !== null) {
      duties.logins.renew(id, this.#times.termMs, now);
    } else if (leader !== null) {
      const request = emptyRequest(USE_REPORT, RequestKind.keepAlive);
      request.caller = { token };
      const message = { type: 'forward-request', id: USE_REPORT, request } as const;
      if (this.#ports.network.send(leader, message)) this.#reported.add(token);
    }
  }

  /** Begins a new period. An open watch counts as a use, so it does not end by the expiry of its login, as in etcd. */
  tick(context: Context, now: number): void {
    this.#reported.clear();
    this.#ids.clear();
    this.deadline = Infinity;
    for (const token of new Set(this.#watches.tokens())) this.recordUse(token, context, now);
  }

  #find(token: string, { auth }: Context['store']): number | undefined {
    const id = auth.logins.withDigest(this.#ports.digest(token))?.index;
    if (id !== undefined) this.#ids.set(token, id);
    return id;
  }
}
