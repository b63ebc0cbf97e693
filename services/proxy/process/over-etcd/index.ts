/**
 * The back end for an existing etcd cluster, which the setting BACKEND chooses instead of Relevo's nodes
 * (docs/over-etcd.md). `EtcdMembers` has the connections, and this class adds the services for clients.
 */
import type { Backend, BackendServices, ProxyContext } from '../backend.js';
import { EtcdCluster } from './cluster.js';
import { SessionTable } from '../../over-etcd/library/session-table.js';
import { createEtcdHandlers } from './handlers.js';
import { ApiClient } from './library/api-client.js';
import { ClusterMethods } from './library/cluster-methods.js';
import { LibraryMethods } from './library/methods.js';
import { LibraryStream } from './library/library-stream.js';
import { EtcdMembers } from './members.js';

const SESSION_SWEEP_MS = 60_000;

export class OverEtcd extends EtcdMembers implements Backend {
  createServices(context: ProxyContext): BackendServices {
    const { upstream, scheme, advertised, endpoints, shutdown, requestTimeoutMs } = context;
    const clientUrls = () => advertised().map((endpoint) => `${scheme}://${endpoint}`);
    const cluster = new EtcdCluster(upstream, this);
    const api = new ApiClient(endpoints);
    const clusterMethods = new ClusterMethods(api, this);
    const methods = new LibraryMethods(api, clusterMethods);
    const sessions = new SessionTable(this.memory, this.sessionTimeoutMs);
    const removeIdleSessions = (): void => sessions.removeIdle(performance.now());
    const sweep = setInterval(removeIdleSessions, SESSION_SWEEP_MS).unref();
    const shared = { members: this, methods, sessions, shutdown, requestTimeoutMs };
    return {
      cluster,
      handlers: createEtcdHandlers(cluster, this, clientUrls, upstream.unread),
      admin: clusterMethods.createAdminService(context),
      // etcd has no call that only checks a right. Only the role root may list the roles.
      checkRoot: (_purpose, call) => api.call('RoleList', {}, call),
      viewers: this.viewers,
      filterStream: (ports) => new LibraryStream(ports, shared),
      close: () => clearInterval(sweep),
    };
  }
}
