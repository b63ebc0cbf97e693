/** The two gRPC servers of a node: one for clients and proxies, one for other nodes. Each has its own limits. */
import type { NodeConfig } from '../../../runtime/config/index.js';
import { shareOpenFiles, type SharedFiles } from '../../../runtime/lifecycle/index.js';
import { createPeerServer, PEER_PORT_LIMITS } from '../../../runtime/rpc/peer/index.js';
import {
  clientPortOptions,
  GrpcServer,
  SESSION_LIMITS,
  type RejectionReport,
} from '../../../runtime/rpc/session/index.js';
import { requestShape } from '../../../runtime/rpc/limits/shapes.js';
import { HTTP_CONNECTIONS, type Log } from '../../../runtime/telemetry/index.js';
import type { NodeProfiles, TlsIdentity } from '../../../runtime/tls/index.js';

export interface GrpcServers {
  /** For clients and proxies. */
  readonly clients: GrpcServer;
  /** For the other nodes. */
  readonly peers: GrpcServer;
}

/** The TLS identities of this node. Null: connections without TLS. */
export type Identities = Readonly<Record<keyof NodeProfiles, TlsIdentity | null>>;

/** The maximum number of connections of each port. Throws `StartRefused` if the process may not open enough files. */
export function connectionLimits(config: NodeConfig): SharedFiles {
  return shareOpenFiles({ clients: config, peers: PEER_PORT_LIMITS, http: HTTP_CONNECTIONS });
}

export function grpcServers(config: NodeConfig, identities: Identities, log: Log): GrpcServers {
  const limits = connectionLimits(config);
  if (limits.warning !== null) log('warn', 'few open files', { message: limits.warning });
  const connectionRejected = (port: number) => (report: RejectionReport) =>
    log('warn', 'connections rejected', { port, ...report });
  const clients = new GrpcServer(clientPortOptions(config.requestBytesMax), {
    limits: { ...SESSION_LIMITS, ...limits.clients },
    identity: identities.server ?? identities.cluster,
    clusterIdentity: identities.cluster,
    fastHttp2: config.fastHttp2,
    acceptsForwarded: true,
    shapeOf: requestShape,
    connectionRejected: connectionRejected(config.port),
  });
  const peers = createPeerServer({
    limits: { ...PEER_PORT_LIMITS, ...limits.peers },
    identity: identities.peer,
    connectionRejected: connectionRejected(config.peerPort),
  });
  return { clients, peers };
}
