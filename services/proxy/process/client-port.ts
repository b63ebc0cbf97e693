/** The client port of a proxy: gRPC with its services, and the JSON gateway and plain HTTP for other clients. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { requestShape } from '#core/admission/message-cost.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import { AdminService, ArchiveService } from '#proto/generated/relevo/v1/admin.js';
import type { ProxyConfig } from '#runtime/config/index.js';
import type { DescriptorBudget } from '#runtime/lifecycle/index.js';
import {
  clientPortOptions,
  FLOOD_LIMITS,
  GrpcServer,
  logRejections,
  PROXY_KEEPALIVE,
} from '#runtime/rpc/envelope/index.js';
import { addHealth, addReflection, type Log, type SetServing } from '#runtime/telemetry/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Endpoint } from './api/dispatch.js';
import { answerMonitoring, type MonitoringDependencies } from './api/gateway/monitoring.js';
import { createJsonGateway, type JsonGateway } from './api/gateway/server.js';
import { serveGrpc } from './api/grpc/server.js';
import { explainRefusal } from './api/grpc/transport-errors.js';
import type { PlainHttp } from './api/http/server.js';
import type { ArchiveReports } from './archive-reports.js';
import type { BackendServices } from './backend.js';

/** The gRPC services that are not in the table of methods. Health checks and reflection list them too. */
const OTHER_SERVICES = ['relevo.v1.Envelopes', 'relevo.v1.Admin', 'relevo.v1.Archive'];
/**
 * In front of etcd, each request becomes a call of its own, which takes far more time. So each request counts as at
 * least this many bytes, and a share of the fair queue holds only 128 requests.
 */
const ETCD_REQUEST_BYTES_MIN = 32 * 1024;
const SERVER_SHUTDOWN_TIMEOUT_MS = 500;

interface Dependencies {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** The certificate that the proxy presents to clients, or null without TLS. */
  readonly identity: TlsIdentity | null;
  readonly connectionLimits: DescriptorBudget['clients'];
  readonly memory: ClientMemory;
  /** The API needs the server of this port, so it exists only after the constructor. */
  readonly api: () => {
    endpoints: readonly Endpoint[];
    monitoring: MonitoringDependencies;
    plainHttp: PlainHttp;
  };
}

export class ProxyClientPort {
  readonly server: GrpcServer;
  readonly #dependencies: Dependencies;
  /** The gateway is created for the first caller that does not use gRPC. */
  #gateway: JsonGateway | null = null;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    const { config, log, identity, connectionLimits, memory } = dependencies;
    const { port, requestBytesMax, backend } = config;
    const channelOptions = { ...clientPortOptions(requestBytesMax), ...PROXY_KEEPALIVE };
    this.server = new GrpcServer(channelOptions, {
      limits: { ...FLOOD_LIMITS, ...connectionLimits, keepsStalledReaders: true },
      identity,
      http1: (socket) => this.#serveHttp1(socket),
      http2: (request, response) => this.#openGateway().http2(request, response),
      memory,
      requestBytesMax,
      requestBytesMin: backend === null ? undefined : ETCD_REQUEST_BYTES_MIN,
      shapeOf: requestShape,
      explain: (refusal) => explainRefusal(refusal, requestBytesMax),
      connectionRejected: logRejections(log, 'connection-rejected', port),
    });
  }

  /** Returns the function that sets the answer of gRPC's health service. */
  addServices({ admin, checkRoot }: BackendServices, archive: ArchiveReports): SetServing {
    const { server } = this;
    const { config, api } = this.#dependencies;
    const serviceNames = [...serveGrpc(server, api().endpoints), ...OTHER_SERVICES];
    server.addService(AdminService, admin);
    server.addService(ArchiveService, archive.createService(checkRoot));
    const setServing = addHealth(server, serviceNames);
    if (config.reflection) addReflection(server, serviceNames);
    return setServing;
  }

  /** Gives the gRPC calls in flight a moment to end. */
  async close(): Promise<void> {
    this.#gateway?.http1.close();
    this.#gateway?.http1.closeAllConnections();
    const ended = new Promise<void>((resolve) => this.server.tryShutdown(() => resolve()));
    await Promise.race([ended, sleep(SERVER_SHUTDOWN_TIMEOUT_MS, undefined, { ref: false })]);
    this.server.forceShutdown();
  }

  #openGateway(): JsonGateway {
    const { config, api } = this.#dependencies;
    this.#gateway ??= createJsonGateway(
      api().endpoints,
      this.server,
      (request, response) => answerMonitoring(request, response, api().monitoring),
      config.corsOrigins ?? [],
      api().plainHttp.serve,
    );
    return this.#gateway;
  }

  #serveHttp1(socket: Socket): void {
    this.#openGateway().http1.emit('connection', socket);
    // The port has paused the socket to look at its first bytes.
    socket.resume();
  }
}
