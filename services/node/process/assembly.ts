/** Creates the pure `Replica`, and connects it with real I/O: the gRPC servers, its peers, its files and the log. */
import { randomInt } from 'node:crypto';
import type { NodeState } from '#core/envelope/frames.js';
import { checkIdentities, hasClusterTls } from '#runtime/tls/index.js';
import { formatClientAddresses, parseNodeList, type NodeConfig } from '#runtime/config/index.js';
import { StartRefused, type EventLoop, type DirectoryLock } from '#runtime/lifecycle/index.js';
import { ClientStreams, logRejections, type GrpcServer } from '#runtime/rpc/envelope/index.js';
import { AdminService } from '#proto/generated/relevo/v1/admin.js';
import { ObserverService } from '#proto/generated/relevo/v1/observe.js';
import { adminService } from './admin/admin-service.js';
import { refuseSingleNodeData } from './peers/find-cluster.js';
import { spareBytesNow } from './files/free-space.js';
import { createGrpcServers, type GrpcServers, type Identities } from './grpc-servers.js';
import { KeysFile } from './files/keys-file.js';
import { resolveAddress } from '#services/leader/process/member-addresses.js';
import { Observation } from './admin/observation.js';
import { LOCAL_CONNECTION, Operators } from './admin/operators.js';
import { observerService } from './admin/observer-service.js';
import { PasswordThreads } from '#services/leader/process/password-threads.js';
import { Peers } from './peers/peers.js';
import type { AuditRecord, Network, Ports, ReplicaEvent } from '#services/replica/ports.js';
import { Replica, type RecoveredReplica } from '../replica.js';
import { describeReport } from '../status/report-text.js';
import { openAddressCache } from './peers/address-cache.js';
import { toReplicaConfig } from './replica-settings.js';
import { PRODUCTION, type FaultInjector, type NodeDisk, type Environment } from './environment.js';
import { digest } from './digest.js';
import { requestErrors } from '#runtime/rpc/request-errors.js';
import { logEvent, type Log } from '#runtime/telemetry/index.js';
import { feedEvent, phrase, type ClusterEvent, type Names } from '#core/events/phrase.js';
import { ClientMemory } from '#core/memory/client-memory.js';

export interface StartOptions {
  /** Whether the node asks for the leadership on its first start. */
  readonly asksToLead: boolean;
  /** Whether the node asks for the leadership even if it has already asked on an earlier start. */
  readonly asksAgain?: boolean;
  readonly log: Log;
  /** The TLS identities. Default: connections without TLS. */
  readonly identities?: Identities;
  /** Called when the disk fails or an invariant is violated. The process must then exit. */
  readonly fatal: (error: unknown) => void;
  /** Adds further gRPC services (health, reflection) before the port is opened. */
  extend?(server: GrpcServer): void;
  readonly audit?: ((record: AuditRecord) => void) | undefined;
  /** Default: the real disk and network. */
  readonly environment?: Environment;
}

/** The parts of a node that exist when its data directory is recovered. */
interface BaseParts {
  readonly config: NodeConfig & { readonly capacity: number };
  /** A random id of this start. With this id, peers and proxies notice a restart. */
  readonly incarnation: string;
  readonly lock: DirectoryLock;
  readonly disk: NodeDisk;
  readonly eventLoop: EventLoop<ReplicaEvent>;
  readonly handle: (event: ReplicaEvent) => void;
}

/** The parts of a node that is ready to listen. */
export interface NodeParts extends BaseParts {
  readonly replica: Replica;
  readonly servers: GrpcServers;
  readonly clients: ClientStreams;
  readonly clientMemory: ClientMemory;
  readonly peers: Peers;
  readonly observation: Observation;
  readonly passwords: PasswordThreads;
  readonly keysFile: KeysFile;
  /** Adds the node's current term to each line. */
  readonly log: Log;
}

/**
 * The replica needs its ports, the ports need these parts, and these parts need the replica. So the ports reach them
 * through functions. Each function throws until its part exists: the constructor of the replica must not send anything.
 */
interface LateParts {
  peers(): Peers;
  operators(): Operators;
  keysFile(): KeysFile;
  completeState(state: NodeState): NodeState;
}

/** What the node has last published about its cluster. Its `Welcome` tells that to clients. */
type KnownCluster = Pick<NodeState, 'origin' | 'members'>;

export const NO_TLS: Identities = {
  server: null,
  client: null,
  cluster: null,
  peer: null,
  peerClient: null,
};

