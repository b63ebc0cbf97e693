/**
 * The dashboard's part in the proxy. It watches the nodes while a page is open, and carries out the page's commands.
 */
import {
  networkTransport,
  Relevo,
  type Calls,
  type Transport,
} from '../../services/client/index.js';
import type { ProxyConfig } from '../../runtime/config/index.js';
import { HAND_OVER_MS_MAX, askNode, type ClusterView } from '../../runtime/rpc/admin/admin.js';
import type { TlsIdentity } from '../../runtime/tls/index.js';
import type { Viewers } from '../../services/proxy/backends/backend.js';
import { withAnswerLimit } from './answer-limit.js';
import type { RouterView } from '../../services/proxy/core/types.js';
import type { ActDependencies } from './actions.js';
import { ClusterWatch } from './cluster-watch.js';
import { DataApi, type ClientPort } from './data-api.js';
import { authEnabledAfter, DashboardLogin } from './login.js';
import { DashboardServer } from './server.js';
import { Supervisor } from './supervisor.js';
import type { Log } from '../../runtime/telemetry/index.js';
import { phrase } from '../../core/events/phrase.js';

export type { DashboardServer };

/** How long a call of the page may take. People do not wait as long as programs. */
const CALL_MS_MAX = 20_000;

export interface DashboardOptions {
  readonly config: ProxyConfig;
  readonly log: Log;
  readonly nameOf: (node: number) => string;
  readonly nodes: ActDependencies['nodes'];
  /** The proxy's own client. */
  readonly transport: Transport;
  /** The proxy's own calls. */
  readonly calls: Calls;
  /** Our certificate for connections to nodes; null: no TLS. */
  readonly identity: TlsIdentity | null;
  readonly view: () => RouterView;
  readonly cluster: () => ClusterView;
  readonly viewers: Viewers | undefined;
  readonly clientPort: ClientPort;
  /** Whether the port for clients has TLS. */
  readonly hasTls: boolean;
}

export function dashboardServer(options: DashboardOptions): DashboardServer {
  const { config, log, nameOf, nodes, transport, identity, view, cluster, viewers } = options;
  const { supervisorSocket } = config.dashboard;
  const supervisor =
    supervisorSocket === null
      ? null
      : new Supervisor(supervisorSocket, (node, state) =>
          watch.say(node, 'process', phrase(`process-${state}`)),
        );
  const addressOf = (node: number): string | undefined =>
    nodes().find(({ id }) => id === node)?.address;
  const login = new DashboardLogin(options.calls, viewers);
  const token = (): string | undefined => login.token;
  const processes = { nodes, identity, token, supervisor, nameOf };
  const watch: ClusterWatch = new ClusterWatch({
    ...processes,
    view,
    cluster,
    proxyName: config.name,
    isOverEtcd: config.backend !== null,
  });
  const actingAs = (viewer: string | undefined): ActDependencies => ({
    ...processes,
    token: () => viewer,
    failed: () => watch.failed().map(([id]) => id),
    client: async (via) => {
      const address = via === 'proxy' ? 'this proxy' : addressOf(via);
      if (address === undefined) throw new Error(`there is no node ${via}`);
      // Without `close`, which would also close the proxy's own identity.
      const network = networkTransport('relevo dashboard', '', identity);
      const toNode: Transport = { dial: (endpoint, events) => network.dial(endpoint, events) };
      const over = withAnswerLimit(via === 'proxy' ? transport : toNode);
      return Relevo.over(over, [address], { timeoutMs: CALL_MS_MAX, token: viewer });
    },
    transfer: async (to) => {
      const address = addressOf(view().leader);
      if (address === undefined) throw new Error('there is no leader at the moment');
      const passing = { address, identity, lastHop: false, caller: { token: viewer } };
      await askNode((leader, ...others) => leader.transferLeadership({ to }, ...others), {
        ...passing,
        timeoutMs: HAND_OVER_MS_MAX,
      });
      return { ok: true };
    },
  });
  let isAuthEnabled: boolean | null = null;
  const needsUser = (): boolean => {
    // The states of etcd's members do not say whether it has users, so each viewer is checked.
    if (viewers !== undefined) return true;
    const states = view().nodes.flatMap(({ state }) => state ?? []);
    isAuthEnabled = authEnabledAfter(isAuthEnabled, states);
    return isAuthEnabled === true;
  };
  const hasHeardNode = (): boolean => isAuthEnabled !== null;
  const data = new DataApi(options.clientPort);
  return new DashboardServer({
    config,
    log,
    actingAs,
    watch,
    data,
    login,
    needsUser,
    hasHeardNode,
    hasTls: options.hasTls,
  });
}
