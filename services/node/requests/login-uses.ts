/**
 * Prevents the expiry of logins that are in use. `RequestHandler` passes the token of each request to this class.
 *
 * Only the leader has the deadlines of logins (`services/leader/expiry.ts`), but every node answers reads. So a
 * leader renews a login at each use, and a follower reports the use to the leader, at most once in each period of
 * `reportMs`.
 */
import { emptyRequest, RequestKind } from '#core/envelope/frames.js';
import { type LeaderConfig, deriveLoginTimes } from '#services/replica/leader-config.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReadHandler } from '#services/follower/reads/read-handler.js';
import type { Leader } from '#services/leader/leader.js';
import { check } from '#core/invariants/checks.js';
import type { RequestContext } from '#services/replica/request-context.js';

type Context = Pick<RequestContext<Leader>, 'store' | 'leadership' | 'leader'>;

/** A report is sent as a forwarded keep-alive with this reserved request id. The leader does not reply. */
export const LOGIN_REPORT_ID = 0;

export class LoginUses {
  readonly #times: ReturnType<typeof deriveLoginTimes>;
  readonly #ports: Pick<Ports, 'digest' | 'network'>;
  readonly #reads: Pick<ReadHandler, 'watches' | 'waiting'>;
  /** The tokens reported in this period. Only valid tokens are added, so a client cannot flood this set. */
  readonly #reportedTokens = new Set<string>();
  /** Login ids by token, for the current period. This saves hashing the token for each request. */
  readonly #loginIdCache = new Map<string, number>();
  #periodEnd = Infinity;

  constructor(
    config: LeaderConfig,
    ports: Pick<Ports, 'digest' | 'network'>,
    reads: Pick<ReadHandler, 'watches' | 'waiting'>,
  ) {
    this.#times = deriveLoginTimes(config);
    this.#ports = ports;
    this.#reads = reads;
  }

  /** When `tick` is due, in ms. It is Infinity while no login is in use. */
  get deadline(): number {
    return this.#periodEnd;
  }

  /** Renews or reports the login of this token. An unknown token is ignored. */
  recordUse(token: string, { store, leadership, leader }: Context, now: number): void {
    // The leader never skips a use, or a login could expire one period too early.
    if (leadership === null && this.#reportedTokens.has(token)) return;
    if (this.#periodEnd === Infinity) this.#periodEnd = now + this.#times.reportMs;
    const id = this.#loginIdCache.get(token) ?? this.#findLoginId(token, store);
    if (id === undefined) return;
    if (leadership !== null) {
      leadership.renewLogin(id, this.#times.lifetimeMs, now);
    } else if (leader !== null) {
      const request = emptyRequest(LOGIN_REPORT_ID, RequestKind.keepAlive);
      request.caller = { token };
      const message = { type: 'forward-request', id: LOGIN_REPORT_ID, request } as const;
      if (this.#ports.network.send(leader, message)) this.#reportedTokens.add(token);
    }
  }

  /** Begins a new period. An open watch counts as a use, so the login of the watch never expires. */
  tick(context: Context, now: number): void {
    this.#reportedTokens.clear();
    this.#loginIdCache.clear();
    // A waiting read may be a watch, which opens without another request.
    this.#periodEnd = this.#reads.waiting > 0 ? now + this.#times.reportMs : Infinity;
    for (const token of new Set(this.#reads.watches.tokens())) this.recordUse(token, context, now);
  }

  #findLoginId(token: string, { auth }: Context['store']): number | undefined {
    const id = auth.logins.findByDigest(this.#ports.digest(token))?.index;
    if (id !== undefined) this.#loginIdCache.set(token, id);
    return id;
  }

  checkInvariants(now: number): void {
    const tokenCount =
      this.#reportedTokens.size + this.#loginIdCache.size + this.#reads.watches.tokens().length;
    if (tokenCount > 0)
      check(
        'a period ends in time while logins are in use',
        this.#periodEnd <= now + this.#times.reportMs,
      );
    for (const token of this.#reportedTokens)
      check('a reported token was used in this period', this.#loginIdCache.has(token));
  }
}
