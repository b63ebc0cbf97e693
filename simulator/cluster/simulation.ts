/**
 * The simulated world: one agenda, one network, and one source of randomness. Subclasses add the nodes, proxies and
 * clients. The seed determines every step.
 */
import type { NodeId } from '#core/raft/index.js';
import { EventQueue } from './event-queue.js';
import type { Wire } from './codecs.js';
import { Replica, type WorldRules } from './state-machines.js';
import { Network } from './network.js';
import type { NetworkEvent, Side, Stream } from './network.js';
import { addressOf, CLUSTER_ID } from './node/config.js';
import type { Named } from './node/config.js';
import { SimulatedNode } from './node/node.js';
import type { NodeWatch } from './node/node.js';
import { NodeViews } from './node/views.js';
import type { Plan } from './plan.js';
import type {
  Addressee,
  WireMessage,
  Process,
  ReplicaMaker,
  Signal,
  PeerPayload,
  Environment,
} from './process.js';
import type { Random } from './random.js';
import type { Trace } from './trace.js';

interface SignalEvent {
  readonly type: 'signal';
  readonly process: number;
  readonly incarnation: number;
  readonly signal: Signal;
}

export interface SimulationOptions {
  /** Default: the rules of production. Tests replace some. */
  readonly rules?: WorldRules;
  /** Default: `new Replica`. Tests can observe the replicas. */
  readonly makeReplica?: ReplicaMaker;
  readonly clusterId?: string;
}

/** `Own` is the type of the additional events of the subclass. */
export abstract class Simulation<Own extends { readonly type: string }> implements Environment {
  readonly rules: WorldRules;
  readonly makeReplica: ReplicaMaker;
  readonly clusterId: string;
  readonly network: Network<WireMessage>;
  readonly counts = new Map<string, number>();
  readonly views = new NodeViews();
  events = 0;
  private readonly eventQueue = new EventQueue<SignalEvent | NetworkEvent | Own>();
  private readonly processes = new Map<number, Process>();
  private time = 0;

  constructor(
    readonly plan: Plan,
    readonly trace: Trace,
    readonly wire: Wire | null,
    readonly random: Random,
    options: SimulationOptions,
  ) {
    this.rules = options.rules ?? {};
    this.makeReplica =
      options.makeReplica ?? ((config, from, ports) => new Replica(config, from, ports));
    this.clusterId = options.clusterId ?? CLUSTER_ID;
    this.network = new Network<WireMessage>(this.eventQueue, random.fork(), plan.conditions, {
      accept: (process, stream) => this.accept(process, stream),
      opened: (process, stream) => {
        const side: Side = stream.ends[0] === process ? 0 : 1;
        this.tell(this.process(process), { type: 'opened', stream, side });
      },
      received: (process, stream, side, messages) => {
        this.tell(this.process(process), { type: 'received', stream, side, messages });
      },
      ended: (process, stream, side, refused) => {
        this.tell(this.process(process), { type: 'ended', stream, side, refused });
      },
    });
  }

  abstract get isCalm(): boolean;

  get lossChance(): number {
    return this.isCalm ? 0 : this.plan.lossChance;
  }

  lose(_stream: number, _message: PeerPayload): void {
    this.count('message lost');
  }
  protected abstract handleOwn(event: Own): void;

  get now(): number {
    return this.time;
  }

  /** Runs until this time, or until `enough` returns true. Returns false if the time was reached first. */
  run(until: number, enough: () => boolean = () => false): boolean {
    while (this.eventQueue.nextTime <= until) {
      this.step();
      if (enough()) return true;
    }
    this.time = until;
    return false;
  }

  /** Handles the next event, whatever its time is. */
  step(): void {
    const next = this.eventQueue.take();
    if (next === undefined) return;
    this.time = next.time;
    this.events += 1;
    this.handle(next.event);
  }

  schedule(process: Addressee, delayMs: number, signal: Signal): void {
    const { number, incarnation } = process;
    this.eventQueue.add(this.time + delayMs, {
      type: 'signal',
      process: number,
      incarnation,
      signal,
    });
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  protected later(delayMs: number, event: Own): void {
    this.eventQueue.add(this.time + delayMs, event);
  }

  protected get nextTime(): number {
    return this.eventQueue.nextTime;
  }

  processAt(address: string): Process | undefined {
    return [...this.processes.values()].find(
      (each) =>
        each.name === address || (each instanceof SimulatedNode && addressOf(each.id) === address),
    );
  }

  protected put(process: Process): void {
    this.processes.set(process.number, process);
  }

  protected makeNode(number: number, named: Named, voters: readonly NodeId[], watch: NodeWatch) {
    return new SimulatedNode(this, number, named, this.rate(), voters, watch);
  }

  /** The speed of a process's clock. */
  protected rate(): number {
    return 1 + this.plan.clockSkewMax * (2 * this.random.next() - 1);
  }

  protected tell(process: Process, signal: Signal): void {
    process.tell(signal);
  }

  private handle(event: SignalEvent | NetworkEvent | Own): void {
    this.trace.mix(this.time);
    if (isSignal(event)) {
      const process = this.process(event.process);
      this.trace.mix(event.process);
      if (process.incarnation === event.incarnation) this.tell(process, event.signal);
    } else if (isNetworkEvent(event)) {
      this.trace.mix(event.stream);
      this.network.handle(event, this.time);
    } else {
      this.handleOwn(event);
    }
  }

  /** Returns undefined if the process exists, but is paused and does not answer. */
  private accept(number: number, stream: Stream<WireMessage>): WireMessage | null | undefined {
    const process = this.process(number);
    if (process.state === 'frozen') return undefined;
    return process.state === 'up' ? process.accept(stream) : null;
  }

  private process(number: number): Process {
    const process = this.processes.get(number);
    if (process === undefined)
      throw new Error(`there is no process ${String(number)} in this world`);
    return process;
  }
}

const NETWORK_EVENTS: ReadonlySet<string> = new Set<NetworkEvent['type']>([
  'dial',
  'dial-failed',
  'opened',
  'lane',
  'learn',
  'stall',
]);

function isSignal(event: { readonly type: string }): event is SignalEvent {
  return event.type === 'signal';
}

function isNetworkEvent(event: { readonly type: string }): event is NetworkEvent {
  return NETWORK_EVENTS.has(event.type);
}
