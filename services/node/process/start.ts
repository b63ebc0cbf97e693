/** Starts a node: a `Replica` with its data directory, its gRPC servers and its connections to the peers. */
import type { Server } from '@grpc/grpc-js';
import { randomBytes, randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  capacityOfHost,
  endpointText,
  listenError,
  type NodeConfig,
} from '../../../runtime/config/index.js';
import { hasClusterTls, type TlsIdentity } from '../../../runtime/tls/index.js';
import {
  lockDirectory,
  EventLoop,
  StartRefused,
  type DirectoryLock,
  type EventDurations,
  type StateMachine,
} from '../../../runtime/lifecycle/index.js';
import { nodeId } from '../../../core/raft/index.js';
import { ClientStreams, type RejectionReport } from '../../../runtime/rpc/session/index.js';
import type { Request, Welcome } from '../../../core/session/frames.js';
import { formatProblem, PROGRAM, type Program } from '../../../core/session/versions.js';
import { AdminService } from '../../../proto/generated/relevo/v1/admin.js';
import { ObserverService } from '../../../proto/generated/relevo/v1/observe.js';
import {
  Refused,
  Storage,
  type Blank,
  type DiskCompletion,
  type Refusal,
} from '../../../core/storage/index.js';
import { adminService, type AdminDependencies } from './admin/admin-service.js';
import { detachLog } from './files/detach-log.js';
import { findCluster, isElsewhere, refuseLoneData } from './peers/find-cluster.js';
import { FileChecks } from './files/file-checks.js';
import { grpcServers, type GrpcServers, type Identities } from './grpc-servers.js';
import { KeysFile } from './files/keys-file.js';
import { LeadershipTransfers } from '../../leader/leadership-transfers.js';
import { Observation } from './admin/observation.js';
import { Operators } from './admin/operators.js';
import { observerService } from './admin/observer-service.js';
import { PasswordThreads } from '../../leader/password-threads.js';
import type { PeerTraffic } from '../core/status/peer-traffic.js';
import { Peers } from './peers/peers.js';
import type { AuditRecord, Network, Ports, ReplicaEvent, Report } from '../core/ports.js';
import { highestFormatLevel, Replica, type RecoveredReplica } from '../core/replica.js';
import type { Names } from '../core/status/report-text.js';
import { prepareDirectory, startRefused } from './open-directory.js';
import { rememberedNames } from './peers/address-cache.js';
import { LogDeduplicator } from './telemetry/log-deduplicator.js';
import { replicaConfigOf } from './replica-settings.js';
import { logReport } from './telemetry/report-log.js';
import { PRODUCTION, type FaultInjector, type NodeDisk, type Environment } from './environment.js';
import { digest } from './digest.js';
import type { Log } from '../../../runtime/telemetry/index.js';
import { feedEvent, phrase, toEnglish } from '../../../core/events/phrase.js';

export interface StartOptions {
  readonly asksToLead: boolean;
  /** It asks although it has done so on an earlier start. */
  readonly asksAgain?: boolean;
  readonly log: Log;
  /** The TLS identities. Default: connections without TLS. */
  readonly identities?: Identities;
  /** Called when the disk fails or an invariant is violated. The process must then exit. */
  readonly fatal: (error: unknown) => void;
  /** Adds further gRPC services (health, reflection) before the port is opened. */
  extend?(server: Server): void;
  /** Absent: there is no audit log. */
  readonly audit?: ((record: AuditRecord) => void) | undefined;
  /** Default: the real disk and network. */
  readonly environment?: Environment;
}

export interface RunningNode {
  readonly replica: Replica;
  readonly disk: NodeDisk;
  readonly keysFile: KeysFile;
  /** The number of connected proxies and clients. */
  connections(): number;
  connectedTo(peer: number): boolean;
  trafficOf(peer: number): PeerTraffic;
  /** How long the events of the replica take. */
  readonly durations: EventDurations;
  handle(event: ReplicaEvent): void;
  /** Accepts no new requests, hands over the leadership, finishes the pending requests, and closes everything. */
  stop(): Promise<void>;
}

const PLAIN: Identities = {
  server: null,
  client: null,
  cluster: null,
  peer: null,
  peerClient: null,
};

/** How long pending requests may take to finish at a stop, in ms. */
const STOP_MS_MAX = 3_500;
const STOP_LOOK_MS = 5;

