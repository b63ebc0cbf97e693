/**
 * The entry point of the dashboard's server, and the only file of it that the proxy imports. The server runs inside the
 * proxy. It watches the nodes while a dashboard is open, and carries out the user's actions.
 */
import { phrase } from '../../core/events/phrase.js';
import type { ProxyConfig } from '../../runtime/config/index.js';
import type { Log } from '../../runtime/telemetry/index.js';
import type { Calls, Transport } from '../../services/client/index.js';
import type { Viewers } from '../../services/proxy/backends/backend.js';
import { DataApi, type ClientPort } from './data-api.js';
import { DashboardLogin } from './login.js';
import { DashboardServer } from './server.js';
import { ClusterWatch, type ClusterAccess } from './status/cluster-watch.js';
import { Supervisor } from './supervisor.js';

export type { DashboardServer };

export interface DashboardOptions extends Omit<ClusterAccess, 'supervisor'> {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** Connects a client of the library to this proxy, without the network. */
  readonly transport: Transport;
  /** Sends single calls to this proxy. The dashboard checks logins with them. */
  readonly calls: Calls;
  /** In front of etcd, this decides who may see the cluster. */
  readonly viewers: Viewers | undefined;
  readonly clientPort: ClientPort;
  /** Whether the port for clients has TLS. */
  readonly hasTls: boolean;
}

/** Creates the server. It contacts no node until a browser sends a request. */
export function dashboardServer(options: DashboardOptions): DashboardServer {
  const { config, log, transport, hasTls } = options;
  const { supervisorSocket } = config.dashboard;
  const supervisor =
    supervisorSocket === null
      ? null
      : new Supervisor(supervisorSocket, (node, state) =>
          watch.addEvent(node, 'process', phrase(`process-${state}`)),
        );
  const access = { ...options, supervisor };
  const login = new DashboardLogin(options.calls, options.viewers, options.view);
  const watch: ClusterWatch = new ClusterWatch({
    ...access,
    token: () => login.token,
    proxyName: config.name,
    isOverEtcd: config.backend !== null,
  });
  const data = new DataApi(options.clientPort);
  return new DashboardServer({ config, log, access, transport, watch, data, login, hasTls });
}
