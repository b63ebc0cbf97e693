/**
 * The back end for an existing etcd cluster, which the setting BACKEND chooses instead of Relevo's nodes
 * (docs/over-etcd.md). `EtcdMembers` has the connections, and this class adds the services for clients.
 */
import type { Backend, BackendServices, ProxyContext } from '../backend.js';
import { EtcdCluster } from './cluster.js';
import { SessionTable } from './core/library/session-table.js';
import { createEtcdHandlers } from './handlers.js';
import { createAdminService } from './library/admin-service.js';
import { ApiClient } from './library/api-client.js';
import { LibraryMethods } from './library/methods.js';
import { SessionStream } from './library/session-stream.js';
import { EtcdMembers } from './members.js';

const SESSION_SWEEP_MS = 60_000;

export class OverEtcd extends EtcdMembers implements Backend {
  createServices(context: ProxyContext): BackendServices {
    const { upstream, clientUrls, endpoints, isStopping, requestTimeoutMs } = context;
    const cluster = new EtcdCluster(upstream, this);
    const api = new ApiClient(endpoints);
    const methods = new LibraryMethods(api);
    const sessions = new SessionTable(this.memory, this.sessionTimeoutMs);
    const sweep = setInterval(
      () => sessions.removeIdle(performance.now()),
      SESSION_SWEEP_MS,
    ).unref();
    const shared = { members: this, methods, sessions, isStopping, requestTimeoutMs };
    return {
      cluster,
      handlers: createEtcdHandlers(cluster, this, clientUrls, upstream.unread),
      admin: createAdminService(api, this, context),
      viewers: this.viewers,
      filterSession: (ports) => new SessionStream(ports, shared),
      close: () => clearInterval(sweep),
    };
  }
}