export async function startNode(config: NodeConfig, options: StartOptions): Promise<RunningNode> {
  const { log } = options;
  await prepareDirectory(config, options.identities ?? PLAIN, log);
  const lock = await lockDirectory(config.dataDirectory, {
    onLost: options.fatal,
    fencePreviousOwner: detachLog,
    onWait: (message) => log('warn', 'waits for its data directory', { message }),
  });
  log('info', 'starts as follower', { id: config.nodeId, dataDirectory: config.dataDirectory });
  try {
    return await startLocked(config, options, lock);
  } catch (error) {
    await lock.release();
    throw error instanceof Refused
      ? await startRefused(error.refusal, config.dataDirectory)
      : error;
  }
}

async function startLocked(
  given: NodeConfig,
  options: StartOptions,
  lock: DirectoryLock,
): Promise<RunningNode> {
  const incarnation = randomBytes(8).toString('hex');
  const eventLoop = new EventLoop<ReplicaEvent>(options.fatal, lock);
  const handle = eventLoop.handle.bind(eventLoop);
  const { environment: environment = PRODUCTION, identities = PLAIN } = options;
  const disk = diskOf(given, options, lock, handle);
  const { program = PROGRAM, faultInjector = null } = environment;
  const recovered = await recoverDirectory(given, disk, program, identities.client, options.log);
  // No function below may use `recovered`: it would keep the log in memory.
  const { vote } = recovered;
  const identity = { ...recovered.identity, ...(options.asksAgain && { askedToLead: false }) };
  const { clusterId, storeId } = identity;
  const config = { ...given, clusterId, capacity: given.dataBytesMax ?? capacityOfHost() };
  let transfers: LeadershipTransfers | null = null;
  /** Every log line from here on has the current term; until the replica exists, the term of the saved vote. */
  let term = (): number => vote.term;
  let names: Names = { get: () => undefined };
  const log: Log = (level, event, data) => options.log(level, event, { term: term(), ...data });
  const servers = grpcServers(config, identities, log);
  const clients = clientStreams(servers.clients, config, program, log, handle);
  const settings = { ...replicaConfigOf(config, options.asksToLead, incarnation), program };
  const observation = new Observation(config.nodeId, () => {
    return { replica, disk, peers, faultInjector };
  });
  const deduplicator = new LogDeduplicator();
  const passwords = new PasswordThreads((result) => handle({ type: 'password', result }));
  const ports: Ports = {
    disk,
    passwords,
    secret: () => randomInt(2 ** 48 - 1),
    wallClockMs: Date.now,
    digest,
    ...(options.audit !== undefined && { audit: options.audit }),
    network: networkOf(() => peers, clients, observation),
    report: (report) => {
      logReport(report, log, names, (text) => deduplicator.tell(text, performance.now()));
      observation.report(report);
      transfers?.report(report);
      if (report.type === 'membership') peers.connect();
      if (report.type === 'disk-full') keysFile.diskFull();
      endOnFailure(report, options.fatal);
    },
  };
  const unsent = (peer: number): number => peers.pendingBytes(peer);
  const replica: Replica = new Replica(
    settings,
    { ...recovered, identity },
    environment.ports(ports, unsent),
  );
  refuseLoneData(config, replica, recovered.entries);
  term = () => replica.raft.term;
  names = { get: (node) => replica.store.memberOf(node)?.name };
  const keysFile = new KeysFile(config.dataDirectory, replica, lock, log);
  transfers = new LeadershipTransfers(replica, handle);
  const known = { ...config, storeId, incarnation, program };
  const hosts = await rememberedNames(config.dataDirectory, log);
  const { fatal: removed } = options;
  const own = { identity: identities.peerClient, names: hosts, event: handle, log, removed };
  const peers: Peers = new Peers(servers.peers, known, replica, own);
  const node: ShownNode = { config, replica, handle, transfers, peers, observation, faultInjector };
  addOperatorServices(servers.clients, node, options, log);
  options.extend?.(servers.clients);
  await listen(config, servers);
  log('info', 'listening', { ...addressesOf(config), incarnation, processId: process.pid });
  if (options.asksToLead && identity.askedToLead) {
    const message = `a node that returns does not take the leadership back; the client's command "transfer ${config.name}" makes it the leader`;
    log('info', 'rejoins as follower', { message });
  }
  const files = { directory: config.dataDirectory, owner: identity, lease: lock, disk, keysFile };
  const checks = new FileChecks({ ...files, fatal: options.fatal });
  eventLoop.run(withFiles(replica, keysFile, checks));
  eventLoop.handle({ type: 'tick' });
  peers.connect();
  const apis = { clients, servers, observation, passwords, checks };
  return runningNode({ replica, disk, keysFile, peers, eventLoop, lock, log, transfers, ...apis });
}