/** Creates the replica, and connects it with its I/O. Here too, no closure may capture `recovered`. */
export async function assembleNode(
  base: BaseParts,
  recovered: RecoveredReplica,
  options: StartOptions,
): Promise<NodeParts> {
  const { config, incarnation, lock, disk, handle } = base;
  const { environment = PRODUCTION, identities: tls = NO_TLS } = options;
  const { faultInjector = null, rules = {} } = environment;

  // The replica reports while it is constructed, so the log must work before the replica exists.
  let constructed: Replica | null = null;
  const recoveredTerm = recovered.vote.term;
  const log: Log = (level, event, data) =>
    options.log(level, event, { ...data, currentTerm: constructed?.raft.term ?? recoveredTerm });
  const nodeNames: Names = {
    get: (node) =>
      constructed === null ? undefined : (constructed.nameOf(node) ?? `node ${node}`),
  };

  const clientMemory = new ClientMemory(config.memory.clients);
  const servers = createGrpcServers(config, tls, clientMemory, log);
  const known: KnownCluster = { origin: 0, members: '' };
  const clients = serveClients(servers.clients, config, known, log, handle, lock);
  const replicaConfig = toReplicaConfig(config, options.asksToLead, incarnation);
  const observation = new Observation(config.nodeId, () => {
    return { replica, disk, peers, faultInjector };
  });
  const show = (event: ClusterEvent): void => {
    logEvent(log, event, nodeNames);
    observation.addLine(event);
  };
  const passwords = new PasswordThreads((result) => handle({ type: 'password', result }));

  const late: LateParts = {
    peers: () => peers,
    operators: () => operators,
    keysFile: () => keysFile,
    completeState: (state) => completeState(state),
  };
  const ports: Ports = {
    disk,
    clientMemory,
    passwords,
    secret: () => randomInt(2 ** 48 - 1),
    wallClockMs: Date.now,
    spareDiskBytes: () => spareBytesNow(config.dataDirectory),
    digest,
    resolveAddress,
    ...(options.audit !== undefined && { audit: options.audit }),
    network: createNetwork(late, clients, known, observation),
    report: createReporter(late, show, options),
  };
  const replica: Replica = new Replica(
    { ...replicaConfig, rules },
    recovered,
    environment.ports(ports),
  );
  refuseSingleNodeData(config, replica, recovered.entries);
  constructed = replica;

  const keysFile = new KeysFile(config.dataDirectory, replica, lock, log);
  const addressCache = await openAddressCache(config.dataDirectory, log);
  const peers: Peers = new Peers(servers.peers, { ...config, incarnation }, replica, {
    identity: tls.peerClient,
    names: addressCache,
    claim: lock,
    event: handle,
    fatal: options.fatal,
    log,
  });
  const operators: Operators = new Operators(replica, handle, options.audit);
  const completeState = (state: NodeState) => addClockAndWarning(peers.withProblems(state), tls);

  const admin = { config, replica, peers, operators, completeState };
  servers.clients.addService(AdminService, adminService({ ...admin, identity: tls.client }));
  const observer = observerService({ ...config, operators, observation, faultInjector });
  servers.clients.addService(ObserverService, observer);
  if (faultInjector !== null) reportFaults(faultInjector, handle, show);
  options.extend?.(servers.clients);

  return {
    ...base,
    replica,
    servers,
    clients,
    clientMemory,
    peers,
    observation,
    passwords,
    keysFile,
    log,
  };
}

/** Returns the port that logs each report of the replica, and acts on some of them. */
function createReporter(
  late: LateParts,
  show: (event: ClusterEvent) => void,
  options: StartOptions,
): Ports['report'] {
  return (report) => {
    // Unexpected errors go to one collector for the whole process, which logs them.
    if (report.type === 'request-error') requestErrors.add('node', 'request', report.error);
    else show(describeReport(report));

    if (report.type === 'membership') late.peers().connect();
    if (report.type === 'disk-full') late.keysFile().diskFull();
    // A restart recovers from a failed disk, but would stop at an unreadable entry again.
    if (report.type === 'failed') options.fatal(new Error(report.message));
    if (report.type === 'unreadable-entry') options.fatal(new StartRefused(report.message));
  };
}

function createNetwork(
  late: LateParts,
  clients: ClientStreams,
  known: KnownCluster,
  observation: Observation,
): Network {
  return {
    send: (to, message) => {
      const isSent = late.peers().send(to, message);
      if (isSent && observation.subscriberCount > 0) observation.sent(to, message);
      return isSent;
    },
    reply: (connection, replies) =>
      connection === LOCAL_CONNECTION
        ? late.operators().onReplies(replies)
        : clients.reply(connection, replies),
    unread: (connection) => clients.unread(connection),
    publish: (state) => {
      clients.publish(late.completeState(state));
      if (state.origin === known.origin && state.members === known.members) return;
      known.origin = state.origin;
      known.members = state.members;
      clients.updateWelcome();
    },
  };
}

/** Adds the wall clock at the moment of sending, and the warning about the node's certificates. */
function addClockAndWarning(state: NodeState, tls: Identities): NodeState {
  const certificateWarning = checkIdentities(state.name, Object.values(tls));
  return { ...state, clockMs: Date.now(), certificateWarning };
}

function reportFaults(
  faultInjector: FaultInjector,
  handle: (event: ReplicaEvent) => void,
  show: (event: ClusterEvent) => void,
): void {
  faultInjector.attach(handle, () => {
    const [first = phrase('healed'), ...others] = faultInjector.active();
    const combined = others.reduce((First, Second) => phrase('list', { First, Second }), first);
    show(feedEvent('fault', combined));
  });
}

function serveClients(
  server: GrpcServers['clients'],
  config: NodeConfig,
  known: KnownCluster,
  log: Log,
  handle: BaseParts['handle'],
  lock: DirectoryLock,
): ClientStreams {
  return new ClientStreams(server, {
    proxies: hasClusterTls(config) ? 'proxy' : 'plaintext-proxy',
    servesOnlyProxies: !config.directClients,
    refused: logRejections(log, 'client-refused'),
    welcome: () => ({
      clusterId: config.clusterId,
      name: config.name,
      nodeId: config.nodeId,
      requestsMax: config.requestsPerConnection,
      bytesMax: config.bytesPerConnection,
      requestBytesMax: config.requestBytesMax,
      sessionTimeoutMs: config.sessionTimeoutMs,
      origin: known.origin,
      nodes: formatClientAddresses(parseNodeList(known.members) ?? []),
    }),
    requests: (connection, requests, isProxy, address) =>
      handle({ type: 'requests', connection, isProxy, address, requests }),
    mayServe: () => lock.isValid(),
    closed: (connection) => handle({ type: 'connection-closed', connection }),
  });
}
