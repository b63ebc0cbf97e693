/**
 * Opens, renews and closes client sessions on the leader. A session numbers the writes of a client,
 * so that the cluster can deduplicate retries (Raft dissertation, section 6.3). Sessions are part of the
 * replicated state, so their number is limited, and idle ones expire (`expiry.ts`).
 */
import { sessionEnded, type RequestUser } from '#core/kv/index.js';
import { RequestKind, type Request } from '#core/envelope/frames.js';
import type { Ports } from '#services/replica/ports.js';
import { CLIENT_BOUNDS, type ReplicaConfig } from '#services/replica/replica-config.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import type { LeaderDuties } from './duties.js';
import type { Proposals } from './proposals.js';
import {
  checkSessionAccess,
  checkLogin,
  createOpenCommand,
  identifyOwner,
} from './session-access.js';

interface SessionDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Pick<Ports, 'secret' | 'audit'>;
  readonly replies: Replies;
  readonly proposals: Proposals;
  readonly duties: Pick<LeaderDuties, 'sessions'>;
}

export class Sessions {
  readonly #dependencies: SessionDependencies;

  constructor(dependencies: SessionDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Opens a session, closes it, or keeps it alive. Returns false if the caller must retry later: the session is
   * unknown, but this new leader has not applied all entries of earlier terms yet (`hasAppliedOwnTerm`).
   */
  handle(
    source: WriteSource,
    request: Request,
    user: RequestUser,
    context: RequestContext,
    now: number,
  ): boolean {
    const { replies, proposals } = this.#dependencies;
    const { session, kind } = request;
    if (kind === RequestKind.openSession) {
      this.#open(source, request, user, context);
      return true;
    }
    const refusal = checkSessionAccess(request, user, context.store);
    if (refusal !== null) replies.refused(source, refusal);
    else if (kind === RequestKind.closeSession) {
      proposals.add({ kind: 'close-session', session }, source);
    } else if (context.store.sessionOf(session) !== undefined) {
      this.renew(session, now);
      replies.done(source);
    } else if (context.hasAppliedOwnTerm) replies.refused(source, sessionEnded());
    else return false;
    return true;
  }

  /** Restarts the timeout of the session. This needs no log entry, because only the leader has the deadlines. */
  renew(session: number, now: number): void {
    const { duties, config } = this.#dependencies;
    duties.sessions.renew(session, config.leader.sessionTimeoutMs, now);
  }

  #open(source: WriteSource, request: Request, user: RequestUser, context: RequestContext): void {
    const { ports, replies, proposals } = this.#dependencies;
    const refused = checkLogin(request, user, context.store);
    if (refused !== null) {
      const address = request.caller?.address;
      const refusal = refused.code;
      ports.audit?.({ act: 'open-session', subject: '', user: undefined, address, refusal });
      replies.refused(source, refused);
      return;
    }
    const owner = identifyOwner(request, user);
    // Proxies are exempt from the limits, because all their etcd clients depend on the proxy's one session.
    const limitMessage = request.inProxySession === true ? null : this.#checkLimits(owner, context);
    if (limitMessage === null) {
      proposals.add(createOpenCommand(owner, context.store, ports), source);
      return;
    }
    replies.events.onFailedWrite('refused', source, 'too-many-sessions');
    const message = `${limitMessage}; close some, or wait until idle ones end.`;
    replies.notDone(source, 'too-many-sessions', message);
  }

  /** Returns a message if another session of this owner would exceed a limit, and otherwise null. */
  #checkLimits(
    owner: string | undefined,
    { store, hasAppliedOwnTerm, unapplied }: RequestContext,
  ): string | null {
    const { config, proposals } = this.#dependencies;
    const { sessionsMax } = config.bounds ?? CLIENT_BOUNDS;
    // Any entry of an earlier term that is not applied yet may open a session, so all of them count.
    const sessionCount =
      store.sessionCount + proposals.openingSessions + (hasAppliedOwnTerm ? 0 : unapplied);
    if (sessionCount >= sessionsMax) {
      return `the cluster has ${sessionsMax} sessions open, which is its limit`;
    }
    if (owner === undefined) return null;
    // A user may have only as many sessions as remain free, so that one user cannot lock out the others.
    const ownerCount = store.countSessions(owner);
    if (ownerCount < sessionsMax - sessionCount) return null;
    return `this user has ${ownerCount} sessions open, which is its share of the cluster's ${sessionsMax}`;
  }
}
