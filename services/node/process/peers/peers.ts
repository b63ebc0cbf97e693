/**
 * Connects a replica to the other nodes. This class has one outgoing and one incoming gRPC stream for each peer,
 * follows the membership, and turns what happens on the streams into events of the replica.
 *
 * Each stream begins with a greeting, in which a node names its cluster, its data directory and its release. No
 * messages are exchanged with a peer whose data directory the replica rejects (`node/members.ts`), or with a peer that
 * is refused because it is not a member (`node/removal.ts`) or is a copy of one (`node/incarnations.ts`).
 *
 * An outgoing stream is called a link. `connect` keeps links to the known peers, usually the members. But a node that
 * was away may not know its leader as a member yet, and must still answer it. So an unknown peer gets a temporary link:
 * 1. `#receive` opens the link when the peer sends a message.
 * 2. The next `connect` closes it. That happens when the members change, or when the stream from a linked peer ends.
 * 3. If the peer still sends, its next message opens the link again.
 */
import { isMember, nodeId, type NodeId, allMembers } from '#core/raft/index.js';
import type { NodeState } from '#core/envelope/frames.js';
import { describeRelease, PROGRAM } from '#core/identity/versions.js';
import {
  endpointText,
  listsConflict,
  parseNodeAddress,
  formatNodeAddress,
  parseNodeList,
  type NodeAddress,
  type NodeConfig,
} from '#runtime/config/index.js';
import { StartRefused, type DirectoryClaim } from '#runtime/lifecycle/index.js';
import {
  describeCopy,
  dialOwnAddress,
  type PeerPort,
  type PeerFrame,
  type HostNames,
  PeerLink,
  type PeerLinkEvents,
  type PeerLoss,
  type PeerServerHandler,
  servePeers,
  logRejections,
  type PeerGreeting,
} from '#runtime/rpc/peer/index.js';
import {
  ConnectionWatch,
  type MissingConnection,
} from '#runtime/rpc/transport/connection-watch.js';
import type { Log } from '#runtime/telemetry/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { Incarnations } from '../../incarnations.js';
import type { PeerMessage, ReplicaEvent, PeerRefusal } from '#services/replica/ports.js';
import type { Replica } from '../../replica.js';
import { replicationLimits } from '#services/replica/replica-config.js';
import { PeerTraffic } from '../../status/peer-traffic.js';
import { fromWire, toWire } from './peer-codec.js';
import { startPolling } from '#runtime/lifecycle/polling.js';

export interface PeersConfig extends Pick<
  NodeConfig,
  'nodeId' | 'name' | 'clusterId' | 'nodeList' | 'nodes' | 'memory' | 'mustJoin'
> {
  readonly capacity: number;
  readonly incarnation: string;
}

export interface PeersDependencies {
  /** The TLS identity that this node presents to its peers, or null without TLS. */
  readonly identity: TlsIdentity | null;
  /** Resolves the host names of the peers. */
  readonly names: HostNames;
  /** This process's time-limited lock on the data directory. */
  readonly claim: DirectoryClaim;
  readonly event: (event: ReplicaEvent) => void;
  /** Is called when this node was removed from the cluster, or is a copy. The process must then stop. */
  readonly fatal: (error: StartRefused) => void;
  readonly log: Log;
}

/** Only the greeting of the dialling node names its addressee. The answer has this value. */
const NO_ADDRESSEE = 0;
const REMOVAL_CHECK_MS = 500;
const clock = (): number => performance.now();

export class Peers {
  readonly #config: PeersConfig;
  readonly #dependencies: PeersDependencies;
  readonly #replica: Replica;
  /** The address of this node in the setting NODES, or empty if it is not listed. */
  readonly #ownAddress: string;

  // The state of the peers, by node id. Each part has its own lifetime.
  /** The outgoing streams. A link reconnects by itself, so it stays here while its peer is down. */
  readonly #links = new Map<number, PeerLink>();
  /** The peers whose stream to this node is open. */
  readonly #incomingPeers = new Set<number>();
  /** The last greeting of each peer, from either stream. It is kept after the streams end. */
  readonly #greetings = new Map<number, PeerGreeting>();
  /** The processes of each peer. They are created and deleted with the link. */
  readonly #incarnations = new Map<number, Incarnations>();
  /** The counters of each peer. They are created at their first use, and deleted with the link. */
  readonly #traffic = new Map<number, PeerTraffic>();

  readonly #closeIncomingStream: (peer: number) => void;
  readonly #connectionWatch: ConnectionWatch;
  readonly #stopRemovalChecks = startPolling(REMOVAL_CHECK_MS, () => this.#enforceRemovals());
  #cancelOwnDial = (): void => undefined;
  #isClosed = false;

