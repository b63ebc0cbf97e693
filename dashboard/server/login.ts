/**
 * With authentication enabled, only users with the role root see the state of the cluster, because it has the log and the
 * files of every node. The page logs in through etcd's API, and sends its token. In front of etcd, etcd decides instead.
 */
import { METHODS } from '../../core/api/methods.js';
import type { NodeState } from '../../core/session/frames.js';
import { encode } from '../../core/protobuf/index.js';
import { DEFAULT_CALL, RelevoError, type Calls } from '../../services/client/index.js';
import { envelopeOf } from '../../services/proxy/api/upstream.js';
import type { Viewers } from '../../services/proxy/backends/backend.js';

/** How long a viewer stays admitted while no node answers. */
const ADMITTED_MS = 60_000;
const CHECK_MS_MAX = 1_000;
const VIEWERS_MAX = 1_000;
/** Printable ASCII, as gRPC's metadata requires. */
const TOKEN = /^[ -~]{1,4096}$/;

const IS_ROOT = encode(METHODS.CheckRights.request, { purpose: 'dashboard' });

/**
 * Whether authentication is enabled, from what was known and what the nodes report now; null: unknown. Only a healthy node can
 * end it, because another one may have a state from before it was enabled.
 */
export function authEnabledAfter(
  known: boolean | null,
  states: readonly Pick<NodeState, 'authEnabled' | 'problem'>[],
): boolean | null {
  if (states.some(({ authEnabled }) => authEnabled === true)) return true;
  const trusted = states.filter(({ problem }) => known === null || problem === '');
  return trusted.some(({ authEnabled }) => authEnabled === false) ? false : known;
}

export class DashboardLogin {
  readonly #calls: Calls;
  readonly #viewers: Viewers | undefined;
  /** When the cluster last confirmed each token, the oldest first. */
  readonly #admittedAt = new Map<string, number>();
  /** The login of the last user who was admitted. Only the reports of the nodes, which all pages share, use it. */
  token: string | undefined;

  /** `calls`: to this proxy itself. */
  constructor(calls: Calls, viewers: Viewers | undefined) {
    this.#viewers = viewers;
    this.#calls = calls;
  }

  /** `address`: of the browser. `token`: the header `authorization`. Rejects if the cluster does not answer. */
  async admits(address: string, token = ''): Promise<boolean> {
    if ((await this.#viewers?.admits(null)) === true) return true;
    if (!TOKEN.test(token)) return false;
    let isAdmitted: boolean;
    try {
      isAdmitted = await (this.#viewers?.admits(token) ?? this.#isRoot(token, address));
    } catch (error) {
      if (performance.now() < (this.#admittedAt.get(token) ?? -Infinity) + ADMITTED_MS) return true;
      throw error;
    }
    this.#admittedAt.delete(token);
    if (!isAdmitted) return false;
    const [oldest = token] = this.#admittedAt.set(token, performance.now()).keys();
    if (this.#admittedAt.size > VIEWERS_MAX) this.#admittedAt.delete(oldest);
    this.token = token;
    return true;
  }

  /** The header `authorization`, if it is the login of a viewer. Without users it may have DASHBOARD_TOKEN instead. */
  admittedToken(header = ''): string | undefined {
    return this.#admittedAt.has(header) ? header : undefined;
  }

  async #isRoot(token: string, address: string): Promise<boolean> {
    const settings = { ...DEFAULT_CALL, timeoutMs: CHECK_MS_MAX, caller: { token, address } };
    // Any node can answer this, so the dashboard also shows a cluster without a leader.
    const request = envelopeOf(METHODS.CheckRights, 'staleRead', IS_ROOT);
    try {
      return await this.#calls.call(request, settings, () => true);
    } catch (error) {
      if (error instanceof RelevoError && error.outcome === 'refused') return false;
      throw error;
    }
  }
}
