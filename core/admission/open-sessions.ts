/**
 * Limits how many sessions one connection, and one client address, may have open. A session still counts for its
 * address after its connection has closed. So a client that reconnects again and again can't use up the sessions of the
 * cluster. A session that was not used for `IDLE_MS_MAX` does not count, because it has expired or will expire soon.
 */
import { NO_SESSION } from '../api/sessions.js';
import { check, checkEqual } from '../invariants/checks.js';
import { RequestKind, type Reply, type Request } from '../envelope/frames.js';

const IDLE_MS_MAX = 300_000;
/** The time of a session's last use is updated at most this often, because each update reorders the sessions. */
const TOUCH_INTERVAL_MS = 1_000;
/** The limit for an address is the limit for one connection multiplied by this factor. */
export const ADDRESS_LIMIT_FACTOR = 100;

/** Counts the sessions that one client connection has opened or is opening. */
export class ConnectionSessions {
  sessionCount = 0;
  /** The placeholder of each session that is being opened, by request id. */
  readonly placeholders = new Map<number, number>();

  constructor(readonly address: string) {}
}

interface OpenSession {
  readonly connection: ConnectionSessions;
  readonly usedAt: number;
}

/**
 * Sessions by id. Until the reply brings the id, the key is a placeholder, which is negative to differ from all ids.
 */
type Sessions = Map<number, OpenSession>;

export class OpenSessions {
  /** The sessions of each address, with the least recently used one first. */
  readonly #byAddress = new Map<string, Sessions>();
  #lastPlaceholder = 0;

  /**
   * Tracks the session that a request opens, uses or closes, and returns null. If a new session would exceed a limit,
   * it returns the error message for the caller's refusal. `limit` is the number of sessions for one connection.
   */
  trackOrRefuse(
    connection: ConnectionSessions,
    request: Request,
    limit: number,
    now: number,
  ): string | null {
    const { kind, id, session } = request;
    if (kind === RequestKind.openSession) return this.#reserveOrRefuse(connection, id, limit, now);
    const sessions = session === NO_SESSION ? undefined : this.#byAddress.get(connection.address);
    const tracked = sessions?.get(session);
    if (sessions === undefined || tracked === undefined) return null;
    if (kind === RequestKind.closeSession) remove(sessions, session);
    else if (now - tracked.usedAt >= TOUCH_INTERVAL_MS) {
      // A Map keeps the order of insertion, so this moves the session to the end.
      sessions.delete(session);
      sessions.set(session, { connection: tracked.connection, usedAt: now });
    }
    return null;
  }

  /** Replaces the placeholder with the id of the new session, or frees the placeholder if the request has failed. */
  trackReply({ address, placeholders }: ConnectionSessions, { id, session }: Reply): void {
    const key = placeholders.get(id);
    if (key === undefined) return;
    placeholders.delete(id);
    const sessions = this.#byAddress.get(address);
    const tracked = sessions?.get(key);
    if (sessions === undefined || tracked === undefined) return;
    remove(sessions, key);
    if (session === NO_SESSION) return;
    // A wiped or restored cluster uses the ids again.
    remove(sessions, session);
    sessions.set(session, tracked);
    tracked.connection.sessionCount += 1;
  }

  /** It finds each connection that has a session. Name the open `connections` to check those without one too. */
  checkInvariants(connections: readonly ConnectionSessions[] = []): void {
    const counts = new Map(connections.map((connection) => [connection, 0]));
    for (const sessions of this.#byAddress.values()) {
      for (const [key, { connection }] of sessions) {
        counts.set(connection, (counts.get(connection) ?? 0) + 1);
        const isKnown = key > 0 || [...connection.placeholders.values()].includes(key);
        check('a session has an id, or is being opened', isKnown);
      }
    }
    for (const [{ sessionCount }, count] of counts)
      checkEqual('a connection counts its sessions', sessionCount, count);
  }

  #reserveOrRefuse(
    connection: ConnectionSessions,
    id: number,
    limit: number,
    now: number,
  ): string | null {
    const { address } = connection;
    this.#removeIdleOfNextAddress(now);
    const sessions = this.#byAddress.get(address) ?? new Map<number, OpenSession>();
    removeIdle(sessions, now);
    if (connection.sessionCount >= limit) {
      return `this connection has opened ${limit} sessions, which is its limit; close those that you no longer need.`;
    }
    if (sessions.size >= limit * ADDRESS_LIMIT_FACTOR) {
      return (
        `clients at ${address} have ${sessions.size} sessions open, which is the limit ` +
        `for one address; close those that you no longer need.`
      );
    }
    this.#byAddress.set(address, sessions);
    this.#lastPlaceholder -= 1;
    sessions.set(this.#lastPlaceholder, { connection, usedAt: now });
    connection.placeholders.set(id, this.#lastPlaceholder);
    connection.sessionCount += 1;
    return null;
  }

  /** Each call handles one address, round-robin. So addresses that never return do not stay in memory. */
  #removeIdleOfNextAddress(now: number): void {
    const [first] = this.#byAddress;
    if (first === undefined) return;
    const [address, sessions] = first;
    removeIdle(sessions, now);
    this.#byAddress.delete(address);
    if (sessions.size > 0) this.#byAddress.set(address, sessions);
  }
}

function removeIdle(sessions: Sessions, now: number): void {
  for (const [key, { usedAt }] of sessions) {
    if (usedAt + IDLE_MS_MAX >= now) return;
    remove(sessions, key);
  }
}

function remove(sessions: Sessions, key: number): void {
  const tracked = sessions.get(key);
  if (tracked === undefined) return;
  sessions.delete(key);
  tracked.connection.sessionCount -= 1;
}
