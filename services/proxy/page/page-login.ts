/**
 * With authentication enabled, the dashboard is for users with the role root, because it shows the data and the log of every
 * node. The browser asks for the name and the password (HTTP Basic). In front of etcd, etcd decides instead.
 */
import { createHash } from 'node:crypto';
import { Relevo, RelevoError, type Transport } from '../../client/index.js';
import type { Viewers } from '../backend.js';
import { LoginQueue } from '../login-queue.js';

const CHECK_AGAIN_MS = 60_000;
const LOGIN_MS_MAX = 10_000;

export class PageLogin {
  readonly #transport: Transport;
  readonly #viewers: Viewers | undefined;
  readonly #queue = new LoginQueue();
  /** When credentials were last found right, by their digest. */
  readonly #checkedAt = new Map<string, number>();
  /** The login of the last user who was admitted. The proxy's own requests for the dashboard use it. */
  token: string | undefined;

  /** `transport`: to this proxy itself. */
  constructor(transport: Transport, viewers: Viewers | undefined) {
    this.#viewers = viewers;
    this.#transport = transport;
  }

  /** `header`: that with the name `authorization`. Rejects if the cluster does not answer. */
  async admits(header = ''): Promise<boolean> {
    if ((await this.#viewers?.admits(null)) === true) return true;
    const [, encoded] = /^Basic ([A-Za-z0-9+/=]+)$/.exec(header) ?? [];
    if (encoded === undefined) return false;
    const digest = createHash('sha256').update(encoded).digest('hex');
    const checkedAt = this.#checkedAt.get(digest) ?? -Infinity;
    if (performance.now() < checkedAt + CHECK_AGAIN_MS) return true;
    this.#checkedAt.delete(digest);
    const [, name, password] =
      /^([^:]+):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString('utf8')) ?? [];
    if (name === undefined || password === undefined) return false;
    const isAdmitted = await this.#queue.run(() => this.#logIn(name, password));
    if (isAdmitted) this.#checkedAt.set(digest, performance.now());
    return isAdmitted;
  }

  async #logIn(name: string, password: string): Promise<boolean> {
    if (this.#viewers !== undefined) return this.#viewers.admits({ name, password });
    const options = { timeoutMs: LOGIN_MS_MAX, user: { name, password } };
    let relevo: Relevo;
    try {
      relevo = await Relevo.over(this.#transport, ['this proxy'], options);
    } catch (error) {
      if (error instanceof RelevoError && error.code === 'login-failed') return false;
      throw error;
    }
    try {
      const { all } = await relevo.auth.status();
      if (all) this.token = relevo.token;
      return all;
    } finally {
      void relevo.close(0);
    }
  }
}
