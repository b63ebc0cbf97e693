/**
 * With authentication enabled, the dashboard is for users with the role root, because it shows the data and the log of every
 * node. The browser asks for the name and the password (HTTP Basic). In front of etcd, etcd decides instead.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { METHODS, type Route } from '../../../core/api/methods.js';
import { encode } from '../../../core/protobuf/index.js';
import { logIn, DEFAULT_CALL, RelevoError, type Calls } from '../../client/index.js';
import { envelopeOf } from '../api/upstream.js';
import type { User, Viewers } from '../backend.js';

/** How long etcd's answer holds. With Relevo's nodes: how long a viewer stays admitted while no node answers. */
const ADMITTED_MS = 60_000;
const LOGIN_MS_MAX = 10_000;
const CHECK_MS_MAX = 1_000;
const VIEWERS_MAX = 1_000;

const IS_ROOT = encode(METHODS.CheckRights.request, { purpose: 'dashboard' });

interface Admitted {
  readonly token: string | undefined;
  /** When the cluster last confirmed it. */
  readonly at: number;
}

export class DashboardLogin {
  readonly #calls: Calls;
  readonly #viewers: Viewers | undefined;
  /** By a keyed digest of the address and the credentials, the oldest first. */
  readonly #admitted = new Map<string, Admitted>();
  /**
   * How many unknown passwords are being checked, by address and name. Meanwhile `#admitted` is not used for them: its quick
   * answer would show a guesser the right password without the wait for a check.
   */
  readonly #guesses = new Map<string, number>();
  readonly #key = randomBytes(32);
  /** The login of the last user who was admitted. The proxy's own requests for the dashboard use it. */
  token: string | undefined;

  /** `calls`: to this proxy itself. */
  constructor(calls: Calls, viewers: Viewers | undefined) {
    this.#viewers = viewers;
    this.#calls = calls;
  }

  /** `address`: of the browser. `header`: that with the name `authorization`. Rejects if the cluster does not answer. */
  async admits(address: string, header = ''): Promise<boolean> {
    if ((await this.#viewers?.admits(null, address)) === true) return true;
    const [, encoded = ''] = /^Basic ([A-Za-z0-9+/=]+)$/.exec(header) ?? [];
    const [, name, password] =
      /^([^:]+):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString('utf8')) ?? [];
    if (name === undefined || password === undefined) return false;
    const digest = createHmac('sha256', this.#key).update(`${address} ${encoded}`).digest('hex');
    const known = this.#admitted.get(digest);
    const [user, source] = [{ name, password }, `${address} ${name}`];
    const isQuick = known !== undefined && !this.#guesses.has(source);
    const admitted =
      known === undefined
        ? await this.#guess(source, this.#logIn(user, address))
        : ((isQuick ? await this.#confirm(known, address) : null) ??
          (await this.#logIn(user, address)));
    this.#admitted.delete(digest);
    if (admitted === null) return false;
    const [oldest = digest] = this.#admitted.set(digest, admitted).keys();
    if (this.#admitted.size > VIEWERS_MAX) this.#admitted.delete(oldest);
    this.token = admitted.token;
    return true;
  }

  async #guess(source: string, login: Promise<Admitted | null>): Promise<Admitted | null> {
    this.#guesses.set(source, (this.#guesses.get(source) ?? 0) + 1);
    try {
      return await login;
    } finally {
      const left = (this.#guesses.get(source) ?? 1) - 1;
      if (left === 0) this.#guesses.delete(source);
      else this.#guesses.set(source, left);
    }
  }

  /** Null: the viewer must log in again. */
  async #confirm(known: Admitted, address: string): Promise<Admitted | null> {
    const recent = performance.now() < known.at + ADMITTED_MS ? known : null;
    if (this.#viewers !== undefined) return recent;
    try {
      // Any node can answer this, so the dashboard also shows a cluster without a leader.
      return await this.#asRoot(known.token, address, 'staleRead', CHECK_MS_MAX);
    } catch (error) {
      return isRefusal(error) ? null : recent;
    }
  }

  async #logIn(user: User, address: string): Promise<Admitted | null> {
    if (this.#viewers !== undefined) {
      const isAdmitted = await this.#viewers.admits(user, address);
      return isAdmitted ? { token: undefined, at: performance.now() } : null;
    }
    try {
      const settings = { ...DEFAULT_CALL, timeoutMs: LOGIN_MS_MAX, caller: { address } };
      const token = await logIn(this.#calls, user, settings);
      return await this.#asRoot(token, address, 'read', LOGIN_MS_MAX);
    } catch (error) {
      if (isRefusal(error)) return null;
      throw error;
    }
  }

  /** Rejects unless the user of this login has the role root. */
  #asRoot(
    token: string | undefined,
    address: string,
    route: Route,
    timeoutMs: number,
  ): Promise<Admitted> {
    const settings = { ...DEFAULT_CALL, timeoutMs, caller: { token, address } };
    const request = envelopeOf(METHODS.CheckRights, route, IS_ROOT);
    return this.#calls.call(request, settings, () => ({ token, at: performance.now() }));
  }
}

const isRefusal = (error: unknown): boolean =>
  error instanceof RelevoError && error.outcome === 'refused';
