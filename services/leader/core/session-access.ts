/**
 * The rights to open and use a session. A session belongs to the user who opened it, or to a proxy, which writes in it for many
 * users. Another caller could take its next numbers, read its answers, or close it.
 *
 * With users, its id is also random. Without TLS, that is all that keeps a client from posing as a proxy at a node. Without
 * users, an id ends with the index of the entry that opened it (core/kv/epoch.ts).
 */
import {
  LOGIN_ENDED,
  loginExpired,
  notAuthenticated,
  PROXY_OWNER,
  sessionEnded,
  type Command,
  type Refused,
  type Store,
  type WriteOperation,
} from '../../../core/kv/index.js';
import type { Request } from '../../../core/session/frames.js';
import { SECRET_SESSIONS_FROM } from '../../../core/diagnostics/request-log.js';
import { crc32 } from '../../../core/storage/index.js';
import type { Ports } from '../../node/core/ports.js';

type Secrets = Pick<Ports, 'secret'>;
/** Undefined: nobody. `LOGIN_ENDED`: somebody whose login has ended. */
type User = string | undefined;

/** The owner of the sessions that this request may open and use; undefined: it has no user. */
export function ownerOf({ inProxySession }: Request, user: User): string | undefined {
  if (inProxySession === true) return PROXY_OWNER;
  return user === undefined || user === LOGIN_ENDED ? undefined : `user:${user}`;
}

/** Why the request may neither open nor use a session, or null. */
export function loginProblem(request: Request, user: User, { auth }: Store): Refused | null {
  if (!auth.enabled || request.inProxySession === true) return null;
  if (user === undefined) return notAuthenticated();
  return user === LOGIN_ENDED ? loginExpired() : null;
}

/**
 * Why the request may not use its session, or null. The session of another owner looks like one that has ended. With users,
 * `store` must have all entries from before this leader's term.
 */
export function accessProblem(
  request: Request,
  user: User,
  store: Store,
  { secret }: Secrets,
): Refused | null {
  const session = store.sessionOf(request.session);
  if (!store.auth.enabled) {
    return session?.owner === PROXY_OWNER && request.inProxySession !== true
      ? sessionEnded()
      : null;
  }
  const isGuessable = secret !== undefined && request.session < SECRET_SESSIONS_FROM;
  const isOwn = session !== undefined && !isGuessable && session.owner === ownerOf(request, user);
  return loginProblem(request, user, store) ?? (isOwn ? null : sessionEnded());
}

export function openingFor(owner: string | undefined, { auth }: Store, ports: Secrets): Command {
  const opening: Command =
    owner === undefined ? { kind: 'open-session' } : { kind: 'open-session', owner };
  if (!auth.enabled || ports.secret === undefined) return opening;
  return { ...opening, session: SECRET_SESSIONS_FROM + ports.secret() };
}

/**
 * A checksum that tells this write from another one with the same number. It guards against a client's mistake. The owner of
 * the session can forge it, so it never replaces a right (`withoutRight` in core/kv/sessions/deduplication.ts).
 * It has 30 bits, which V8 stores without an object.
 */
export function sumOf(operation: WriteOperation, { method, payload }: Request): number {
  // Requests of two methods can have the same bytes.
  if (operation.kind !== 'auth') return (crc32(payload) >>> 2) ^ method;
  // The sum goes into the log, so it must not depend on a password.
  const { change, user, role, permission } = operation;
  const text = JSON.stringify([change, user, role, permission]);
  return crc32(new TextEncoder().encode(text)) >>> 2;
}
