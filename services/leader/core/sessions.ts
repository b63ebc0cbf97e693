/** Limits the sessions of the clients that are connected to this node. On the leader, also opens, renews and closes sessions. */
import { sessionEnded, type Command } from '../../../core/kv/index.js';
import { RequestKind, type Reply, type Request } from '../../../core/session/frames.js';
import { OpenSessions, SessionOwner } from '../../../core/session/open-sessions.js';
import type { Burst } from '../../node/core/requests/backlog.js';
import type { ConnectionId, Ports } from '../../node/core/ports.js';
import type { Origin, Proposals } from './proposals.js';
import { CLIENT_BOUNDS, type ReplicaConfig } from '../../node/core/replica-config.js';
import type { Replies } from '../../node/core/requests/replies.js';
import type { RequestContext } from '../../node/core/requests/request-context.js';
import type { NodeRules } from '../../node/core/rules.js';
import { accessProblem, loginProblem, openingFor, ownerOf } from './session-access.js';

export interface SessionDependencies {
  readonly config: ReplicaConfig;
  readonly rules: NodeRules;
  readonly ports: Pick<Ports, 'secret' | 'audit'>;
  readonly replies: Replies;
  readonly proposals: Pick<Proposals, 'opening'>;
  propose(command: Command, origin: Origin): void;
  /** Handles the request again when this leader has caught up. */
  postpone(origin: Origin, request: Request): void;
  noteRefused(origin: Origin, code: string): void;
}

export class SessionRequests {
  readonly #with: SessionDependencies;
  /** The sessions of directly connected clients. Proxies count those of their clients themselves. */
  readonly #open = new OpenSessions();
  /** The connections that have opened a session. */
  readonly #connections = new Map<ConnectionId, SessionOwner>();

  constructor(dependencies: SessionDependencies) {
    this.#with = dependencies;
  }

  /** Which limit of its client is reached, if the request opens a session; null: none. */
  excess(
    { connection, address = `connection ${connection}` }: Pick<Burst, 'connection' | 'address'>,
    request: Request,
    now: number,
  ): string | null {
    const client = this.#connections.get(connection) ?? new SessionOwner(address);
    if (request.kind === RequestKind.openSession) this.#connections.set(connection, client);
    const { sessionsPerConnection } = this.#with.config.bounds ?? CLIENT_BOUNDS;
    return this.#open.refusal(client, request, sessionsPerConnection, now);
  }

  /** Learns the ids of the sessions that these replies open. */
  answered(connection: ConnectionId, replies: readonly Reply[]): void {
    const client = this.#connections.get(connection);
    if (client !== undefined) for (const reply of replies) this.#open.answered(client, reply);
  }

  /** The connection is closed. */
  forget(connection: ConnectionId): void {
    this.#connections.delete(connection);
  }

  /** `user`: undefined if nobody is logged in, `LOGIN_ENDED` if the login has ended. */
  open(origin: Origin, request: Request, user: string | undefined, context: RequestContext): void {
    const { ports, replies } = this.#with;
    const refused = loginProblem(request, user, context.store);
    if (refused !== null) {
      const address = request.caller?.address;
      const refusal = refused.code;
      ports.audit?.({ act: 'open-session', subject: '', user: undefined, address, refusal });
      replies.refused(origin, refused);
      return;
    }
    const owner = ownerOf(request, user);
    // A proxy needs one session for all clients of etcd's API, whatever other clients do.
    const limit = request.inProxySession === true ? null : this.#limitReached(owner, context);
    if (limit === null) {
      this.#with.propose(openingFor(owner, context.store, ports), origin);
      return;
    }
    this.#with.noteRefused(origin, 'too-many-sessions');
    const message = `${limit}; close some, or wait until idle ones end.`;
    replies.notDone(origin, 'too-many-sessions', message);
  }

  /** Keeps the session of the request alive, or closes it. */
  keepOrClose(
    origin: Origin,
    request: Request,
    user: string | undefined,
    context: RequestContext,
    now: number,
  ): void {
    const { ports, replies } = this.#with;
    const { session, kind } = request;
    const refused = accessProblem(request, user, context.store, ports);
    if (refused !== null) replies.refused(origin, refused);
    else if (kind === RequestKind.closeSession) {
      this.#with.propose({ kind: 'close-session', session }, origin);
    } else if (context.store.sessionOf(session) !== undefined) {
      this.renew(session, context, now);
      replies.done(origin);
    } else if (context.caughtUp) replies.refused(origin, sessionEnded());
    else this.#with.postpone(origin, request);
  }

  /** The session was used, by a write or a keep-alive: it gets another full term. */
  renew(session: number, { duties }: RequestContext, now: number): void {
    duties?.sessions.renew(session, this.#with.config.leader.sessionTimeoutMs, now);
  }

  /** Which limit another session of this owner would exceed; null: none. */
  #limitReached(
    owner: string | undefined,
    { store, caughtUp, unapplied }: RequestContext,
  ): string | null {
    const { config, rules, proposals } = this.#with;
    const { sessionsMax } = config.bounds ?? CLIENT_BOUNDS;
    // Any entry of an earlier term that is not applied yet may open a session, so all of them count.
    const open = store.sessionCount + proposals.opening + (caughtUp ? 0 : unapplied);
    if (!rules.hasRoom(open, sessionsMax)) {
      return `the cluster has MAX_SESSIONS ${sessionsMax} sessions open`;
    }
    if (owner === undefined) return null;
    // Each user leaves as many to the others as it has itself.
    const own = store.sessionsOf(owner);
    if (own < sessionsMax - open) return null;
    return `this user has ${own} sessions open, its share of MAX_SESSIONS ${sessionsMax}`;
  }
}
