/** What a proxy without nodes reports. */
import { evaluateHealth, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { emptyMetrics } from '#services/proxy/metrics/request-metrics.js';
import type { RouterView } from '#services/proxy/types.js';

export const VIEW: RouterView = {
  nodes: [],
  leader: 1,
  readers: [],
  clients: 0,
  queued: 0,
  queuedBytes: 0,
  watches: 0,
  inFlight: 0,
  parallelReads: 0,
  readIndexReads: 0,
  resends: 0,
  overloaded: 0,
  timedOut: 0,
  failovers: 0,
  lastFailover: null,
  lastHold: null,
  writesLost: null,
  served: emptyMetrics(),
};

export const CLUSTER: ClusterView = {
  ...evaluateHealth([]),
  clusterId: 'c',
  servedBy: 'proxy',
  queued: 0,
  clockMs: 0,
};
