/** A node's streams to its peers. They reconnect as in production. */
import type { NodeId } from '#core/raft/index.js';
import type { PeerMessage } from '../state-machines.js';
import type { Random } from '../random.js';
import type { Stream } from '../network.js';
import type { Addressee, WireMessage, Signal, Environment, PeerPayload } from '../process.js';

interface PeerLink {
  readonly peer: PeerProcess;
  stream: number | null;
  open: boolean;
  /** The stream broke, and it is not known yet whether the peer died. */
  doubtful: boolean;
  incarnation: string | null;
  backOffMs: number;
}

export interface PeerProcess extends Addressee {
  readonly id: NodeId;
  /** Only peers in service are dialled. */
  readonly inService: boolean;
}

export type Greeting = WireMessage & { readonly type: 'peer-greeting' };

/** The node that owns the links. */
export interface LinkOwner extends PeerProcess {
  greeting(): Greeting;
}

export interface LinkWatch {
  /** A stream that the node had dialled broke, and the node has dialled again. */
  broken(peer: NodeId): void;
  /** The new dial was refused, or reached a new process. */
  lost(peer: NodeId): void;
}

const REDIAL_MS_MIN = 20;
const REDIAL_MS_MAX = 500;

export class PeerLinks {
  /** The links, by the process number of the peer. */
  private readonly links = new Map<number, PeerLink>();

  constructor(
    private readonly world: Environment,
    private readonly owner: LinkOwner,
    private readonly watch: LinkWatch,
    private readonly random: Random,
  ) {}

  /** Returns null if the node is not a peer. */
  numberOf(id: NodeId): number | null {
    for (const { peer } of this.links.values()) if (peer.id === id) return peer.number;
    return null;
  }

  /** Returns null if no peer has this number. */
  idOf(number: number): NodeId | null {
    return this.links.get(number)?.peer.id ?? null;
  }

  meet(peer: PeerProcess): void {
    this.links.set(peer.number, {
      peer,
      stream: null,
      open: false,
      doubtful: false,
      incarnation: null,
      backOffMs: REDIAL_MS_MIN,
    });
  }

  /** `to` is the process number of the peer. */
  part(to: number): void {
    this.links.delete(to);
  }

  dialAll(): void {
    for (const link of this.links.values()) this.dial(link);
  }

  /** Dials again after the backoff. */
  redial(to: number): void {
    const link = this.links.get(to);
    if (link?.stream === null) this.dial(link);
  }

  /** Resets all links, because the process has died. */
  drop(): void {
    for (const link of this.links.values()) {
      link.stream = null;
      link.open = false;
      link.doubtful = false;
      link.backOffMs = REDIAL_MS_MIN;
    }
  }

  /** Returns false if the stream is not a current one. */
  opened(stream: Stream<WireMessage>, { incarnation }: Greeting): boolean {
    const link = this.linkOf(stream);
    if (link === undefined) return false;
    link.open = true;
    link.backOffMs = REDIAL_MS_MIN;
    const isOther = link.incarnation !== incarnation;
    link.incarnation = incarnation;
    this.reportLoss(link, isOther);
    return true;
  }

  ended(stream: Stream<WireMessage>, refused: boolean): void {
    const link = this.linkOf(stream);
    if (link === undefined) return;
    link.stream = null;
    if (link.open) {
      link.open = false;
      link.doubtful = true;
      this.dial(link);
      return;
    }
    this.dialLater(link);
    this.reportLoss(link, refused);
  }

  isOpen(to: number): boolean {
    return this.links.get(to)?.open === true;
  }

  /** `to` is the process number of the peer. Messages are dropped if there is no connection. */
  send(to: number, message: PeerMessage, travelling: PeerPayload): void {
    const link = this.links.get(to);
    if (link === undefined || link.stream === null || !link.open) return;
    if (message.type === 'raft' && this.goesAstray(link, link.stream, travelling)) return;
    const { network, now } = this.world;
    if (message.type === 'state-hashes') {
      // Their order and delay do not matter. Outside the stream they need no random draw, which would change all later
      // ones.
      const stray = { type: 'stray', from: this.owner.id, message: travelling } as const;
      if (!network.isCut(this.owner.number, to)) this.world.schedule(link.peer, 1, stray);
      return;
    }
    const wait = this.slownessOf(message);
    if (wait > 0) network.hold(link.stream, wait, now);
    network.send(link.stream, 0, { type: 'peer', message: travelling }, now);
  }

  /** An additional delay for snapshot chunks, ms. It also delays all messages after them. */
  private slownessOf(message: PeerMessage): number {
    const { plan, isCalm } = this.world;
    if (message.type !== 'raft' || message.message.type !== 'snapshot-chunk') return 0;
    return isCalm || plan.chunkMs === 0 ? 0 : this.random.exponential(plan.chunkMs);
  }

  /** Loses, duplicates or delays a message in some worlds. Returns true if the stream must not deliver it. */
  private goesAstray(link: PeerLink, stream: number, message: PeerPayload): boolean {
    const { plan, isCalm, lossChance } = this.world;
    const { random } = this;
    const otherChances = isCalm ? 0 : plan.duplicateChance + plan.strayChance;
    if (lossChance + otherChances === 0) return false;
    if (random.chance(lossChance)) {
      this.world.lose(stream, message);
      return true;
    }
    const stray = { type: 'stray', from: this.owner.id, message } as const;
    if (random.chance(plan.duplicateChance)) {
      this.world.count('message doubled');
      this.strayTo(link, stray);
    }
    if (!random.chance(plan.strayChance)) return false;
    this.world.count('message out of order');
    this.strayTo(link, stray);
    return true;
  }

  private strayTo({ peer }: PeerLink, stray: Extract<Signal, { type: 'stray' }>): void {
    const { plan, network } = this.world;
    const from = this.owner.number;
    if (network.isCut(from, peer.number)) return;
    const late = network.delay(from, peer.number) + this.random.next() * plan.strayMs;
    this.world.schedule(peer, late, stray);
  }

  private dialLater(link: PeerLink): void {
    const wait = link.backOffMs * this.random.between(0.8, 1.2);
    link.backOffMs = Math.min(REDIAL_MS_MAX, link.backOffMs * 2);
    const timer = { kind: 'redial', to: link.peer.number } as const;
    this.world.schedule(this.owner, wait, { type: 'timer', timer });
  }

  private dial(link: PeerLink): void {
    if (!link.peer.inService) {
      this.dialLater(link);
      return;
    }
    const { network, now } = this.world;
    const greeting = this.owner.greeting();
    link.stream = network.dial('peer', this.owner.number, link.peer.number, greeting, now);
  }

  /** After the new dial: reports the broken stream, and the loss of the peer if its process is gone. */
  private reportLoss(link: PeerLink, processIsGone: boolean): void {
    if (!link.doubtful) return;
    link.doubtful = false;
    this.watch.broken(link.peer.id);
    if (!processIsGone) return;
    this.world.count('peer-lost hint');
    this.watch.lost(link.peer.id);
  }

  private linkOf(stream: Stream<WireMessage>): PeerLink | undefined {
    const link = this.links.get(stream.ends[1]);
    return link?.stream === stream.id ? link : undefined;
  }
}
