/**
 * Assembles a proxy and runs it in this process. `RunningProxy` connects the router to its back end and to the client
 * port, serves the API and the dashboard, and shuts all these parts down in order. run.ts and the tests start proxies
 * here.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { asAdmitted } from '#core/admission/admission.js';
import {
  endpointText,
  explainListenError,
  listAdvertised,
  listensAt,
  type ProxyConfig,
} from '#runtime/config/index.js';
import {
  addClientMemoryMetric,
  addMemoryMetrics,
  addProcessMetrics,
  EventLoop,
  watchReadiness,
  loadIdentities,
  NO_CONNECTIONS,
  budgetDescriptors,
  type DescriptorBudget,
} from '#runtime/lifecycle/index.js';
import { healthText, type ClusterView } from '#runtime/rpc/admin/admin.js';
import type { Request, Welcome } from '#core/envelope/frames.js';
import { PROGRAM } from '#core/identity/versions.js';
import {
  addEtcdServerMetrics,
  HTTP_CONNECTIONS,
  logEvent,
  Metrics,
  type SetServing,
  type Log,
} from '#runtime/telemetry/index.js';
import { checkIdentities, proxyProfiles, warnDaily, type TlsIdentity } from '#runtime/tls/index.js';
import { ProxyClientPort } from './client-port.js';
import { clusterView } from './cluster-view.js';
import { createEndpoints, type Endpoint } from './api/dispatch.js';
import { apiError } from './api/errors.js';
import { CallMetrics } from './api/call-metrics.js';
import type { MonitoringDependencies } from './api/gateway/monitoring.js';
import { PlainHttp } from './api/http/server.js';
import { CutOffCalls } from './api/cut-off-calls.js';
import { Upstream } from './api/upstream.js';
import type { Backend, BackendServices, BackendStatus } from './backend.js';
import { UnreadResponses } from './api/unread-responses.js';
import { createMachineHandlers, WatchStreams } from './api/machines.js';
import { Nodes } from './nodes/nodes.js';
import { OverEtcd } from './over-etcd/index.js';
import { ArchiveReports } from './archive-reports.js';
import { DashboardTransport } from './dashboard-transport.js';
import { EnvelopeStreams } from './envelope-streams.js';
import { openHttpPort, type ProxyHttpPort } from './http-port.js';
import { addProxyMetrics } from './proxy-metrics.js';
import type { Dashboard, DashboardClass } from './dashboard.js';
import { describeRouterReport } from '../events/report-text.js';
import { StartFilter } from '../events/start-filter.js';
import { Router, type RouterRules } from '../router.js';
import { Shutdown, SHUTDOWN_TICK_MS } from '../shutdown.js';
import {
  API_CLIENT,
  ROUTER_DEFAULTS,
  type RouterEvent,
  type RouterPorts,
  type RouterReport,
  type RouterView,
} from '../types.js';
import { ClientMemory } from '#core/memory/client-memory.js';

/** Wraps the router's output callbacks, so that a test can observe them or inject faults. */
export type PortsDecorator = (ports: RouterPorts) => RouterPorts;

/** Starts a proxy. Rejects with a StartRefused if a port can't be opened. */
export async function startProxy(
  config: ProxyConfig,
  log: Log,
  DashboardServer: DashboardClass,
  decorate: PortsDecorator = (ports) => ports,
  rules?: RouterRules,
): Promise<RunningProxy> {
  const proxy = new RunningProxy(config, log, DashboardServer, decorate, rules);
  await proxy.start();
  return proxy;
}

export class RunningProxy {
  /** The TCP ports that the proxy listens on. If 0 is configured, the system picks a port. */
  port = 0;
  httpPort = 0;

