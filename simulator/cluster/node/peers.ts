/** A node's peers: their directories, and the messages from and to them. */
import { nodeId, type NodeId } from '#core/raft/index.js';
import { decodeLines, type Storage } from '#core/storage/index.js';
import type { PeerRefusal } from '#services/replica/ports.js';
import type { PeerMessage, Replica } from '../state-machines.js';
import type { Side, Stream } from '../network.js';
import type { WireMessage, Environment, PeerPayload } from '../process.js';
import type { Random } from '../random.js';
import { capacityOf } from './config.js';
import { PeerLinks, type Greeting, type LinkOwner, type PeerProcess } from './peer-links.js';
import { show } from './descriptions.js';

/** The node that owns the peers. */
export interface PeersOwner extends LinkOwner {
  readonly name: string;
  /** This is null if the process is down or still starting. */
  readonly replica: Replica | null;
  step(event: Parameters<Replica['handle']>[0]): void;
}

export interface PeersWatch {
  /** A peer was rejected because its directory is not the known one. */
  refused(peer: number, why: string): void;
  sent(to: NodeId, message: PeerMessage): void;
}

export class NodePeers {
  private readonly links: PeerLinks;
  /** The last greeting of each peer. */
  private readonly greetings = new Map<number, Greeting>();
  /** The peer of each incoming stream, by the id of the stream. */
  private readonly incoming = new Map<number, NodeId>();
  /** Chooses the damaged byte of the next snapshot chunk; null: the chunk stays intact. */
  private chunkDamage: Random | null = null;

  constructor(
    private readonly world: Environment,
    private readonly owner: PeersOwner,
    private readonly watch: PeersWatch,
    random: Random,
  ) {
    this.links = new PeerLinks(
      world,
      owner,
      {
        broken: (peer) => {
          owner.step({ type: 'peer-broken', peer });
        },
        lost: (peer) => {
          owner.step({ type: 'peer-lost', peer });
        },
      },
      random,
    );
  }

  meet(peers: readonly PeerProcess[]): void {
    for (const peer of peers) {
      if (peer === this.owner) continue;
      this.links.meet(peer);
      if (this.owner.replica !== null) this.links.redial(peer.number);
    }
  }

  /** Stops dialling this peer permanently. `peer`: its process number. */
  part(peer: number): void {
    this.links.part(peer);
  }

  dialAll(): void {
    this.links.dialAll();
  }

  /** Dials again after the backoff. */
  redial(peer: number): void {
    this.links.redial(peer);
  }

  /** The node's process has died. */
  drop(): void {
    this.links.drop();
    this.incoming.clear();
  }

  closeRefusedStreams(): void {
    for (const [stream, peer] of this.incoming) {
      if (!this.isOtherDirectory(peer) && !this.owner.replica?.peerPolicy.checkMembership(peer))
        continue;
      this.incoming.delete(stream);
      this.world.network.close(stream, 1, this.world.now);
      this.owner.step({ type: 'peer-broken', peer });
    }
  }

  /** Whether the node has an open connection to the peer with this process number. */
  isLinkedTo(peer: number): boolean {
    return this.links.isOpen(peer);
  }

  /** Answers a peer that dials. Null: the node does not listen. */
  accept(greeting: Greeting): Greeting | PeerRefusal | null {
    const { replica } = this.owner;
    if (replica === null) return null;
    if (greeting.clusterId !== this.owner.greeting().clusterId)
      return { message: 'it belongs to another cluster', isRemoval: false };
    const refusal = replica.peerPolicy.checkGreeting(nodeId(greeting.node), greeting);
    if (refusal === null) return this.owner.greeting();
    this.greetings.set(greeting.node, greeting);
    if (this.isOtherDirectory(greeting.node)) this.watch.refused(greeting.node, refusal.message);
    return refusal;
  }

  opened(stream: Stream<WireMessage>, side: Side): void {
    const greeting = side === 0 ? stream.answer : stream.greeting;
    if (greeting?.type !== 'peer-greeting') return;
    if (side === 0 && !this.links.opened(stream, greeting)) return;
    if (side === 0) this.admitted(greeting.node, null);
    else this.incoming.set(stream.id, nodeId(greeting.node));
    const { node, storeId, name, hasHistory, mustJoin } = greeting;
    this.greetings.set(node, greeting);
    if (this.isOtherDirectory(node)) return;
    const peer = nodeId(node);
    const said = {
      storeId,
      name,
      address: `simulated:${String(node)}`,
      capacity: capacityOf(this.world.plan, peer),
      hasHistory,
      mustJoin,
    };
    this.owner.step({ type: 'peer-greeted', peer, ...said });
  }

