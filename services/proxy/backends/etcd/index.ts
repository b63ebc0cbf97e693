/** An existing etcd cluster behind the proxy, instead of the nodes of Relevo (docs/over-etcd.md). */
import type { Api } from '../../api/dispatch.js';
import type { ApiDependencies, Backend } from '../backend.js';
import { EtcdCluster } from './cluster.js';
import { etcdHandlers } from './handlers.js';
import { EtcdMembers } from './members.js';

export { onlyEtcd } from './failures.js';

export class OverEtcd extends EtcdMembers implements Backend {
  api({ upstream, endpoints, isSecure }: ApiDependencies): Api {
    const cluster = new EtcdCluster(upstream, this);
    const urls = (): string[] => endpoints().map((at) => `${isSecure ? 'https' : 'http'}://${at}`);
    return { cluster, handlers: etcdHandlers(cluster, this, urls), alarms: this.alarms.bind(this) };
  }
}
