/**
 * Limits how many sessions one connection, and one client address, may have open. A session still counts for its
 * address after its connection has closed. So a client that reconnects again and again can't use up the sessions of the
 * cluster. A session that was not used for `IDLE_MS_MAX` does not count, because it has expired or will expire soon.
 */
import { RequestKind, type Reply, type Request } from './frames.js';

const NO_SESSION = 0;
const IDLE_MS_MAX = 300_000;
/** The time of a session's last use is updated at most this often, because each update reorders the sessions. */
const TOUCH_INTERVAL_MS = 1_000;
/** An address may have this many times the sessions of one connection. */
export const CONNECTIONS_OF_ADDRESS = 100;

/** A connection of a client. */
export class SessionOwner {
  sessions = 0;
  /** A session that is being opened has a negative placeholder as its id. This maps request ids to placeholders. */
  readonly opening = new Map<number, number>();

  constructor(readonly address: string) {}
}

interface OpenSession {
  readonly owner: SessionOwner;
  readonly usedAt: number;
}

type Sessions = Map<number, OpenSession>;

export class OpenSessions {
  /** The sessions of each address, with the least recently used one first. */
  readonly #byAddress = new Map<string, Sessions>();
  #lastPlaceholder = 0;

  /**
   * Tracks the session that a request opens, uses or closes. `max` is the limit for one connection. Returns the reason
   * to refuse the request if it would open one session too many, and otherwise null.
   */
  trackRequest(owner: SessionOwner, request: Request, max: number, now: number): string | null {
    const { kind, id, session } = request;
    if (kind === RequestKind.openSession) return this.#open(owner, id, max, now);
    const sessions = session === NO_SESSION ? undefined : this.#byAddress.get(owner.address);
    const found = sessions?.get(session);
    if (sessions === undefined || found === undefined) return null;
    if (kind === RequestKind.closeSession) remove(sessions, session);
    else if (now - found.usedAt >= TOUCH_INTERVAL_MS) {
      sessions.delete(session);
      sessions.set(session, { owner: found.owner, usedAt: now });
    }
    return null;
  }

  /** Replaces the placeholder with the id of the new session, or frees it if the request has failed. */
  trackReply({ address, opening }: SessionOwner, { id, session }: Reply): void {
    const key = opening.get(id);
    if (key === undefined) return;
    opening.delete(id);
    const sessions = this.#byAddress.get(address);
    const found = sessions?.get(key);
    if (sessions === undefined || found === undefined) return;
    remove(sessions, key);
    if (session === NO_SESSION) return;
    sessions.set(session, found);
    found.owner.sessions += 1;
  }

  #open(owner: SessionOwner, id: number, max: number, now: number): string | null {
    const { address } = owner;
    this.#sweepNextAddress(now);
    const sessions = this.#byAddress.get(address) ?? new Map<number, OpenSession>();
    removeIdle(sessions, now);
    if (owner.sessions >= max) {
      return `this connection has opened ${max} sessions, its share of MAX_SESSIONS; close those that are not needed any more.`;
    }
    if (sessions.size >= max * CONNECTIONS_OF_ADDRESS) {
      return (
        `clients at ${address} have ${sessions.size} sessions open, their share of ` +
        `MAX_SESSIONS; close those that are not needed any more.`
      );
    }
    this.#byAddress.set(address, sessions);
    this.#lastPlaceholder -= 1;
    sessions.set(this.#lastPlaceholder, { owner, usedAt: now });
    owner.opening.set(id, this.#lastPlaceholder);
    owner.sessions += 1;
    return null;
  }

  /** Cleans up one address at each call, in turn. So addresses that never return do not stay in memory. */
  #sweepNextAddress(now: number): void {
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
  const found = sessions.get(key);
  if (found === undefined) return;
  sessions.delete(key);
  found.owner.sessions -= 1;
}