  /** If the peer had dialled the stream, the node is informed at once. */
  ended(stream: Stream<WireMessage>, side: Side, refused: boolean): void {
    if (side === 0) {
      const { refusal, ends } = stream;
      const peer = this.links.idOf(ends[1]);
      if (refusal !== null && peer !== null) this.admitted(peer, refusal);
      this.links.ended(stream, refused);
      return;
    }
    const peer = this.incoming.get(stream.id);
    this.incoming.delete(stream.id);
    // As in `servePeers`, the late end of a stream is not reported if the peer has opened another one meanwhile.
    if (peer !== undefined && ![...this.incoming.values()].includes(peer))
      this.owner.step({ type: 'peer-broken', peer });
  }

  received({ greeting }: Stream<WireMessage>, messages: readonly WireMessage[]): void {
    if (greeting.type !== 'peer-greeting') return;
    const inner = messages.flatMap((each) => (each.type === 'peer' ? [each.message] : []));
    this.hear(greeting.node, inner);
  }

  private admitted(peer: number, refusal: PeerRefusal | null): void {
    this.owner.step({ type: 'peer-admission', peer: nodeId(peer), refusal });
  }

  /** Handles messages from a stream, and those that were delayed separately. */
  hear(from: number, travelling: readonly PeerPayload[]): void {
    if (this.isOtherDirectory(from)) return;
    const { wire } = this.world;
    const messages = travelling.flatMap((one) => {
      const message = one instanceof Uint8Array ? wire?.decodePeer(one) : one;
      if (message === undefined) return [];
      this.detail(() => `from ${String(from)}: ${show(message)}`);
      return [message];
    });
    if (messages.length > 0) this.owner.step({ type: 'peer', from: nodeId(from), messages });
  }

  /** Returns false if the message was not sent. */
  send(to: NodeId, message: PeerMessage): boolean {
    const number = this.links.numberOf(to);
    this.watch.sent(to, message);
    if (number === null || !this.links.isOpen(number) || this.isOtherDirectory(to)) return false;
    const { wire } = this.world;
    const sender = this.owner.replica?.storage;
    const sent = this.withDamage(message);
    if (sender === undefined) this.links.send(number, sent, sent);
    else this.links.send(number, sent, wire?.encodePeer(sent, sender) ?? detached(sent, sender));
    return true;
  }

  /** Flips one bit in the next snapshot chunk that the node sends. */
  damageNextChunk(random: Random): void {
    this.chunkDamage = random;
  }

  private withDamage(intact: PeerMessage): PeerMessage {
    if (this.chunkDamage === null || this.world.isCalm) return intact;
    if (intact.type !== 'raft' || intact.message.type !== 'snapshot-chunk') return intact;

    const damagedAt = this.chunkDamage.below(intact.message.data.length);
    const data = intact.message.data.map((byte, at) => (at === damagedAt ? byte ^ 1 : byte));
    this.chunkDamage = null;
    return { ...intact, message: { ...intact.message, data } };
  }

  /** A known node id with another directory. The node ignores its messages, and sends it none. */
  private isOtherDirectory(peer: number): boolean {
    const greeting = this.greetings.get(peer);
    if (greeting === undefined) return false;
    const { replica } = this.owner;
    return (
      greeting.clusterId !== replica?.identity.clusterId ||
      replica.peerPolicy.checkDirectory(nodeId(peer), greeting) !== null
    );
  }

  private detail(what: () => string): void {
    this.world.trace.detail(this.world.now, this.owner.name, what);
  }
}

/**
 * Copies the entries, as the real network does. An entry may read its text from the sender's disk on demand, and that
 * file may be gone when the message arrives.
 */
function detached(sent: PeerMessage, sender: Storage): PeerMessage {
  if (sent.type !== 'raft' || sent.message.type !== 'append-request') return sent;
  const { previous, entries } = sent.message;
  const [first, last] = [entries[0], entries.at(-1)];
  if (!first || !last) return sent;

  const lines = sender.linesBetween(first.index, last.index);
  const copies = decodeLines(sender.chainAt(previous.index), lines);
  return { ...sent, message: { ...sent.message, entries: copies } };
}