  constructor(
    server: PeerPort,
    config: PeersConfig,
    replica: Replica,
    dependencies: PeersDependencies,
  ) {
    this.#config = config;
    this.#dependencies = dependencies;
    this.#replica = replica;
    const own = config.nodes.find(({ id }) => id === config.nodeId);
    this.#ownAddress = own === undefined ? '' : formatNodeAddress(own);

    const { names, event, log } = dependencies;
    this.#connectionWatch = new ConnectionWatch(() => this.#findMissingConnections(), names, log);

    const handler: PeerServerHandler = {
      greeting: () => this.#createGreeting(NO_ADDRESSEE),
      refusal: (greeting) => this.#checkCaller(greeting),
      ownsDirectory: () => dependencies.claim.isValid(),
      opened: (greeting) => this.#onIncomingOpened(greeting),
      messages: (from, messages, bytes) => this.#receive(nodeId(from), messages, bytes),
      receiving: (from) => event({ type: 'peer-receiving', peer: nodeId(from) }),
      closed: (from) => this.#onIncomingClosed(from),
      refused: logRejections(log, 'peer-refused'),
    };
    this.#closeIncomingStream = servePeers(server, handler);
  }

  /**
   * Connects to the other members, and closes the temporary links. Call it again when the members change. A node that
   * is not a member also connects to the nodes in NODES, so that those nodes learn its address.
   */
  connect(): void {
    const members = allMembers(this.#replica.raft.membership).map(Number);
    const { nodeId: self, nodes } = this.#config;
    const configured = members.includes(self) ? [] : nodes.map(({ id }) => id);
    const wanted = new Set([...members, ...configured]);
    wanted.delete(self);

    for (const [id, link] of this.#links) {
      if (wanted.has(id)) continue;
      link.close();
      this.#links.delete(id);
      this.#incarnations.delete(id);
      this.#traffic.delete(id);
    }

    for (const id of wanted) if (!this.#links.has(id)) this.#links.set(id, this.#openLink(id));
  }

  /** Stops this node if its original answers at its address. Call it once, when the node listens. */
  checkOwnAddress(): void {
    const own = parseNodeAddress(this.#ownAddress);
    if (own === null) return;
    const address = endpointText(own.host, own.peerPort);
    const greeting = this.#createGreeting(this.#config.nodeId);
    this.#cancelOwnDial = dialOwnAddress(address, greeting, this.#dependencies, () =>
      this.#dependencies.fatal(new StartRefused(describeCopy(greeting))),
    );
  }

  /** Returns false if the message was certainly not sent. */
  send(to: NodeId, message: PeerMessage): boolean {
    const link = this.#links.get(to);
    const traffic = this.trafficOf(to);
    // This check comes first, to save the encoding. Raft retries important messages.
    const isOpen = link?.connected === true && !this.#isRejected(to);
    const isSent = isOpen && link.send(toWire(message, this.#replica.storage));
    if (isSent) traffic.sent(message, clock);
    else traffic.sendFailures += 1;
    return isSent;
  }

  trafficOf(peer: number): PeerTraffic {
    let traffic = this.#traffic.get(peer);
    if (traffic === undefined) this.#traffic.set(peer, (traffic = new PeerTraffic()));
    return traffic;
  }

  /** Whether the stream to the peer is open, and this node accepts the peer. */
  connectedTo(peer: number): boolean {
    return (this.#links.get(peer)?.connected ?? false) && this.checkPeer(peer) === null;
  }

  /** Returns why this node rejects the peer, or null if the peer is accepted. */
  checkPeer(peer: number): string | null {
    const greeting = this.#greetings.get(peer);
    return greeting === undefined
      ? null
      : this.#replica.peerPolicy.checkDirectory(nodeId(peer), greeting);
  }

  /** Returns the state of this node, with the reasons why peers cannot be reached. */
  withProblems(state: NodeState): NodeState {
    const connectionProblems = this.#connectionWatch.problems;
    return connectionProblems === undefined ? state : { ...state, connectionProblems };
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelOwnDial();
    this.#stopRemovalChecks();
    this.#connectionWatch.close();
    for (const link of this.#links.values()) link.close();
  }

  /**
   * Ends the streams of the peers that this node now refuses. These peers connect again, and get the reason, or prove
   * with a newer greeting that their directory is recorded. Stops this node if this node itself was removed.
   */
  #enforceRemovals(): void {
    for (const peer of this.#incomingPeers) {
      const id = nodeId(peer);
      if (this.#isRejected(id) || this.#replica.peerPolicy.checkMembership(id) !== null)
        this.#closeIncomingStream(peer);
    }
    const { removal } = this.#replica.peerPolicy;
    if (removal === null) return;
    this.#stopRemovalChecks();
    this.#dependencies.fatal(new StartRefused(`this node was removed. ${removal}`));
  }

  #addressesOf(peer: number): Omit<NodeAddress, 'id'>[] {
    const known = this.#replica.addressesOf(nodeId(peer));
    const greetingAddress = this.#greetings.get(peer)?.address ?? '';
    return (known.length > 0 ? known : [greetingAddress]).flatMap(
      (text) => parseNodeAddress(text) ?? [],
    );
  }

  /** Lists the peers with a missing stream in either direction, so that the cause can be diagnosed and logged. */
  #findMissingConnections(): MissingConnection[] {
    const { raft } = this.#replica;
    return [...this.#links].flatMap(([node, { connected, failure }]): MissingConnection[] => {
      if (connected && this.#incomingPeers.has(node)) return [];
      const name = this.#nameOf(node);
      if (!connected) {
        const destinations = this.#addressesOf(node).map(({ host, port, peerPort }) => {
          return { kind: 'node', host, port: peerPort, otherPort: port } as const;
        });
        return [{ node, name, destinations, failure }];
      }
      const own = parseNodeAddress(this.#ownAddress);
      const expectsIncoming = isMember(raft.membership, nodeId(this.#config.nodeId));
      if (own === null || !expectsIncoming || this.#isRejected(nodeId(node))) return [];
      const incoming =
        `this node reaches ${name}, but ${name} does not reach ${endpointText(own.host, own.peerPort)} yet. ` +
        `If this lasts, the log of ${name} and \`relevo doctor\` name the cause`;
      return [{ node, name, destinations: [], failure, incoming }];
    });
  }

  /** Returns the name of a peer, or its address if the name is not known yet. */
  #nameOf(node: number): string {
    const name = this.#replica.nameOf(node) ?? this.#greetings.get(node)?.name;
    return name || `the node at ${this.#replica.addressesOf(nodeId(node)).join(' or ')}`;
  }

  #checkCaller(greeting: PeerGreeting): PeerRefusal | null {
    const peer = greeting.nodeId;
    // This is no removal: the caller is accepted as soon as the other process stops answering.
    if (this.#links.get(peer)?.connected && this.#incarnations.get(peer)?.isCopy(greeting))
      return { message: describeCopy(this.#greetings.get(peer) ?? greeting), isRemoval: false };
    return this.#replica.peerPolicy.checkGreeting(nodeId(peer), greeting);
  }

  #onIncomingOpened(greeting: PeerGreeting): void {
    const peer = greeting.nodeId;
    this.#incomingPeers.add(peer);
    this.trafficOf(peer).cancelTiming();
    this.#receiveGreeting(greeting);
    const link = this.#links.get(peer);
    if (link?.connected && this.#incarnations.get(peer)?.onCall(greeting))
      link.redial('a new process has called with its identity');
    else link?.reconnectNow();
  }

  #onIncomingClosed(peer: number): void {
    const { event, log } = this.#dependencies;
    this.#incomingPeers.delete(peer);
    this.trafficOf(peer).cancelTiming();

    const name = this.#nameOf(peer);
    log('debug', 'peer-stream-closed', {
      message: `the stream from ${name} is closed`,
      peer: name,
    });

    event({ type: 'peer-broken', peer: nodeId(peer) });
    // `connect` closes the link to this peer if the link is temporary.
    if (this.#links.has(peer) && !this.#isClosed) this.connect();
  }

  #openLink(peer: number): PeerLink {
    const { identity, names } = this.#dependencies;
    const incarnations = new Incarnations();
    this.#incarnations.set(peer, incarnations);
    let wasLost = false;
    const events: PeerLinkEvents = {
      connected: (greeting) => {
        incarnations.onAnswer(greeting);
        this.#onLinkConnected(peer, greeting, wasLost);
      },
      progress: () => this.#dependencies.event({ type: 'peer-receiving', peer: nodeId(peer) }),
      sent: (bytes) => (this.trafficOf(peer).sentBytes += bytes),
      lost: (loss) => {
        wasLost = true;
        this.#onLinkLost(peer, loss);
      },
      refused: (message, isRemoval) => this.#onLinkRefused(peer, { message, isRemoval }),
    };
    return new PeerLink(
      () => this.#addressesOf(peer).map(({ host, peerPort }) => endpointText(host, peerPort)),
      () => this.#createGreeting(peer),
      events,
      { identity, names, pendingBytesMax: replicationLimits(this.#config).linkBytes },
    );
  }

  #onLinkConnected(peer: number, greeting: PeerGreeting, wasLost: boolean): void {
    const { event, log } = this.#dependencies;
    event({ type: 'peer-admission', peer: nodeId(peer), refusal: null });

    const { name, address } = greeting;
    log(wasLost ? 'info' : 'debug', 'connected-to-peer', {
      message: `is connected to ${name} (${describeRelease(greeting)})`,
      peer: name,
      address,
    });
    this.#logIfNodesDiffer(greeting);

    this.#receiveGreeting(greeting);
  }

  #onLinkLost(peer: number, { redialRefused, newIncarnation, message }: PeerLoss): void {
    const { event, log } = this.#dependencies;
    this.trafficOf(peer).cancelTiming();
    // The peer's process has ended if its port refuses connections, or a new process (incarnation) answers.
    const hasEnded = redialRefused || newIncarnation;

    const name = this.#nameOf(peer);
    const ending = newIncarnation ? 'it has restarted' : 'it no longer listens';
    log('info', 'lost-peer', {
      message: `has lost the connection to ${name}: ${hasEnded ? ending : message}`,
      peer: name,
      hasEnded,
    });

    event({ type: 'peer-broken', peer: nodeId(peer) });
    if (hasEnded) event({ type: 'peer-lost', peer: nodeId(peer) });
  }

  #onLinkRefused(peer: number, refusal: PeerRefusal): void {
    const { event, log } = this.#dependencies;
    const name = this.#nameOf(peer);
    log('warn', 'refused-by-peer', {
      message: `is refused by ${name}: ${refusal.message}`,
      peer: name,
      detail: refusal.message,
    });

    event({ type: 'peer-admission', peer: nodeId(peer), refusal });
  }

  /** Compares the peer's setting NODES with that of this node. */
  #logIfNodesDiffer({ name, nodeList: theirs }: PeerGreeting): void {
    const ours = this.#config.nodeList;
    if (theirs === ours) return;

    const isConflict = listsConflict(parseNodeList(theirs) ?? [], this.#config.nodes);
    this.#dependencies.log(isConflict ? 'warn' : 'debug', 'nodes-differs', {
      message: `NODES differs: ${ours} here, but ${theirs} on ${name}`,
      peer: name,
      theirs,
      ours,
    });
  }

  #createGreeting(toNodeId: number): PeerGreeting {
    const { nodeId: id, name, clusterId, incarnation, nodeList } = this.#config;
    return {
      ...PROGRAM,
      clusterId,
      nodeId: id,
      name,
      ...this.#replica.directory,
      incarnation,
      hasHistory: this.#replica.raft.lastIndex > 0,
      mustJoin: this.#config.mustJoin,
      toNodeId,
      nodeList,
      address: this.#ownAddress,
      capacity: this.#config.capacity,
    };
  }

  #receiveGreeting(greeting: PeerGreeting): void {
    const peer = nodeId(greeting.nodeId);
    this.#greetings.set(peer, greeting);
    const refusal = this.#replica.peerPolicy.checkDirectory(peer, greeting);
    if (refusal !== null) {
      this.#dependencies.log('warn', 'peer-has-another-data-directory', {
        message: `refuses ${greeting.name}: ${refusal}`,
        peer: greeting.name,
      });
      return;
    }
    this.#dependencies.event({ ...greeting, type: 'peer-greeted', peer });
  }

  /** Whether the peer has a known id but another data directory. No messages are exchanged with such a peer. */
  #isRejected(peer: NodeId): boolean {
    return this.checkPeer(peer) !== null;
  }

  /** Drops the whole batch if one message is malformed. Raft repeats important messages. */
  #receive(from: NodeId, batch: readonly PeerFrame[], bytes: number): void {
    if (this.#isRejected(from)) return;
    // This is a temporary link: see the top of this file.
    if (!this.#links.has(from) && !this.#isClosed) this.#links.set(from, this.#openLink(from));

    let messages: PeerMessage[];
    try {
      messages = batch.map(fromWire);
    } catch (error) {
      const logMalformed = logRejections(this.#dependencies.log, 'malformed-peer-message');
      logMalformed(this.#greetings.get(from)?.address ?? '', String(error));
      return;
    }

    const traffic = this.trafficOf(from);
    traffic.receivedBytes += bytes;
    for (const message of messages) traffic.received(message, clock);
    this.#dependencies.event({ type: 'peer', from, messages });
  }
}
