/** A proxy in this process: streams to the nodes, ports for the clients, and one router between them. */
import type { Server as HttpServer } from 'node:http';
import type { Socket } from 'node:net';
import type { Server } from '@grpc/grpc-js';
import { setTimeout as sleep } from 'node:timers/promises';
import { Calls } from '../../client/index.js';
import { listenError, proxyEndpoint, type ProxyConfig } from '../../../runtime/config/index.js';
import {
  addProcessMetrics,
  EventLoop,
  watchReadiness,
  loadIdentities,
  NO_CONNECTIONS,
  chooseHttpIdentity,
  shareOpenFiles,
  type SharedFiles,
} from '../../../runtime/lifecycle/index.js';
import { healthText, type ClusterView } from '../../../runtime/rpc/admin/admin.js';
import { AdminService } from '../../../proto/generated/relevo/v1/admin.js';
import {
  clientPortOptions,
  ClientStreams,
  ConnectionLimit,
  GrpcServer,
  PROXY_KEEPALIVE,
  SESSION_LIMITS,
  type GrpcServerOptions,
  type RejectionReport,
} from '../../../runtime/rpc/session/index.js';
import { requestShape } from '../../../runtime/rpc/limits/shapes.js';
import { awaitsReply, type Request, type Welcome } from '../../../core/session/frames.js';
import { PROGRAM } from '../../../core/session/versions.js';
import {
  addEtcdServerMetrics,
  addHealth,
  addReflection,
  HTTP_CONNECTIONS,
  Metrics,
  startHttpPort,
  type HttpPort,
  type HttpPortOptions,
  type Log,
} from '../../../runtime/telemetry/index.js';
import { proxyProfiles, type TlsIdentity } from '../../../runtime/tls/index.js';
import { adminService, type AdminDependencies } from '../backends/nodes/admin-service.js';
import { leaderAsker, type AskLeader } from '../backends/nodes/leader-calls.js';
import { clusterView } from './cluster-view.js';
import { endpointsOf } from '../api/dispatch.js';
import { measured } from '../api/call-metrics.js';
import { answerEtcdPage, type PageDependencies } from '../api/gateway/monitoring.js';
import { jsonGateway } from '../api/gateway/server.js';
import { serveGrpc } from '../api/grpc/server.js';
import { sizeChecked } from '../api/limits/request-size.js';
import { CutOffCalls } from '../api/cut-off-calls.js';
import { explainRefusal } from '../api/grpc/transport-errors.js';
import { Upstream } from '../api/upstream.js';
import type { ApiDependencies, Backend } from '../backends/backend.js';
import { UnreadResponses } from '../api/limits/unread-responses.js';
import { WatchStreams } from '../api/machines.js';
import { Nodes } from '../backends/nodes/nodes.js';
import { onlyEtcd, OverEtcd } from '../backends/etcd/index.js';
import { ClientSessions } from '../backends/nodes/client-sessions.js';
import { OwnClient } from './local-transport.js';
import { addProxyMetrics } from './proxy-metrics.js';
import { dashboardServer, type DashboardServer } from '../../../dashboard/server/index.js';
import { ReportLog } from './report-log.js';
import { Router } from '../core/router.js';
import {
  ROUTER_DEFAULTS,
  type RouterEvent,
  type RouterPorts,
  type RouterView,
} from '../core/types.js';

/** Besides those in the table of methods. */
const OTHER_SERVICES = ['relevo.v1.Session', 'relevo.v1.Admin'];
/** How long requests in flight may take to finish when the proxy stops. */
const STOP_MS_MAX = 3_000;
const STOP_LOOK_MS = 5;
/** The proxy is also a client of itself. These are the versions that it gives to this client. */
const OWN = { protocol: PROGRAM.protocolMax, release: PROGRAM.release };
/** How long gRPC calls may take to end when the proxy stops. */
const CLOSE_MS_MAX = 500;

/** Bytes for a node or a client that still wait in this process. */
export interface Unsent {
  toNode(node: number): number;
  toClient(connection: number): number;
}

/** Wraps the ports between the router and the streams. Entry points of tests use it. */
export type Decorate = (ports: RouterPorts, unsent: Unsent) => RouterPorts;

/** Rejects with a StartRefused if a port can't be opened. */
export async function startProxy(
  config: ProxyConfig,
  log: Log,
  decorate: Decorate = (ports) => ports,
): Promise<RunningProxy> {
  const proxy = new RunningProxy(config, log, decorate);
  await proxy.start();
  return proxy;
}