  // What all parts share.
  readonly #config: ProxyConfig;
  readonly #log: Log;
  /**
   * The term of the last known leader. Each log line has this term, so that the line can be matched with the logs of
   * the nodes.
   */
  #term: number | undefined;
  /** The proxy presents the certificate `server` to clients, and `client` to nodes. Both are null without TLS. */
  readonly #tlsIdentities: Readonly<Record<'server' | 'client', TlsIdentity | null>>;
  readonly #connectionLimits: DescriptorBudget;
  readonly #clientMemory: ClientMemory;
  readonly #unread: UnreadResponses;
  readonly #clientPort: ProxyClientPort;

  // The router and its back end.
  readonly #eventLoop = new EventLoop<RouterEvent>(crashProcess);
  readonly #backend: Backend & BackendStatus;
  readonly #router: Router;
  readonly #startFilter = new StartFilter(performance.now());

  // The API.
  readonly #upstream: Upstream;
  readonly #services: BackendServices;
  readonly #endpoints: readonly Endpoint[];
  readonly #plainHttp: PlainHttp;
  readonly #envelopeStreams: EnvelopeStreams;
  readonly #watchStreams = new WatchStreams();
  readonly #cutOff = new CutOffCalls(() => void this.#watchStreams.stop());

  // Monitoring and the dashboard.
  readonly #monitoring: MonitoringDependencies;
  readonly #archive = new ArchiveReports();
  readonly #dashboardTransport: DashboardTransport;
  readonly #dashboard: Dashboard;
  readonly #setServing: SetServing;

  // `start` sets these fields. They stay undefined if it fails early.
  #httpServer: ProxyHttpPort | undefined;
  #stopWarning: (() => void) | undefined;
  #stopWatchingReadiness: (() => void) | undefined;

