/** The pages that etcd has beside its API, on the port for clients and on the HTTP port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from '../../../../core/api/version.js';
import { failResponse, send, type Metrics } from '../../../../runtime/telemetry/index.js';
import {
  checksAt,
  checksPage,
  healthPage,
  readsFor,
  type Consistency,
  type HealthPage,
  type Probe,
} from '../core/health-endpoints.js';
import { failureOf } from '../errors.js';
import type { ApiCall } from '../handler.js';
import { OpenCall } from '../open-call.js';

export interface PageDependencies {
  readonly metrics: Metrics;
  /** Whether a node knows a leader, and the proxy is not cut off from it. */
  readonly hasLeader: () => boolean;
  /** Reads the names of the active alarms. It needs no login. */
  readonly alarms: (isLinearizable: boolean, call: ApiCall) => Promise<readonly string[]>;
}

interface Page {
  readonly status: number;
  readonly text: string;
  /** Default: plain text. */
  readonly type?: string;
}

type Read = (consistency: Consistency) => Promise<Probe>;

const READ_MS_MAX = 5_000;

/** Returns false for any other page. */
export function answerEtcdPage(
  request: IncomingMessage,
  response: ServerResponse,
  dependencies: PageDependencies,
): boolean {
  const [path = '', query = ''] = (request.url ?? '').split('?', 2);
  const read: Read = (consistency) => probe(dependencies, consistency, request);
  const make = pageAt(path, new URLSearchParams(query), dependencies.metrics, read);
  if (make === null) return false;
  if (request.method !== 'GET' && path !== '/metrics') {
    response.setHeader('allow', 'GET');
    send(response, 405, 'Method Not Allowed\n');
    return true;
  }
  Promise.resolve(make())
    .then(({ status, text, type }) => send(response, status, text, type))
    .catch(failResponse(response, path));
  return true;
}

function pageAt(
  path: string,
  query: URLSearchParams,
  metrics: Metrics,
  read: Read,
): (() => Page | Promise<Page>) | null {
  const excluded = query.getAll('exclude');
  switch (path) {
    case '/version': {
      const cluster = `${ETCD_CLUSTER_VERSION}.0`;
      return () => jsonPage({ etcdserver: ETCD_VERSION, etcdcluster: cluster, storage: cluster });
    }
    // Go's page also has the command line, which may contain secrets.
    case '/debug/vars':
      return () => jsonPage({ memstats: memoryStatistics() });
    case '/metrics':
      return async () => ({ status: 200, text: await metrics.text(), type: metrics.contentType });
    case '/health': {
      const consistency = query.get('serializable') === 'true' ? 'serializable' : 'linearizable';
      return async () => withStatus(healthPage(await read(consistency), excluded));
    }
  }
  const names = checksAt(path, excluded);
  if (names === null) return null;
  return async () => {
    const reads = readsFor(names).map(async (each) => [each, await read(each)] as const);
    return withStatus(checksPage(names, new Map(await Promise.all(reads)), query.has('verbose')));
  };
}

async function probe(
  { hasLeader, alarms }: PageDependencies,
  consistency: Consistency,
  { socket }: IncomingMessage,
): Promise<Probe> {
  const isLinearizable = consistency === 'linearizable';
  if (isLinearizable && !hasLeader()) return { type: 'no-leader' };
  const call = new OpenCall(
    { address: String(socket.remoteAddress) },
    Date.now() + READ_MS_MAX,
    [],
  );
  try {
    return { type: 'answered', alarms: await alarms(isLinearizable, call) };
  } catch (error) {
    return { type: 'failed', message: failureOf(error).message };
  } finally {
    call.end();
  }
}

/** In bytes, with the names that Go has for them. */
function memoryStatistics(): object {
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  return { Alloc: heapUsed, HeapAlloc: heapUsed, HeapSys: heapTotal, Sys: rss };
}

const withStatus = ({ isHealthy, text }: HealthPage): Page => ({
  status: isHealthy ? 200 : 503,
  text,
});

const jsonPage = (body: object): Page => ({
  status: 200,
  text: JSON.stringify(body),
  type: 'application/json',
});
