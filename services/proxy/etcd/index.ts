/** etcd's v3 API, for etcd's clients (docs/etcd.md). It only translates: core/kv has the semantics. */
import type { Server } from '@grpc/grpc-js';
import {
  AuthService,
  ClusterService,
  LeaseService,
  MaintenanceService,
} from '../../../proto/generated/etcd/rpc.js';
import type { EtcdApiDependencies } from '../backend.js';
import { authService } from './auth-service.js';
import { ClusterFacts } from './cluster-facts.js';
import { clusterService, type Addresses } from './cluster-service.js';
import type { Served } from './gateway.js';
import { KV_SERVICE, kvService } from './kv-service.js';
import { leaseService } from './lease-service.js';
import { maintenanceService } from './maintenance-service.js';
import { addOwnershipServices } from './ownership-services.js';
import { serveWatches } from './watch-service.js';
import { WATCH_SERVICE, watchCodec } from './watch-codec.js';

export type { KnownNode } from './cluster-service.js';
export { etcdGateway } from './gateway.js';
export { answerEtcdPage } from './pages.js';

export const ETCD_SERVICES = [
  ...['KV', 'Watch', 'Lease', 'Cluster', 'Maintenance', 'Auth'].map(
    (name) => `etcdserverpb.${name}`,
  ),
  'v3lockpb.Lock',
  'v3electionpb.Election',
];

export interface EtcdDependencies extends EtcdApiDependencies, Pick<Addresses, 'nodes'> {
  readonly clusterId: () => string;
}

/** Returns the services, for `etcdGateway`. */
export function addEtcdServices(server: Server, parts: EtcdDependencies): readonly Served[] {
  const { calls, watches, held, view, clusterId, askLeader } = parts;
  const facts = new ClusterFacts(view, clusterId);
  const words = watchCodec(facts);
  const services = [
    [KV_SERVICE, kvService(calls, facts)],
    [WATCH_SERVICE, { watch: serveWatches(watches, held, words) }],
    [LeaseService, leaseService(calls, facts)],
    [ClusterService, clusterService(calls, facts, parts, askLeader)],
    [MaintenanceService, maintenanceService(calls, facts, askLeader)],
    [AuthService, authService(calls, facts)],
  ] as const;
  for (const [definition, implementation] of services) {
    server.addService(definition, implementation);
  }
  return addOwnershipServices(server, services, parts, words);
}
