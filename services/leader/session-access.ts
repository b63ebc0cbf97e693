/**
 * Decides who may open and use a session. A session belongs to the user who opened it, or to a proxy, which writes in
 * the session for many users. Without this check, another caller could take the session's next sequence numbers, read
 * its stored results, or close it.
 *
 * With authentication, session ids are random numbers from `SECRET_SESSIONS_FROM` up. Without TLS any client can claim
 * to be a proxy, so only the secret id protects a proxy's session. Without authentication, ids are predictable.
 */
import {
  isLoggedIn,
  LOGIN_ENDED,
  loginExpired,
  NO_LOGIN,
  notAuthenticated,
  PROXY_OWNER,
  sessionEnded,
  type Command,
  type Refused,
  type RequestUser,
  type Store,
  type WriteOperation,
} from '#core/kv/index.js';
import type { Request } from '#core/envelope/frames.js';
import { SECRET_SESSIONS_FROM } from '#core/diagnostics/request-id.js';
import { crc32 } from '#core/storage/index.js';
import type { Ports } from '#services/replica/ports.js';

/** Returns the owner of the sessions that this request may open and use, or undefined if it has no user. */
export function identifyOwner({ inProxySession }: Request, user: RequestUser): string | undefined {
  if (inProxySession === true) return PROXY_OWNER;
  return isLoggedIn(user) ? `user:${user}` : undefined;
}

/** Returns a refusal if the caller must log in before it opens or uses a session, and otherwise null. */
export function checkLogin(request: Request, user: RequestUser, { auth }: Store): Refused | null {
  if (!auth.enabled || request.inProxySession === true) return null;
  if (user === NO_LOGIN) return notAuthenticated();
  return user === LOGIN_ENDED ? loginExpired() : null;
}

/**
 * Returns a refusal if the request may not use its session, and otherwise null. The session of another owner looks like
 * a session that has ended. With authentication, `store` must have all entries from before this leader's term.
 */
export function checkSessionAccess(
  request: Request,
  user: RequestUser,
  store: Store,
): Refused | null {
  const session = store.sessionOf(request.session);
  if (!store.auth.enabled) {
    const isForeign = session?.owner === PROXY_OWNER && request.inProxySession !== true;
    return isForeign ? sessionEnded() : null;
  }
  // A session from before authentication was enabled has a predictable id.
  const isGuessable = request.session < SECRET_SESSIONS_FROM;
  const isOwn =
    session !== undefined && !isGuessable && session.owner === identifyOwner(request, user);
  return checkLogin(request, user, store) ?? (isOwn ? null : sessionEnded());
}

export function createOpenCommand(
  owner: string | undefined,
  { auth }: Store,
  ports: Pick<Ports, 'secret'>,
): Command {
  const command: Command =
    owner === undefined ? { kind: 'open-session' } : { kind: 'open-session', owner };
  if (!auth.enabled) return command;
  return { ...command, session: SECRET_SESSIONS_FROM + ports.secret() };
}

/**
 * Returns a checksum that distinguishes this write from another write with the same sequence number. The checksum
 * guards against a client's mistake. The owner of the session can forge the checksum, so it never replaces a permission
 * check. It has 30 bits, which V8 stores without allocating an object.
 */
export function computeChecksum(operation: WriteOperation, { method, payload }: Request): number {
  // The method is mixed in, because requests of two methods can have the same payload.
  if (operation.kind !== 'auth') return (crc32(payload) >>> 2) ^ method;
  // The checksum goes into the log, so it must not depend on a password.
  const { change, user, role, permission } = operation;
  const text = JSON.stringify([change, user, role, permission]);
  return crc32(new TextEncoder().encode(text)) >>> 2;
}
