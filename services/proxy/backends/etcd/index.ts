/**
 * The back end for an existing etcd cluster, which the setting BACKEND chooses instead of Relevo's nodes
 * (docs/over-etcd.md). `EtcdMembers` has the connections, and this class adds the services for clients.
 */
import { failure, Outcome } from '../../../../core/session/frames.js';
import { unaryError, type UnaryError } from '../../../../runtime/rpc/errors.js';
import type { Backend, BackendServices, ProxyContext } from '../backend.js';
import { EtcdCluster } from './cluster.js';
import { ONLY_ETCD } from './failures.js';
import { createEtcdHandlers } from './handlers.js';
import { EtcdMembers } from './members.js';

export class OverEtcd extends EtcdMembers implements Backend {
  createServices({ upstream, clientUrls, clusterView }: ProxyContext): BackendServices {
    const cluster = new EtcdCluster(upstream, this);
    return {
      cluster,
      handlers: createEtcdHandlers(cluster, this, clientUrls, upstream.unread),
      admin: {
        cluster: (_call, respond) => respond(null, clusterView()),
        transferLeadership: refuseAdminCall,
        hashKeys: refuseAdminCall,
        listMembers: refuseAdminCall,
        changeMember: refuseAdminCall,
      },
      viewers: this.viewers,
      // A session stream would bypass the API, which keeps clients away from the reserved keys.
      refuseSessionRequest: ({ id }) => failure(id, Outcome.refused, 'unimplemented', ONLY_ETCD),
    };
  }
}

function refuseAdminCall(_call: unknown, respond: (error: UnaryError) => void): void {
  respond(unaryError({ code: 'invalid', outcome: 'refused', message: ONLY_ETCD }));
}