/** Any event may change the keys, or commit entries. */
function withFiles(
  replica: Replica,
  keysFile: KeysFile,
  checks: FileChecks,
): StateMachine<ReplicaEvent> {
  return {
    handle: (event, now) => {
      replica.handle(event, now);
      keysFile.update(now);
      checks.noteCommitted(replica.storage.durablyCommitted);
    },
    deadline: () => replica.deadline(),
  };
}

function runningNode(running: NodeDependencies): RunningNode {
  const { replica, disk, keysFile, clients, peers, eventLoop } = running;
  return {
    replica,
    disk,
    keysFile,
    connections: () => clients.size,
    connectedTo: (peer) => peers.connectedTo(peer),
    trafficOf: (peer) => peers.trafficOf(peer),
    durations: eventLoop.durations,
    handle: (event) => eventLoop.handle(event),
    stop: () => stopNode(running),
  };
}

/** A restart recovers from a failed disk, but would stop at an unreadable entry again. */
function endOnFailure(report: Report, fatal: StartOptions['fatal']): void {
  if (report.type === 'failed') fatal(new Error(report.message));
  if (report.type === 'unreadable-entry') fatal(new StartRefused(report.message));
}

interface ShownNode extends Omit<AdminDependencies, 'operators' | 'identity'> {
  readonly observation: Observation;
  /** Null if this process allows no fault injection. */
  readonly faultInjector: FaultInjector | null;
}

function addOperatorServices(
  server: Server,
  node: ShownNode,
  { audit, identities = PLAIN }: StartOptions,
  log: Log,
): void {
  const { config, replica, observation, faultInjector, handle } = node;
  const operators = new Operators(replica, handle, audit);
  server.addService(
    AdminService,
    adminService({ ...node, operators, identity: identities.client }),
  );
  if (faultInjector !== null) showFaults(faultInjector, observation, handle, log);
  const shown = { ...config, operators, observation, faultInjector };
  server.addService(ObserverService, observerService(shown));
}

function diskOf(
  { dataDirectory }: NodeConfig,
  { log, environment: environment = PRODUCTION }: StartOptions,
  lock: DirectoryLock,
  handle: (event: ReplicaEvent) => void,
): NodeDisk {
  const deliver = (completions: DiskCompletion[]): void => handle({ type: 'disk', completions });
  return environment.disk(dataDirectory, deliver, lock, (event, data) => log('warn', event, data));
}

/** `peers` is a function because the replica is created before the connections to its peers. */
function networkOf(peers: () => Peers, clients: ClientStreams, observation: Observation): Network {
  return {
    send: (to, message) => {
      const isSent = peers().send(to, message);
      if (isSent && observation.watchers.size > 0) observation.sent(to, message);
      return isSent;
    },
    reply: (connection, replies) => clients.reply(connection, replies),
    unread: (connection) => clients.unread(connection),
    publish: (state) => clients.publish(peers().withProblems(state)),
  };
}

function showFaults(
  faultInjector: FaultInjector,
  observation: Observation,
  handle: (event: ReplicaEvent) => void,
  log: Log,
): void {
  faultInjector.attach(handle, () => {
    const faults = faultInjector.active();
    log('warn', 'faults', { faults: faults.map(toEnglish) });
    const [first = phrase('healed'), ...others] = faults;
    const all = others.reduce((First, Second) => phrase('list', { First, Second }), first);
    observation.say(feedEvent('fault', all));
    observation.hurry();
  });
}

function addressesOf({ host, port, peerPort }: NodeConfig) {
  return { clients: endpointText(host, port), peers: endpointText(host, peerPort) };
}

async function listen(config: NodeConfig, servers: GrpcServers): Promise<void> {
  const { host, port, peerPort } = config;
  const failed = (setting: string, at: number) => (error: unknown) => {
    throw listenError(error, setting, host, at);
  };
  await servers.peers.listen(host, peerPort).catch(failed('PEER_PORT', peerPort));
  await servers.clients.listen(host, port).catch(failed('PORT', port));
}