export class RunningProxy {
  /** The port that is open. If 0 is configured, the system picks one. */
  port = 0;
  httpPort = 0;
  readonly #config: ProxyConfig;
  readonly #log: ReportLog;
  /** TLS certificates: `server` for clients, `client` for nodes. Null: connections without TLS. */
  readonly #identities: {
    readonly server: TlsIdentity | null;
    readonly client: TlsIdentity | null;
  };
  /** How many connections each port accepts. */
  readonly #limits: SharedFiles;
  readonly #server: GrpcServer;
  readonly #router: Router;
  readonly #events: EventLoop<RouterEvent>;
  readonly #nodes: Backend;
  readonly #streams: ClientStreams;
  readonly #ownClient: OwnClient;
  readonly #ownCalls: Calls;
  readonly #longReads: Calls;
  /** Made for the first connection in HTTP/1.1. */
  #gateway: HttpServer | null = null;
  readonly #openGateway: () => HttpServer;
  readonly #pages: PageDependencies;
  readonly #clientSessions: ClientSessions;
  readonly #watchStreams: WatchStreams;
  readonly #setServing: (isServing: boolean) => void;
  #http: HttpPort | null = null;
  readonly #dashboard: DashboardServer;
  #isStopping = false;
  #unfollow: () => void = () => undefined;

  constructor(config: ProxyConfig, log: Log, decorate: Decorate) {
    this.#config = config;
    this.#watchStreams = new WatchStreams(config);
    this.#log = new ReportLog(log, (node) => this.#nodes.nameOf(node));
    this.#identities = loadIdentities(
      proxyProfiles(config, config.backend === null),
      this.#log.line,
    );
    this.#limits = shareOpenFiles({
      clients: config,
      peers: NO_CONNECTIONS,
      http: HTTP_CONNECTIONS,
    });
    const { warning } = this.#limits;
    if (warning !== null) this.#log.line('warn', 'few open files', { message: warning });
    const http1 = (socket: Socket): void => {
      this.#gateway ??= this.#openGateway();
      this.#gateway.emit('connection', socket);
      // It was paused when its first bytes had arrived.
      socket.resume();
    };
    const held = new UnreadResponses();
    const isShortOfMemory = (): boolean => held.isShort;
    const port = { identity: this.#identities.server, http1, isShortOfMemory };
    this.#server = clientServer(config, this.#limits, port, this.#log);
    this.#events = new EventLoop<RouterEvent>(endProcess);
    const handle = this.#events.handle.bind(this.#events);
    this.#nodes = backendFor(config, this.#identities.client, handle, this.#log.line);
    const welcome = this.#welcome.bind(this);
    this.#streams = clientStreams(this.#server, config, welcome, this.#log, handle);
    this.#ownClient = new OwnClient(() => ({ ...this.#welcome(), ...OWN }), handle);
    const cutOff = new CutOffCalls(() => void this.#watchStreams.stop());
    const ports = routerPorts(this.#nodes, this.#streams, this.#ownClient, (report) => {
      this.#log.report(report);
      cutOff.follow(report);
    });
    const unsent: Unsent = {
      toNode: (node) => this.#nodes.pendingBytes(node),
      toClient: (connection) => this.#streams.unread(connection),
    };
    this.#router = new Router(
      { ...ROUTER_DEFAULTS, ...config, ...this.#nodes.routerConfig },
      decorate(ports, unsent),
    );
    this.#events.run(this.#router);
    const { requestTimeoutMs } = config;
    this.#ownCalls = new Calls(['this proxy'], this.#ownClient, requestTimeoutMs, true);
    // The port limits the memory of open calls, and the router the number of watches.
    this.#longReads = new Calls(['this proxy'], this.#ownClient, requestTimeoutMs, false, Infinity);
    this.#clientSessions = new ClientSessions(this.#ownClient);
    const nameOf = this.#nodes.nameOf.bind(this.#nodes);
    const askLeader = this.#leaderAsker();
    const api = this.#nodes.api(this.#apiDependencies(held, askLeader));
    const metrics = new Metrics({ proxy: config.name });
    const hasLeader = (): boolean => this.#nodes.hasLeader && !cutOff.isCutOff;
    this.#pages = { metrics, alarms: api.alarms, hasLeader };
    const checked = endpointsOf(api, held, this.#watchStreams).map((each) =>
      sizeChecked(cutOff.guard(each), config.requestBytesMax),
    );
    const endpoints = measured(checked, metrics);
    const services = [...serveGrpc(this.#server, endpoints), ...OTHER_SERVICES];
    const stalled = { stalledReaderMs: SESSION_LIMITS.stalledReaderMs, isShortOfMemory };
    const { memory, messageBytesMax: bodyBytesMax } = this.#server;
    this.#openGateway = () =>
      jsonGateway(
        endpoints,
        this.#server,
        (request, response) => answerEtcdPage(request, response, this.#pages),
        stalled,
        config.corsOrigins ?? [],
      );
    const cluster = this.#cluster.bind(this);
    this.#server.addService(AdminService, adminService(this.#adminDependencies(askLeader)));
    this.#dashboard = dashboardServer({
      config,
      log: this.#log.line,
      nameOf,
      transport: this.#ownClient,
      viewers: this.#nodes.viewers,
      calls: this.#ownCalls,
      nodes: () => this.#nodes.list,
      identity: this.#identities.client,
      view: () => this.view(),
      cluster,
      hasTls: this.#identities.server !== null,
      clientPort: { endpoints, limits: { memory, shapeOf: requestShape }, bodyBytesMax, stalled },
    });
    this.#setServing = addHealth(this.#server, services);
    if (config.reflection) addReflection(this.#server, services);
  }

  async start(): Promise<void> {
    const { host, httpPort } = this.#config;
    this.port = await this.#server.listen(host, this.#config.port).catch((error: unknown) => {
      throw listenError(error, 'PROXY_PORT', host, this.#config.port);
    });
    const { metrics } = this.#pages;
    addEtcdServerMetrics(metrics, this.#nodes, { proxy: this.#config.name });
    addProxyMetrics(
      metrics,
      () => this.view(),
      () => this.#cluster(),
      (node) => this.#nodes.nameOf(node),
    );
    addProcessMetrics(metrics, this.#events.durations, this.#identities);
    try {
      const notReady = this.notReady.bind(this);
      const limit = new ConnectionLimit(this.#limits.http);
      const secure = chooseHttpIdentity(this.#identities.server, host, this.#config.plaintext);
      const handleOtherPath: HttpPortOptions['handleOtherPath'] = (request, response, keepOpen) =>
        answerEtcdPage(request, response, this.#pages) ||
        this.#dashboard.answer(request, response, keepOpen);
      const options = { host, port: httpPort, metrics, notReady, limit, secure, handleOtherPath };
      this.#http = await startHttpPort(options);
    } catch (error) {
      await this.stop();
      throw listenError(error, 'PROXY_HTTP_PORT', host, httpPort);
    }
    this.httpPort = this.#http.port;
    this.#nodes.connect();
    this.#unfollow = watchReadiness(
      () => this.notReady(),
      (reason) => this.#setServing(reason === null),
    );
    const { port } = this;
    this.#log.line('info', 'listening', {
      host,
      port,
      httpPort: this.httpPort,
      processId: process.pid,
    });
  }

  view(): RouterView {
    return this.#router.view();
  }

  /** Why the cluster does not accept requests, as this proxy sees it; null: it accepts them. */
  notReady(): string | null {
    if (this.#isStopping) return 'the proxy is stopping';
    const { health } = this.#cluster();
    if (health.serves) return null;
    const now = performance.now();
    const reachesNode = this.view().nodes.some(
      ({ lastMessageAt, timeoutMs }) => lastMessageAt !== null && now - lastMessageAt < timeoutMs,
    );
    return reachesNode ? healthText(health) : 'this proxy reaches no node';
  }

  /** Accepts no more requests, finishes those in flight, and closes everything. Takes less than 5 s. */
  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#unfollow();
    this.#setServing(false);
    this.#events.handle({ type: 'stop' });
    const end = performance.now() + STOP_MS_MAX;
    while (this.view().inFlight > 0 && performance.now() < end) await sleep(STOP_LOOK_MS);
    await this.#watchStreams.stop();
    this.#dashboard.close();
    this.#clientSessions.close();
    await Promise.all([this.#ownCalls, this.#longReads].map((calls) => calls.close(STOP_LOOK_MS)));
    this.#streams.close();
    // In Node 20.11 and 21.0, `close` returns nothing.
    this.#gateway?.close();
    this.#gateway?.closeAllConnections();
    await shutDown(this.#server);
    this.#nodes.close();
    this.#events.close();
    await this.#http?.close();
    this.#identities.server?.close();
    this.#identities.client?.close();
    this.#log.line('info', 'stopped', {});
  }

  #apiDependencies(held: UnreadResponses, askLeader: AskLeader): ApiDependencies {
    return {
      upstream: new Upstream(this.#ownCalls, this.#longReads, held),
      sessions: this.#clientSessions,
      askLeader,
      view: () => this.#router,
      endpoints: () => this.#config.endpoints ?? [proxyEndpoint(this.#config.host, this.port)],
      isSecure: this.#identities.server !== null,
    };
  }

  #adminDependencies(askLeader: AskLeader): AdminDependencies {
    const isOverEtcd = this.#config.backend !== null;
    return {
      cluster: () => this.#cluster(),
      askLeader,
      isOverEtcd,
      identity: this.#identities.client,
    };
  }

  #leaderAsker(): AskLeader {
    return leaderAsker({
      address: () => this.#nodes.addressOf(this.view().leader),
      isStopping: () => this.#isStopping,
      identity: this.#identities.client,
    });
  }

  #welcome(): Omit<Welcome, 'protocol' | 'release'> {
    const { name, requestsPerConnection, bytesPerConnection, requestBytesMax } = this.#config;
    return {
      clusterId: this.#nodes.clusterId,
      name,
      nodeId: 0,
      requestsMax: requestsPerConnection,
      bytesMax: bytesPerConnection,
      requestBytesMax,
      sessionTimeoutMs: this.#nodes.sessionTimeoutMs,
    };
  }

  #cluster(): ClusterView {
    return clusterView(this.#config, this.#nodes, this.view());
  }
}

/** The router is broken. run.ts logs the error. It is thrown later, so that no port takes it for an error of one request. */
function endProcess(error: unknown): void {
  queueMicrotask(() => {
    throw error instanceof Error ? error : new Error(String(error));
  });
}

function backendFor(
  config: ProxyConfig,
  identity: TlsIdentity | null,
  handle: (event: RouterEvent) => void,
  log: Log,
): Backend {
  return config.backend === null
    ? new Nodes(config, identity, handle, log)
    : new OverEtcd(config.backend, handle, log);
}

function routerPorts(
  nodes: Backend,
  clients: ClientStreams,
  ownClient: OwnClient,
  report: RouterPorts['report'],
): RouterPorts {
  return {
    toNode: (node, requests) => {
      nodes.send(node, requests);
    },
    toClient: (connection, replies) => {
      if (connection < 0) ownClient.reply(connection, replies);
      else clients.reply(connection, replies);
    },
    report,
  };
}

function clientStreams(
  server: Server,
  config: ProxyConfig,
  welcome: () => Omit<Welcome, 'protocol' | 'release'>,
  log: ReportLog,
  handle: (event: RouterEvent) => void,
): ClientStreams {
  const events = {
    welcome,
    refused: ({ address, why, count }: RejectionReport) =>
      log.line('warn', 'client refused', { address, message: why, count }),
    opened: (connection: number, address: string) =>
      handle({ type: 'client-opened', connection, address }),
    requests: (connection: number, requests: Request[]) => {
      if (config.backend === null) handle({ type: 'client-requests', connection, requests });
      // Only the API keeps the proxies' own records from clients.
      else
        streams.reply(connection, requests.filter(({ kind }) => awaitsReply(kind)).map(onlyEtcd));
    },
    closed: (connection: number) => handle({ type: 'client-closed', connection }),
    // No proxy stands in front of another one.
    proxies: 'client' as const,
  };
  const streams: ClientStreams = new ClientStreams(server, events);
  return streams;
}

function clientServer(
  config: ProxyConfig,
  { clients }: SharedFiles,
  options: Pick<GrpcServerOptions, 'identity' | 'http1' | 'isShortOfMemory'>,
  log: ReportLog,
): GrpcServer {
  const { port, requestBytesMax, fastHttp2 } = config;
  return new GrpcServer(
    { ...clientPortOptions(requestBytesMax), ...PROXY_KEEPALIVE },
    {
      limits: { ...SESSION_LIMITS, ...clients },
      ...options,
      fastHttp2,
      shapeOf: requestShape,
      explain: (refusal) => explainRefusal(refusal, requestBytesMax),
      connectionRejected: (report) => log.line('warn', 'connections rejected', { port, ...report }),
    },
  );
}

/** Gives calls in flight a moment to end, then closes the server. */
async function shutDown(server: Server): Promise<void> {
  const ended = new Promise<void>((resolve) => server.tryShutdown(() => resolve()));
  await Promise.race([ended, sleep(CLOSE_MS_MAX, undefined, { ref: false })]);
  server.forceShutdown();
}
