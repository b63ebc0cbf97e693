/** An existing etcd cluster behind the proxy, instead of the nodes of Relevo (docs/over-etcd.md). */
import type { Server } from '@grpc/grpc-js';
import { RelevoError } from '../../client/index.js';
import { ONLY_ETCD, type Backend, type EtcdApiDependencies } from '../backend.js';
import type { Served } from '../etcd/gateway.js';
import { EtcdMembers } from './members.js';
import { passOnEtcdApi } from './services.js';

export { onlyEtcd } from './failures.js';

/** For callers of Relevo's own API. Each session would be a lease and a record in etcd, made with the rights of the proxy. */
export const NO_SESSIONS = {
  open: (): Promise<number> =>
    Promise.reject(new RelevoError('unimplemented', 'refused', ONLY_ETCD)),
};

export class OverEtcd extends EtcdMembers implements Backend {
  addEtcdApi(server: Server, dependencies: EtcdApiDependencies): readonly Served[] {
    return passOnEtcdApi(server, this, dependencies);
  }
}
