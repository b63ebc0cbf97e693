/** Opens the HTTP port of a proxy, which has the health checks, the metrics and the dashboard. */
import type { ClientMemory } from '#core/memory/client-memory.js';
import { endpointText, explainListenError, type ProxyConfig } from '#runtime/config/index.js';
import { chooseHttpIdentity, type DescriptorBudget } from '#runtime/lifecycle/index.js';
import { ConnectionLimit } from '#runtime/rpc/envelope/index.js';
import { startHttpPort, type HttpPort, type Log } from '#runtime/telemetry/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { answerMonitoring, type MonitoringDependencies } from './api/gateway/monitoring.js';
import type { Dashboard } from './dashboard.js';

const ANY_PORT = 0;

interface HttpPortDependencies {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** The certificate that the proxy presents to clients, or null without TLS. */
  readonly identity: TlsIdentity | null;
  readonly connectionLimits: DescriptorBudget['http'];
  readonly memory: ClientMemory;
  readonly monitoring: MonitoringDependencies;
  readonly dashboard: Dashboard;
  /** Returns why the proxy is not ready, or null if it is ready. */
  readonly notReady: () => string | null;
}

export interface ProxyHttpPort extends HttpPort {
  /** The URL of the dashboard for the log, with a hint about its token. Only `atTerminal` can contain a token. */
  readonly dashboardAddress: { readonly anywhere: string; readonly atTerminal: string };
}

/**
 * Many programs use port 8080, and clients do not need the HTTP port. So a port that is in use stops the proxy only if
 * the user has chosen that port: this function then rejects with the system's error. Otherwise the system picks another
 * port.
 */
export async function openHttpPort(dependencies: HttpPortDependencies): Promise<ProxyHttpPort> {
  const { host, httpPort, isHttpPortGiven } = dependencies.config;
  try {
    return await listen(httpPort, dependencies);
  } catch (error) {
    if (isHttpPortGiven || httpPort === ANY_PORT) throw error;

    const other = await listen(ANY_PORT, dependencies);
    const { message } = explainListenError(error, 'PROXY_HTTP_PORT', host, httpPort);
    dependencies.log('warn', 'other-http-port', {
      message: `has health, metrics and the dashboard at port ${other.port}: ${message}`,
    });
    return other;
  }
}

async function listen(port: number, dependencies: HttpPortDependencies): Promise<ProxyHttpPort> {
  const { config, identity, connectionLimits, memory, monitoring, dashboard } = dependencies;
  const secure = chooseHttpIdentity(identity, config.host, config.plaintext);
  const server = await startHttpPort({
    host: config.host,
    port,
    metrics: monitoring.metrics,
    notReady: dependencies.notReady,
    limit: new ConnectionLimit(connectionLimits),
    memory,
    secure,
    handleOtherPath: (request, response, keepOpen) =>
      answerMonitoring(request, response, monitoring) ||
      dashboard.answer(request, response, keepOpen),
  });

  const url = dashboardUrl(secure === undefined ? 'http' : 'https', config.host, server.port);
  return { ...server, dashboardAddress: describeAddress(url, dashboard.madeToken) };
}

function dashboardUrl(scheme: 'http' | 'https', host: string, port: number): string {
  // The dashboard refuses the name of this machine, unless DASHBOARD_HOSTS lists it.
  const isWildcard = host === '0.0.0.0' || host === '::';
  return `${scheme}://${endpointText(isWildcard ? '127.0.0.1' : host, port)}/`;
}

function describeAddress(url: string, madeToken: string | null): ProxyHttpPort['dashboardAddress'] {
  if (madeToken === null) {
    const address = `${url} (it asks for the value of DASHBOARD_TOKEN)`;
    return { anywhere: address, atTerminal: address };
  }
  return {
    anywhere: `${url} (to see keys there, set DASHBOARD_TOKEN in .env, and restart the proxy)`,
    atTerminal: `${url}#token=${madeToken}`,
  };
}
