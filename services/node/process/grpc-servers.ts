/**
 * Creates the two gRPC servers of a node at its start: one for clients and proxies, and one for the other nodes.
 * Each server has its own port and limits, so that a flood of clients cannot keep the peers out.
 */
import { requestShape } from '#core/admission/message-cost.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { NodeConfig } from '#runtime/config/index.js';
import { budgetDescriptors, type DescriptorBudget } from '#runtime/lifecycle/index.js';
import { PeerPort, PEER_PORT_LIMITS } from '#runtime/rpc/peer/index.js';
import {
  clientPortOptions,
  GrpcServer,
  FLOOD_LIMITS,
  logRejections,
} from '#runtime/rpc/envelope/index.js';
import { HTTP_CONNECTIONS, type Log } from '#runtime/telemetry/index.js';
import type { NodeProfiles, TlsIdentity } from '#runtime/tls/index.js';

export interface GrpcServers {
  readonly clients: GrpcServer;
  readonly peers: PeerPort;
}

/** The TLS identity of this node for each kind of connection, or null for a kind without TLS. */
export type Identities = Readonly<Record<keyof NodeProfiles, TlsIdentity | null>>;

/** The maximum number of connections of each port. Throws `StartRefused` if the process may not open enough files. */
export function connectionLimits(config: NodeConfig): DescriptorBudget {
  return budgetDescriptors({
    peers: PEER_PORT_LIMITS,
    http: HTTP_CONNECTIONS,
    memoryBytes: config.memory.clients,
  });
}

/** Creates both servers. They have no services yet, and do not listen. */
export function createGrpcServers(
  config: NodeConfig,
  identities: Identities,
  clientMemory: ClientMemory,
  log: Log,
): GrpcServers {
  const limits = connectionLimits(config);
  if (limits.warning !== null)
    log('warn', 'few-open-files', { message: `few open files: ${limits.warning}` });
  const connectionRejected = (port: number) => logRejections(log, 'connection-rejected', port);
  const clients = new GrpcServer(clientPortOptions(config.requestBytesMax), {
    limits: { ...FLOOD_LIMITS, ...limits.clients },
    identity: identities.server ?? identities.cluster,
    clusterIdentity: identities.cluster,
    acceptsForwarded: true,
    memory: clientMemory,
    requestBytesMax: config.requestBytesMax,
    shapeOf: requestShape,
    connectionRejected: connectionRejected(config.port),
  });
  const peers = new PeerPort({
    limits: { ...PEER_PORT_LIMITS, ...limits.peers },
    identity: identities.peer,
    connectionRejected: connectionRejected(config.peerPort),
  });
  return { clients, peers };
}