interface NodeDependencies {
  readonly replica: Replica;
  readonly disk: NodeDisk;
  readonly keysFile: KeysFile;
  readonly checks: FileChecks;
  readonly clients: ClientStreams;
  readonly peers: Peers;
  readonly eventLoop: EventLoop<ReplicaEvent>;
  readonly servers: GrpcServers;
  readonly lock: DirectoryLock;
  readonly log: Log;
  readonly transfers: LeadershipTransfers;
  readonly observation: Observation;
  readonly passwords: PasswordThreads;
}

async function stopNode(node: NodeDependencies): Promise<void> {
  const { replica, eventLoop, servers } = node;
  eventLoop.handle({ type: 'stop' });
  const deadline = performance.now() + STOP_MS_MAX;
  while (!replica.stopped() && performance.now() < deadline) await sleep(STOP_LOOK_MS);
  node.log('info', 'stopped', { finished: replica.stopped(), last: replica.raft.lastIndex });
  node.observation.close();
  node.clients.close();
  node.transfers.close();
  node.passwords.close();
  eventLoop.close();
  node.peers.close();
  servers.clients.forceShutdown();
  servers.peers.forceShutdown();
  await node.keysFile.close();
  await node.checks.close();
  await node.disk.close();
  await node.lock.release();
}

/**
 * Recovers the data directory, and initialises it first if it is empty. A node without data may leave its cluster for that
 * of the others. `client`: for questions to other nodes. Throws `StartRefused` if the directory has a format that only a
 * later release can read.
 */
async function recoverDirectory(
  config: NodeConfig,
  disk: NodeDisk,
  program: Program,
  client: TlsIdentity | null,
  log: Log,
): Promise<RecoveredReplica> {
  const { clusterName, name } = config;
  const id = nodeId(config.nodeId);
  const expect = { clusterId: clusterName, nodeId: id, name };
  let found = await disk.runStart(Replica.recover(expect, undefined, disk));
  if (hasNoData(found) && (await isElsewhere(config, client, found.identity))) {
    const message = 'the nodes in NODES formed a cluster without this one, which joins it now';
    log('warn', 'leaves its own cluster', { message });
    await disk.runStart(Storage.forget(found.identity));
    found = await disk.runStart(Replica.recover(expect, undefined, disk));
  }
  if ('code' in found && found.code === 'blank') {
    const storeId = randomBytes(8).toString('hex');
    const cluster = await findCluster(config, client, log);
    const identity = { ...cluster, format: 1, nodeId: id, name, storeId, askedToLead: false };
    const vote = { term: 0, votedFor: null } as RecoveredReplica['vote'];
    await disk.runStart(Storage.initialise(identity, vote));
    found = await disk.runStart(Replica.recover(expect, undefined, disk));
  }
  if ('code' in found) throw found.code === 'blank' ? new Error(found.message) : new Refused(found);
  const problem = formatProblem({ who: name, versions: program }, highestFormatLevel(found));
  if (problem !== null) throw new StartRefused(`DATA_DIR ${config.dataDirectory}: ${problem}`);
  return found;
}

function hasNoData(found: RecoveredReplica | Blank | Refusal): found is RecoveredReplica {
  return !('code' in found) && found.snapshot === null && found.entries.length === 0;
}

function clientStreams(
  server: Server,
  config: NodeConfig,
  versions: Program,
  log: Log,
  handle: RunningNode['handle'],
): ClientStreams {
  const events = {
    proxies: hasClusterTls(config) ? ('proxy' as const) : ('plaintext-proxy' as const),
    versions,
    refused: ({ address, why, count }: RejectionReport) => {
      log('warn', 'client refused', { address, message: why, count });
    },
    welcome: () => welcomeOf(config),
    requests: (connection: number, requests: Request[], isProxy: boolean, address: string) => {
      handle({ type: 'requests', connection, isProxy, address, requests });
    },
    closed: (connection: number) => {
      handle({ type: 'connection-closed', connection });
    },
  };
  return new ClientStreams(server, events);
}

function welcomeOf(config: NodeConfig): Omit<Welcome, 'protocol' | 'release'> {
  return {
    clusterId: config.clusterId,
    name: config.name,
    nodeId: config.nodeId,
    requestsMax: config.requestsPerConnection,
    bytesMax: config.bytesPerConnection,
    requestBytesMax: config.requestBytesMax,
    sessionTimeoutMs: config.sessionTimeoutMs,
  };
}
