/**
 * Decides who may see the state of a cluster that has users. Only the role root may, because the state includes the log
 * and the files of every node. The dashboard logs in through etcd's API, and sends its token with each request. In
 * front of etcd, etcd decides instead.
 */
import { METHODS } from '../../core/api/methods.js';
import { encode } from '../../core/protobuf/index.js';
import type { NodeState } from '../../core/session/frames.js';
import { DEFAULT_CALL, RelevoError, type Calls } from '../../services/client/index.js';
import { createEnvelope } from '../../services/proxy/api/upstream.js';
import type { Viewers } from '../../services/proxy/backends/backend.js';
import type { ClusterAccess } from './status/cluster-watch.js';

/** How long a viewer stays admitted while no node answers. */
const ADMITTED_MS = 60_000;
const CHECK_TIMEOUT_MS = 1_000;
const VIEWERS_MAX = 1_000;
/** A token must be printable ASCII, because it travels as gRPC metadata. */
const TOKEN = /^[ -~]{1,4096}$/;

const ROOT_CHECK_REQUEST = encode(METHODS.CheckRights.request, { purpose: 'dashboard' });

/**
 * Returns whether authentication is enabled, from what was known and what the nodes report now, or null if that is
 * unknown. Only a healthy node can report its end, because another one may have a state from before it was enabled.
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
  readonly #view: ClusterAccess['view'];
  #isAuthEnabled: boolean | null = null;
  /** When the cluster last confirmed each token, the oldest first. */
  readonly #admittedAt = new Map<string, number>();
  /** The login of the last admitted user. It is used only for the reports of the nodes, which all dashboards share. */
  token: string | undefined;

  constructor(calls: Calls, viewers: Viewers | undefined, view: ClusterAccess['view']) {
    this.#view = view;
    this.#viewers = viewers;
    this.#calls = calls;
  }

  /** Returns whether each request must pass `admits`. */
  isRequired(): boolean {
    // The states of etcd's members do not say whether it has users, so each viewer is checked.
    if (this.#viewers !== undefined) return true;
    const states = this.#view().nodes.flatMap(({ state }) => state ?? []);
    this.#isAuthEnabled = authEnabledAfter(this.#isAuthEnabled, states);
    return this.#isAuthEnabled === true;
  }

  /** This is false until a node has answered. Until then the cluster may have users although `isRequired` is false. */
  get knowsAuthState(): boolean {
    return this.#isAuthEnabled !== null;
  }

  /**
   * Resolves with whether the user may see the cluster. `address` is the browser's IP address, and `token` its header
   * `authorization`. Rejects if the cluster does not answer.
   */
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

  /**
   * Returns the header `authorization` if it is an admitted login. Without users it may contain DASHBOARD_TOKEN
   * instead.
   */
  admittedToken(header = ''): string | undefined {
    return this.#admittedAt.has(header) ? header : undefined;
  }

  async #isRoot(token: string, address: string): Promise<boolean> {
    const settings = { ...DEFAULT_CALL, timeoutMs: CHECK_TIMEOUT_MS, caller: { token, address } };
    // Any node can answer this, so the dashboard also shows a cluster without a leader.
    const request = createEnvelope(METHODS.CheckRights, 'staleRead', ROOT_CHECK_REQUEST);
    try {
      return await this.#calls.call(request, settings, () => true);
    } catch (error) {
      if (error instanceof RelevoError && error.outcome === 'refused') return false;
      throw error;
    }
  }
}
