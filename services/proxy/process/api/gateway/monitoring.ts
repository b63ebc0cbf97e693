/**
 * Serves the HTTP paths that etcd has for monitoring: /health, /livez, /readyz, /metrics, /version and /debug/vars. So
 * probes and scrapers that were set up for etcd work with the proxy. Both the client port and the HTTP port serve these
 * paths.
 */
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from '#core/api/version.js';
import type { HttpRequest, HttpResponse } from '#runtime/rpc/server/http-exchange.js';
import { failResponse, send, type Metrics } from '#runtime/telemetry/index.js';
import {
  findChecks,
  renderChecks,
  renderHealth,
  listRequiredReads,
  type Consistency,
  type HealthPage,
  type Probe,
} from '#services/proxy/api/health-endpoints.js';
import { toApiFailure } from '../errors.js';
import type { Cluster } from '../handler.js';
import { OpenCall } from '../open-call.js';

export interface MonitoringDependencies {
  readonly metrics: Metrics;
  /** Whether a node knows a leader, and the proxy is not cut off from the cluster. */
  readonly hasLeader: () => boolean;
  readonly cluster: Pick<Cluster, 'alarms'>;
}

interface Page {
  readonly status: number;
  readonly text: string;
  /** The content type, by default plain text. */
  readonly type?: string;
}

type RunProbe = (consistency: Consistency) => Promise<Probe>;

const PROBE_TIMEOUT_MS = 5_000;
/**
 * The probes in progress at each proxy. Concurrent requests share a probe, because anybody may send any number of
 * requests.
 */
const runningProbes = new WeakMap<MonitoringDependencies, Map<Consistency, Promise<Probe>>>();

/** Answers the request and returns true, or returns false if its path is not a monitoring path. */
export function answerMonitoring(
  request: HttpRequest,
  response: HttpResponse,
  dependencies: MonitoringDependencies,
): boolean {
  const [path = '', query = ''] = (request.url ?? '').split('?', 2);
  const runProbe: RunProbe = (consistency) => sharedProbe(dependencies, consistency);
  const render = findRenderer(path, new URLSearchParams(query), dependencies.metrics, runProbe);
  if (render === null) return false;
  if (request.method !== 'GET' && path !== '/metrics') {
    response.setHeader('allow', 'GET');
    send(response, 405, 'Method Not Allowed\n');
    return true;
  }
  Promise.resolve(render())
    .then(({ status, text, type }) => send(response, status, text, type))
    .catch(failResponse(response, path));
  return true;
}

/** Returns the function that builds the response for a path, or null for an unknown path. */
function findRenderer(
  path: string,
  query: URLSearchParams,
  metrics: Metrics,
  runProbe: RunProbe,
): (() => Page | Promise<Page>) | null {
  const excluded = query.getAll('exclude');
  switch (path) {
    case '/version': {
      const cluster = `${ETCD_CLUSTER_VERSION}.0`;
      return () => jsonPage({ etcdserver: ETCD_VERSION, etcdcluster: cluster, storage: cluster });
    }
    // etcd also shows its command line here. The proxy does not, because a command line may contain secrets.
    case '/debug/vars':
      return () => jsonPage({ memstats: memoryStatistics() });
    case '/metrics':
      return async () => ({ status: 200, text: await metrics.text(), type: metrics.contentType });
    case '/health': {
      const consistency = query.get('serializable') === 'true' ? 'serializable' : 'linearizable';
      return async () => toHttpPage(renderHealth(await runProbe(consistency), excluded));
    }
  }
  const names = findChecks(path, excluded);
  if (names === null) return null;
  return async () => {
    const reads = listRequiredReads(names).map(
      async (consistency) => [consistency, await runProbe(consistency)] as const,
    );
    return toHttpPage(renderChecks(names, new Map(await Promise.all(reads)), query.has('verbose')));
  };
}

function sharedProbe(
  dependencies: MonitoringDependencies,
  consistency: Consistency,
): Promise<Probe> {
  const isLinearizable = consistency === 'linearizable';
  if (isLinearizable && !dependencies.hasLeader()) return Promise.resolve({ type: 'no-leader' });
  const running = runningProbes.get(dependencies) ?? new Map<Consistency, Promise<Probe>>();
  const result =
    running.get(consistency) ??
    probe(dependencies, isLinearizable).finally(() => running.delete(consistency));
  running.set(consistency, result);
  runningProbes.set(dependencies, running);
  return result;
}

/** Tests whether the cluster answers a read, by reading its alarms. */
async function probe({ cluster }: MonitoringDependencies, isLinearizable: boolean): Promise<Probe> {
  const call = new OpenCall({ address: 'health check' }, Date.now() + PROBE_TIMEOUT_MS, []);
  try {
    return { type: 'answered', alarms: await cluster.alarms(isLinearizable, call) };
  } catch (error) {
    return { type: 'failed', message: toApiFailure(error).message };
  } finally {
    call.end();
  }
}

/** Returns the memory of this process in bytes, under the names that Go uses. */
function memoryStatistics(): object {
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  return { Alloc: heapUsed, HeapAlloc: heapUsed, HeapSys: heapTotal, Sys: rss };
}

const toHttpPage = ({ isHealthy, text }: HealthPage): Page => ({
  status: isHealthy ? 200 : 503,
  text,
});

const jsonPage = (body: object): Page => ({
  status: 200,
  text: JSON.stringify(body),
  type: 'application/json',
});
