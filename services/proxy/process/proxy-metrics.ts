/**
 * Exports the proxy's own metrics to Prometheus (/metrics). The router keeps the counts as plain numbers. These numbers
 * are read only when Prometheus asks, so the export costs a request nothing.
 */
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { bucketReading } from '#runtime/lifecycle/index.js';
import { outcomeName } from '#runtime/rpc/errors.js';
import { Outcome } from '#core/envelope/frames.js';
import type { Metrics, MetricValue } from '#runtime/telemetry/index.js';
import { REQUEST_TYPES } from '../requests/request-type.js';
import { LATENCY_BOUNDS_MS } from '../metrics/request-metrics.js';
import type { RouterView } from '../types.js';

/** The metrics that are one field of the router's view: name, field and help. Counters end with `_total`. */
const ROUTER_METRICS = [
  ['clients', 'clients', 'Number of open client streams.'],
  ['queue_requests', 'queued', 'Number of requests that wait for a node, or for their turn.'],
  ['queue_bytes', 'queuedBytes', 'Size of the waiting requests, in bytes.'],
  ['in_flight', 'inFlight', 'Number of requests that were sent to nodes and have no answer yet.'],
  ['resends_total', 'resends', 'Number of requests that were sent to a node again.'],
  ['overloaded_total', 'overloaded', 'Number of requests that were rejected because of a limit.'],
  ['timeouts_total', 'timedOut', 'Number of requests that timed out in the proxy.'],
] as const;

/** The metrics that are one field of each node, in the same form. */
const NODE_METRICS = [
  ['reads_total', 'reads', 'Number of reads that the node has answered.'],
  ['writes_total', 'writes', 'Number of writes that the node has acknowledged.'],
  ['connected', 'connected', '1 if the proxy is connected to the node, otherwise 0.'],
  [
    'timeout_seconds',
    'timeoutMs',
    'After this silence the proxy sends no more requests to the node.',
  ],
  [
    'in_flight',
    'inFlight',
    'Number of requests that were sent to the node and have no answer yet.',
  ],
] as const;

const metricTypeOf = (name: string) => (name.endsWith('_total') ? 'counter' : 'gauge');

/** Registers all metrics. `nameOf` returns the label of a node. */
export function addProxyMetrics(
  metrics: Metrics,
  routerView: () => RouterView,
  clusterView: () => ClusterView,
  nameOf: (node: number) => string,
): void {
  for (const [name, field, help] of NODE_METRICS) {
    const read = (): MetricValue =>
      routerView().nodes.map((node) => ({
        labels: { node: nameOf(node.id), id: node.id },
        value: field === 'timeoutMs' ? node.timeoutMs / 1_000 : Number(node[field]),
      }));
    metrics[metricTypeOf(name)](`relevo_proxy_node_${name}`, help, read, ['node', 'id']);
  }
  addHealthMetrics(metrics, clusterView);
  addRequestMetrics(metrics, routerView);
  addFailoverMetrics(metrics, routerView);
  for (const [name, field, help] of ROUTER_METRICS) {
    metrics[metricTypeOf(name)](`relevo_proxy_${name}`, help, () => routerView()[field]);
  }
  metrics.counter(
    'relevo_proxy_linearizable_reads_total',
    'Number of successful linearizable reads, also of members and users. The way `parallel` takes one round trip, and `read-index` takes two.',
    () => [
      { labels: { way: 'parallel' }, value: routerView().parallelReads },
      { labels: { way: 'read-index' }, value: routerView().readIndexReads },
    ],
    ['way'],
  );
  // etcd has this metric on its client port, so the proxy has it too. The nodes count the same watches.
  metrics.gauge('etcd_debugging_mvcc_watcher_total', 'Open watches.', () => routerView().watches);
}

/** Uses the same definition of health as `relevo cluster`. */
function addHealthMetrics(metrics: Metrics, clusterView: () => ClusterView): void {
  metrics.gauge(
    'relevo_cluster_serves',
    '1 if the cluster accepts writes, which needs a leader and a majority; otherwise 0.',
    () => (clusterView().health.serves ? 1 : 0),
  );
  metrics.gauge(
    'relevo_cluster_writes_lost',
    '1 if the cluster has gone back in time, so that this proxy serves no keys; otherwise 0.',
    () => (clusterView().health.writesLost === undefined ? 0 : 1),
  );
  metrics.gauge(
    'relevo_cluster_voters',
    'Number of voting nodes, including nodes that are down.',
    () => clusterView().health.voters,
  );
  metrics.gauge(
    'relevo_cluster_failures_tolerated',
    'How many more voting nodes can fail before writes stop.',
    () => clusterView().health.failuresTolerated,
  );
  metrics.gauge(
    'relevo_cluster_node_healthy',
    '1 if the node is healthy. 0 if it has a problem, which the label `problem` names.',
    () =>
      clusterView().nodes.map(({ state, problem }) => ({
        labels: { id: state?.nodeId ?? 0, node: state?.name ?? '', problem },
        value: problem === '' ? 1 : 0,
      })),
    ['id', 'node', 'problem'],
  );
}

function addFailoverMetrics(metrics: Metrics, routerView: () => RouterView): void {
  metrics.counter(
    'relevo_proxy_failovers_total',
    'Number of changes of the leader that this proxy has measured.',
    () => routerView().failovers,
  );
  metrics.gauge(
    'relevo_proxy_last_failover_seconds',
    'Duration of the last failover, by phase: detection, election and resumption. 0: not measured.',
    () => {
      const { detectionMs, electionMs, resumptionMs } = routerView().lastFailover ?? {};
      const phases = { detection: detectionMs, election: electionMs, resumption: resumptionMs };
      return Object.entries(phases).map(([phase, ms = 0]) => ({
        labels: { phase },
        value: ms / 1_000,
      }));
    },
    ['phase'],
  );
}

/** The value of the label `kind` for each type of request. */
const KIND_LABELS = { write: 'write', read: 'read', stale: 'stale-read', watch: 'watch' } as const;
const OUTCOMES = [Outcome.ok, Outcome.notDone, Outcome.refused, Outcome.unknown];

function addRequestMetrics(metrics: Metrics, routerView: () => RouterView): void {
  metrics.bucketed(
    'relevo_proxy_request_seconds',
    'Time from the arrival of an accepted request until its answer, for all outcomes.',
    LATENCY_BOUNDS_MS.map((ms) => ms / 1_000),
    ['kind'],
    () => {
      const { served } = routerView();
      return REQUEST_TYPES.map((type) => bucketReading(served[type], { kind: KIND_LABELS[type] }));
    },
  );
  metrics.counter(
    'relevo_proxy_requests_total',
    'Number of answered requests, by outcome: ok, not-done, refused, unknown, or cancelled by the caller.',
    () => {
      const { served } = routerView();
      return REQUEST_TYPES.flatMap((type) => {
        const { outcomes, cancelled } = served[type];
        const kind = KIND_LABELS[type];
        return [
          ...OUTCOMES.map((outcome) => ({
            labels: { kind, outcome: outcomeName(outcome) },
            value: outcomes[outcome] ?? 0,
          })),
          { labels: { kind, outcome: 'cancelled' }, value: cancelled },
        ];
      });
    },
    ['kind', 'outcome'],
  );
}