  // The shutdown.
  readonly #shutdown = new Shutdown({
    toRouter: (event) => this.#eventLoop.handle(event),
    countStreamCalls: () => this.#router.countStreamCalls(),
    hasOpenRequests: () => this.#router.hasOpenRequests(),
    hasWaitingRequests: () => this.#clientPort.server.admission.queue.hasWaiting,
    hasLocalSessions: () => this.#envelopeStreams.hasLocalSessions,
  });
  /** Resolves at the end of the shutdown. It is null until the first `stop`. */
  #stopped: Promise<void> | null = null;

  /**
   * Builds the parts, but opens no port and no connection. The order matters: a `#create` method may read only the
   * fields that are assigned before its call, and the compiler does not check that. A callback may read a later field
   * if it runs only after the constructor.
   */
  constructor(
    config: ProxyConfig,
    log: Log,
    DashboardServer: DashboardClass,
    decorate: PortsDecorator,
    rules?: RouterRules,
  ) {
    // 1. What all parts share.
    this.#config = config;
    this.#log = (level, event, fields) => log(level, event, { ...fields, currentTerm: this.#term });
    this.#tlsIdentities = loadIdentities(proxyProfiles(config, config.backend === null), this.#log);
    this.#connectionLimits = budgetConnections(config, this.#log);
    this.#clientMemory = new ClientMemory(config.memory.clients);
    this.#unread = new UnreadResponses(this.#clientMemory);
    this.#clientPort = new ProxyClientPort({
      config,
      log: this.#log,
      identity: this.#tlsIdentities.server,
      connectionLimits: this.#connectionLimits.clients,
      memory: this.#clientMemory,
      api: () => ({
        endpoints: this.#endpoints,
        monitoring: this.#monitoring,
        plainHttp: this.#plainHttp,
      }),
    });

    // 2. The back end, and then the router, whose settings depend on the back end.
    const toRouter = this.#eventLoop.handle.bind(this.#eventLoop);
    const toClients = (): void => this.#envelopeStreams.updateWelcome();
    this.#backend =
      config.backend === null
        ? new Nodes(config, this.#tlsIdentities.client, toRouter, toClients, this.#log)
        : new OverEtcd(config.backend, toRouter, this.#log, this.#clientMemory);
    this.#router = this.#createRouter(decorate, rules);
    this.#eventLoop.run(this.#router);

    // 3. The API, which is a client of the router. The event loop must run by now, or it would drop `client-opened`.
    toRouter({ type: 'client-opened', connection: API_CLIENT });
    const sendRequests = (requests: Request[]): void =>
      toRouter({ type: 'client-requests', connection: API_CLIENT, requests: asAdmitted(requests) });
    this.#upstream = new Upstream(sendRequests, this.#unread);
    this.#services = this.#createServices();
    this.#monitoring = this.#createMonitoring(this.#services);
    this.#endpoints = this.#createEndpoints(this.#services, this.#monitoring.metrics);

    // 4. The ways in for clients: plain HTTP, envelope streams, the dashboard and gRPC.
    this.#plainHttp = new PlainHttp({
      config,
      endpoints: this.#endpoints,
      cluster: this.#services.cluster,
      limits: this.#clientPort.server.requestLimits,
      admission: this.#clientPort.server.admission,
    });
    this.#envelopeStreams = new EnvelopeStreams(this.#clientPort.server, {
      welcome: () => this.#welcome(),
      toRouter,
      filterStream: this.#services.filterStream,
      log: this.#log,
    });
    const welcome = (): Welcome => ({ ...this.#welcome(), ...PROGRAM });
    this.#dashboardTransport = new DashboardTransport(welcome, toRouter, this.#shutdown);
    this.#dashboard = this.#createDashboard(DashboardServer);
    this.#setServing = this.#clientPort.addServices(this.#services, this.#archive);
  }

  /** Opens the ports, and begins to dial the nodes. If a port can't be opened, stops the proxy and rejects. */
  async start(): Promise<void> {
    const { name, host, port, httpPort } = this.#config;
    try {
      this.port = await this.#clientPort.server.listen(host, port);
    } catch (error) {
      await this.stop();
      throw explainListenError(error, 'PROXY_PORT', host, port);
    }

    this.#addMetrics();
    this.#stopWarning = warnDaily(name, this.#allIdentities, (message) =>
      this.#log('warn', 'certificate-expires', { message }),
    );

    try {
      this.#httpServer = await this.#openHttpPort();
    } catch (error) {
      await this.stop();
      throw explainListenError(error, 'PROXY_HTTP_PORT', host, httpPort);
    }
    this.httpPort = this.#httpServer.port;

    this.#backend.connect();
    this.#stopWatchingReadiness = watchReadiness(
      () => this.notReady(),
      (reason) => this.#setServing(reason === null),
    );

    const advertised = listAdvertised(this.#config, this.port).join(', ');
    const { anywhere, atTerminal } = this.#httpServer.dashboardAddress;
    const describe = (dashboard: string): string =>
      `is listening at ${endpointText(host, this.port)} · advertises ${advertised} · dashboard at ${dashboard} · pid ${process.pid}`;
    this.#log('info', 'listening', {
      message: describe(anywhere),
      atTerminal: { message: describe(atTerminal) },
      host,
      port: this.port,
      httpPort: this.httpPort,
      processId: process.pid,
    });
  }

  view(): RouterView {
    return this.#router.view();
  }

  /** Returns why the cluster does not accept requests, as this proxy sees it, or null if the cluster accepts them. */
  notReady(): string | null {
    if (this.#shutdown.hasBegun) return 'the proxy is stopping';
    const { health, conflict } = this.#clusterView();
    if (health.serves) return null;
    if (health.writesLost !== undefined) return health.writesLost;
    if (conflict !== undefined) return 'the nodes belong to two clusters; run: relevo doctor';
    const now = performance.now();
    const reachesNode = this.view().nodes.some(
      ({ lastMessageAt, timeoutMs }) => lastMessageAt !== null && now - lastMessageAt < timeoutMs,
    );
    return reachesNode ? healthText(health) : 'this proxy reaches no node';
  }

  /**
   * Refuses new calls, finishes the accepted ones (../shutdown.ts), and closes everything. Takes less than 5 s. A
   * second call waits for the same end.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#runShutdown();
    return this.#stopped;
  }

  // Stopping.

  async #runShutdown(): Promise<void> {
    this.#stopWatchingReadiness?.();
    this.#setServing(false);

    // The last reads of the long polls begin here, so that the shutdown still accepts them.
    this.#plainHttp.stop();
    this.#shutdown.begin(performance.now());
    while (!this.#shutdown.isClosed) {
      await sleep(SHUTDOWN_TICK_MS);
      this.#shutdown.tick(performance.now());
    }

    await this.#endOpenCalls();
    await this.#releaseResources();
    this.#log('info', 'stopped', { message: 'has stopped' });
  }

  /** Ends the calls that are left, and closes the client port. Watches first report their progress. */
  async #endOpenCalls(): Promise<void> {
    await this.#watchStreams.stop();
    this.#dashboard.close();
    this.#services.close?.();
    this.#upstream.close();
    this.#envelopeStreams.close();
    await this.#clientPort.close();
  }

  async #releaseResources(): Promise<void> {
    this.#backend.close();
    this.#eventLoop.close();
    await this.#httpServer?.close();
    this.#stopWarning?.();
    this.#tlsIdentities.server?.close();
    this.#tlsIdentities.client?.close();
  }

  // Building the parts, in the order of the constructor and of `start`.

  #createRouter(decorate: PortsDecorator, rules?: RouterRules): Router {
    const ports: RouterPorts = {
      toNode: (node, requests) => this.#backend.send(node, requests),
      toClient: (client, replies) => {
        if (client.kind === 'api') this.#upstream.receive(replies);
        else if (client.kind === 'stream') this.#envelopeStreams.reply(client.id, replies);
        else if (client.kind === 'dashboard') this.#dashboardTransport.reply(client, replies);
      },
      report: (report) => this.#onReport(report),
    };
    const config = { ...ROUTER_DEFAULTS, ...this.#config, ...this.#backend.routerConfig };
    return new Router(config, { ...decorate(ports), memory: this.#clientMemory }, rules);
  }

  #createServices(): BackendServices {
    const scheme = this.#tlsIdentities.server === null ? 'http' : 'https';
    return this.#backend.createServices({
      router: this.#router,
      upstream: this.#upstream,
      scheme,
      advertised: () => listAdvertised(this.#config, this.port),
      configuredNodes: this.#config.nodes,
      isOwnHost: (host) => listensAt(this.#config.host, host),
      clusterView: this.#clusterView,
      shutdown: this.#shutdown,
      endpoints: () => this.#endpoints,
      requestTimeoutMs: this.#config.requestTimeoutMs,
    });
  }

  #createMonitoring({ cluster }: BackendServices): MonitoringDependencies {
    const metrics = new Metrics({ proxy: this.#config.name });
    const hasLeader = (): boolean => this.#backend.hasLeader && !this.#cutOff.isCutOff;
    // The health checks fail from the start of a shutdown, although the router still serves their reads.
    const alarms: typeof cluster.alarms = (...read) =>
      this.#shutdown.hasBegun ? Promise.reject(apiError('stopping')) : cluster.alarms(...read);
    return { metrics, cluster: { alarms }, hasLeader };
  }

  #createEndpoints({ cluster, handlers }: BackendServices, metrics: Metrics): readonly Endpoint[] {
    const { admission } = this.#clientPort.server;
    const pool = this.#clientMemory;
    const machines = createMachineHandlers(
      cluster,
      admission,
      pool,
      this.#watchStreams,
      this.#config,
    );
    return createEndpoints({
      admission,
      cluster,
      handlers: { ...machines, ...handlers },
      cutOff: this.#cutOff,
      shutdown: this.#shutdown,
      unread: this.#unread,
      metrics: new CallMetrics(metrics),
    });
  }

  #createDashboard(DashboardServer: DashboardClass): Dashboard {
    return new DashboardServer({
      config: this.#config,
      log: this.#log,
      nameOf: this.#nodeName,
      transport: this.#dashboardTransport,
      viewers: this.#services.viewers,
      upstream: this.#upstream,
      nodes: () => this.#backend.list,
      identity: this.#tlsIdentities.client,
      view: () => this.view(),
      cluster: this.#clusterView,
      hasTls: this.#tlsIdentities.server !== null,
      clientPort: {
        endpoints: this.#endpoints,
        limits: this.#clientPort.server.requestLimits,
        bodyBytesMax: this.#clientPort.server.messageBytesMax,
      },
    });
  }

  #addMetrics(): void {
    const { metrics } = this.#monitoring;
    addClientMemoryMetric(metrics, this.#clientMemory);
    addEtcdServerMetrics(metrics, this.#backend, { proxy: this.#config.name });
    addProxyMetrics(metrics, () => this.view(), this.#clusterView, this.#nodeName);
    this.#archive.addMetrics(metrics);
    addMemoryMetrics(metrics, this.#config.memory, () => ({ clients: this.#clientMemory.bytes }));
    addProcessMetrics(metrics, this.#eventLoop.durations, this.#tlsIdentities);
  }

  #openHttpPort(): Promise<ProxyHttpPort> {
    return openHttpPort({
      config: this.#config,
      log: this.#log,
      identity: this.#tlsIdentities.server,
      connectionLimits: this.#connectionLimits.http,
      memory: this.#clientMemory,
      monitoring: this.#monitoring,
      dashboard: this.#dashboard,
      notReady: () => this.notReady(),
    });
  }

  // What the parts call while the proxy runs.

  #onReport(report: RouterReport): void {
    this.#cutOff.follow(report);
    if ('term' in report) this.#term = report.term;

    const treatment = this.#startFilter.classify(report, performance.now());
    if (treatment === 'hide') return;

    const event = describeRouterReport(report);
    const log: Log =
      treatment === 'show' ? this.#log : (_level, ...line) => this.#log('info', ...line);
    logEvent(log, event, { get: this.#nodeName });
    this.#dashboard.addProxyEvent(event);
  }

  #welcome(): Omit<Welcome, 'protocol' | 'release'> {
    const { name, requestsPerConnection, bytesPerConnection, requestBytesMax } = this.#config;
    return {
      clusterId: this.#backend.clusterId,
      name,
      nodeId: 0, // A proxy has no node id.
      requestsMax: requestsPerConnection,
      bytesMax: bytesPerConnection,
      requestBytesMax,
      sessionTimeoutMs: this.#backend.sessionTimeoutMs,
      ...this.#backend.directions,
    };
  }

  get #allIdentities(): (TlsIdentity | null)[] {
    return [...Object.values(this.#tlsIdentities), this.#backend.identity ?? null];
  }

  readonly #clusterView = (): ClusterView => ({
    ...clusterView(
      this.#config.name,
      this.#backend,
      this.view(),
      checkIdentities(this.#config.name, this.#allIdentities),
    ),
    archive: this.#archive.status,
  });

  readonly #nodeName = (node: number): string => this.#backend.displayName(node);
}

/** Limits the connections of each port, and warns if the process may open too few files. */
function budgetConnections(config: ProxyConfig, log: Log): DescriptorBudget {
  const budget = budgetDescriptors({
    peers: NO_CONNECTIONS,
    http: HTTP_CONNECTIONS,
    memoryBytes: config.memory.clients,
  });
  if (budget.warning !== null)
    log('warn', 'few-open-files', { message: `few open files: ${budget.warning}` });
  return budget;
}

/** Ends the process after a bug in the router. Throws in a microtask, where no request handler can catch the error. */
function crashProcess(error: unknown): void {
  queueMicrotask(() => {
    throw error instanceof Error ? error : new Error(String(error));
  });
}
