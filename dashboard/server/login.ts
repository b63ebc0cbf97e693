/**
 * Decides who may see the state of a cluster that has users. Only the role root may, because the state includes the log
 * and the files of every node. If the proxy's backend is etcd, `Viewers` asks etcd instead.
 */
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import type { NodeState } from '#core/envelope/frames.js';
import { RelevoError } from '#library/index.js';
import { OpenCall } from '#services/proxy/process/api/open-call.js';
import { createEnvelope, type Upstream } from '#services/proxy/process/api/upstream.js';
import type { Viewers } from '#services/proxy/process/backend.js';
import type { ClusterAccess } from './status/cluster-watch.js';

/** While the cluster does not answer, a token stays valid for this time after its last successful check. */
const OUTAGE_GRACE_MS = 60_000;
const CHECK_TIMEOUT_MS = 1_000;
const CACHED_TOKENS_MAX = 1_000;
/** A token must be printable ASCII, because it travels as gRPC metadata. */
const TOKEN_PATTERN = /^[ -~]{1,4096}$/;

const ROOT_CHECK_REQUEST = encode(METHODS.CheckRights.request, { purpose: 'dashboard' });

/**
 * Returns whether authentication is enabled, or null if that is unknown. `previous` is the last result. Only a healthy
 * node (one with an empty `problem`) can change the result to false, because an unhealthy node may be out of date.
 */
export function authEnabledAfter(
  previous: boolean | null,
  states: readonly Pick<NodeState, 'authEnabled' | 'problem'>[],
): boolean | null {
  if (states.some(({ authEnabled }) => authEnabled === true)) return true;
  const trusted = states.filter(({ problem }) => previous === null || problem === '');
  return trusted.some(({ authEnabled }) => authEnabled === false) ? false : previous;
}

export class DashboardLogin {
  readonly #upstream: Upstream;
  readonly #etcdViewers: Viewers | undefined;
  readonly #routerView: ClusterAccess['view'];
  #isAuthEnabled: boolean | null = null;
  /** When the cluster last confirmed each token, the oldest first. */
  readonly #authorisedAt = new Map<string, number>();
  /** The token of the last authorised user. It is used only to request the node reports that all viewers share. */
  token: string | undefined;

  constructor(upstream: Upstream, viewers: Viewers | undefined, view: ClusterAccess['view']) {
    this.#routerView = view;
    this.#etcdViewers = viewers;
    this.#upstream = upstream;
  }

  /** Updates the known state of authentication, and returns whether each request must pass `authorise`. */
  checkLoginRequired(): boolean {
    // The states of etcd's members do not say whether it has users, so each viewer is checked.
    if (this.#etcdViewers !== undefined) return true;
    const states = this.#routerView().nodes.flatMap(({ state }) => state ?? []);
    this.#isAuthEnabled = authEnabledAfter(this.#isAuthEnabled, states);
    return this.#isAuthEnabled === true;
  }

  /** False until a node has answered. Until then, `checkLoginRequired` returns false even if there are users. */
  get knowsAuthState(): boolean {
    return this.#isAuthEnabled !== null;
  }

  /** Resolves with whether the user with this IP address and token may see the cluster. Rejects if that is unknown. */
  async authorise(address: string, token = ''): Promise<boolean> {
    // Null asks whether etcd allows viewers without a login.
    if ((await this.#etcdViewers?.admits(null)) === true) return true;
    if (!TOKEN_PATTERN.test(token)) return false;
    let isAuthorised: boolean;
    try {
      isAuthorised = await (this.#etcdViewers?.admits(token) ?? this.#isRoot(token, address));
    } catch (error) {
      if (performance.now() < (this.#authorisedAt.get(token) ?? -Infinity) + OUTAGE_GRACE_MS)
        return true;
      throw error;
    }
    // Deleting first moves a valid token to the end of the map, so it is evicted last.
    this.#authorisedAt.delete(token);
    if (!isAuthorised) return false;
    const [oldest = token] = this.#authorisedAt.set(token, performance.now()).keys();
    if (this.#authorisedAt.size > CACHED_TOKENS_MAX) this.#authorisedAt.delete(oldest);
    this.token = token;
    return true;
  }

  /** Returns the `authorization` header only if it is a verified login: it could also hold DASHBOARD_TOKEN. */
  authorisedToken(header = ''): string | undefined {
    return this.#authorisedAt.has(header) ? header : undefined;
  }

  async #isRoot(token: string, address: string): Promise<boolean> {
    const call = new OpenCall({ token, address }, Date.now() + CHECK_TIMEOUT_MS, []);
    // Any node can answer this, so the dashboard also shows a cluster without a leader.
    const request = createEnvelope(METHODS.CheckRights, 'staleRead', ROOT_CHECK_REQUEST);
    try {
      await this.#upstream.send(request, call);
      return true;
    } catch (error) {
      if (error instanceof RelevoError && error.outcome === 'refused') return false;
      throw error;
    }
  }
}
