/**
 * A process of the simulated world. It handles one event after another, has its own clock, and can crash, be paused,
 * and restart.
 */
import type { ClusterEvent } from '#core/events/phrase.js';
import type { Wire } from './codecs.js';
import type {
  PeerMessage,
  Ports,
  RecoveredReplica,
  Replica,
  ReplicaConfig,
  WorldRules,
} from './state-machines.js';
import type { NodeState, Reply, Request, Welcome } from '#core/envelope/frames.js';
import type { DiskCompletion } from '#core/storage/index.js';
import type { Candidates } from './etcd-api/candidates.js';
import type { CallMessage } from './etcd-api/messages.js';
import { PropertyBroken } from './invariants/index.js';
import type { Network, Side, Stream } from './network.js';
import type { Plan } from './plan.js';
import type { Random } from './random.js';
import type { Trace } from './trace.js';

/** A message between nodes, as an object or as bytes. */
export type PeerPayload = PeerMessage | Uint8Array;

export type ReplicaMaker = (config: ReplicaConfig, from: RecoveredReplica, ports: Ports) => Replica;

/** A message on a stream. */
export type WireMessage =
  | {
      readonly type: 'peer-greeting';
      readonly clusterId: string;
      readonly node: number;
      readonly name: string;
      readonly storeId: string;
      readonly incarnation: string;
      readonly hasHistory: boolean;
      readonly mustJoin: boolean;
      readonly recordedAt: number;
      readonly recordedStores: string[];
      readonly origin: number;
    }
  | { readonly type: 'greeting'; readonly from: 'client' | 'proxy'; readonly name: string }
  | { readonly type: 'welcome'; readonly welcome: Welcome }
  | { readonly type: 'peer'; readonly message: PeerPayload }
  | { readonly type: 'requests'; readonly requests: readonly Request[] }
  | { readonly type: 'replies'; readonly replies: readonly Reply[] }
  | { readonly type: 'state'; readonly state: NodeState }
  | CallMessage;

export type Timer =
  | { readonly kind: 'redial'; readonly to: number }
  | { readonly kind: 'exit' }
  /** A caller's pause is over, and it makes its next call. */
  | { readonly kind: 'call'; readonly caller: number }
  /** A client has finished with a message of this watch. */
  | { readonly kind: 'read'; readonly callId: number }
  /** A timer of `Process.after` has fired. */
  | { readonly kind: 'callback'; readonly run: () => void };

/** An event for a process. */
export type Signal =
  | { readonly type: 'wake'; readonly at: number }
  | { readonly type: 'timer'; readonly timer: Timer }
  /** The other side has answered a dialled stream, or a new stream was accepted. */
  | { readonly type: 'opened'; readonly stream: Stream<WireMessage>; readonly side: Side }
  | {
      readonly type: 'received';
      readonly stream: Stream<WireMessage>;
      readonly side: Side;
      readonly messages: readonly WireMessage[];
    }
  | {
      readonly type: 'ended';
      readonly stream: Stream<WireMessage>;
      readonly side: Side;
      readonly refused: boolean;
    }
  | { readonly type: 'disk'; readonly completion: DiskCompletion }
  /** A message of a peer outside its stream: late, duplicated or out of order. */
  | { readonly type: 'stray'; readonly from: number; readonly message: PeerPayload };

/** A process in one of its incarnations. */
export interface Addressee {
  readonly number: number;
  readonly incarnation: number;
}

/** The world as a process sees it. */
export interface Environment {
  readonly plan: Plan;
  readonly random: Random;
  readonly trace: Trace;
  /** The rules of production, except those that a test replaces. */
  readonly rules: WorldRules;
  readonly clusterId: string;
  /** No more faults are injected. */
  readonly isCalm: boolean;
  /** The probability that a Raft message is lost. */
  readonly lossChance: number;
  /** Loses a message on the way to the node that accepted this stream. */
  lose(stream: number, message: PeerPayload): void;
  readonly network: Network<WireMessage>;
  /** This is null if messages travel as objects. */
  readonly wire: Wire | null;
  /** Milliseconds since the start of the world. */
  readonly now: number;
  /** `new Replica`, unless a test observes the replicas. */
  readonly makeReplica: ReplicaMaker;
  /** Whether the decisions of nodes and proxies must be justified (invariants/decisions). */
  readonly judgesDecisions?: boolean;
  /** Sends an event to a process later. It is dropped if the process has restarted by then. */
  schedule(process: Addressee, delayMs: number, signal: Signal): void;
  count(what: string): void;
  /** Finds a process by its name, or a node by the address that the members report. */
  processAt(address: string): Process | undefined;
  /** A proxy has taken requests back from a node, and sends them to another. */
  requestsMove?(): void;
  proxyReported?(event: ClusterEvent): void;
  /** Checks the locks and elections of the proxies. */
  readonly candidates?: Candidates;
}

/** The minimum time before a process is woken again, ms. */
const STEP_MS = 0.02;
/** The maximum number of immediate wake-ups in a row. Work in slices needs many. */
const RESTLESS_MAX = 20_000;

export abstract class Process {
  state: 'down' | 'up' | 'frozen' = 'down';
  incarnation = 0;
  /** The process's own generator, so that events of other processes do not change its draws. */
  protected readonly random: Random;
  private inbox: Signal[] = [];
  private wakeAt = Infinity;
  private clockOffset = 0;
  /** The clock's time when the host went to sleep; null: it is awake. */
  private asleepAt: number | null = null;
  private restless = 0;
  /** The process crashes after this many events; 0: never. */
  private eventsLeft = 0;

  constructor(
    protected readonly world: Environment,
    readonly number: number,
    readonly name: string,
    /** The speed of the process's clock: 1 is correct. */
    private readonly clockRate: number,
    /** Default: from the source of the world. */
    random?: Random,
  ) {
    this.random = random ?? world.random.fork();
  }

  /** Answers a dial; null if the process does not listen. */
  abstract accept(stream: Stream<WireMessage>): WireMessage | null;
  protected abstract boot(): void;
  protected abstract die(): void;
  protected abstract take(signal: Exclude<Signal, { type: 'wake' }>): void;
  protected abstract tick(): void;
  /** Called when the host has slept, because the process's clock does not show it. */
  protected woke(): void {
    // Nodes and proxies do not detect sleep.
  }
  /** The next deadline, on the process's own clock. */
  protected abstract deadline(): number;

  /** Checks the bookkeeping of requests and duties in its production code. Throws `RuleBroken`. */
  checkInvariants(): void {
    // Some clients run no production code.
  }

  /** Throws `RuleBroken` if its production code holds anything but open connections and living watches. */
  checkAtRest(): void {
    // Some clients run no production code.
  }

  /** The process's monotonic clock. It can't be compared with other clocks. */
  get clock(): number {
    return this.world.now * this.clockRate + this.clockOffset;
  }

  /** The same clock, which also stands still if it is read while the host sleeps. */
  get awakeMs(): number {
    return this.asleepAt ?? this.clock;
  }

  start(): void {
    if (this.state !== 'down') return;
    this.state = 'up';
    this.incarnation += 1;
    this.wakeAt = Infinity;
    this.eventsLeft = 0;
    this.asleepAt = null;
    this.clockOffset = this.random.integer(0, 1_000_000);
    this.say(`starts (incarnation ${String(this.incarnation)})`);
    this.boot();
    this.plan();
  }

  crash(why: string): void {
    if (this.state === 'down') return;
    this.say(why);
    this.state = 'down';
    this.inbox = [];
    this.die();
    this.world.network.processDied(this.number, this.world.now);
  }

  freeze(): void {
    if (this.state !== 'up') return;
    this.state = 'frozen';
    this.say('frozen');
  }

  /** The host sleeps, so the process's clock stops too. */
  sleep(): void {
    if (this.state !== 'up') return;
    this.asleepAt = this.clock;
    this.freeze();
  }

  resume(): void {
    if (this.state !== 'frozen') return;
    this.state = 'up';
    this.say('resumes');
    if (this.asleepAt !== null) {
      this.clockOffset -= this.clock - this.asleepAt;
      this.asleepAt = null;
      this.woke();
    }
    const waiting = this.inbox;
    this.inbox = [];
    // Timers and received messages are handled in random order, because no code may rely on it.
    if (this.random.chance(0.5)) this.tick();
    for (const signal of waiting) this.tell(signal);
    if (this.isUp) this.plan();
  }

  /** The clock jumps forward, as after an unnoticed pause of the whole host. */
  leap(ms: number): void {
    if (this.state === 'down') return;
    this.say(`its clock leaps ahead by ${ms.toFixed(0)} ms`);
    this.clockOffset += ms;
    if (this.isUp) this.plan();
  }

  /** Crashes the process after this many more events, wherever it is then. */
  crashAfter(events: number): void {
    this.eventsLeft = events;
  }

  tell(signal: Signal): void {
    if (this.state === 'down') return;
    if (this.state === 'frozen') {
      this.inbox.push(signal);
      return;
    }
    if (signal.type === 'wake') {
      if (signal.at !== this.wakeAt) return;
      this.wakeAt = Infinity;
      if (this.deadline() <= this.clock + STEP_MS) this.tick();
      this.rests();
    } else {
      this.restless = 0;
      this.take(signal);
    }
    if (this.isUp && this.eventsLeft > 0 && --this.eventsLeft === 0) this.giveOut();
    // The process may have crashed meanwhile.
    if (this.isUp) this.plan();
  }

  /** Detects a process that always wants to run again at once without any input. It would use a whole core. */
  private rests(): void {
    this.restless = this.deadline() <= this.clock + STEP_MS ? this.restless + 1 : 0;
    if (this.restless < RESTLESS_MAX) return;
    throw new PropertyBroken(
      'rest',
      `${this.name} was woken ${String(this.restless)} times in a row, and wants more`,
    );
  }

  /** The process has handled its last event. */
  protected giveOut(): void {
    this.crash('crashes in the middle');
  }

  get isUp(): boolean {
    return this.state === 'up';
  }

  /** These copy the frames, as a network does. So no process can change the data of another. */
  protected repliesOnWire(replies: readonly Reply[]): readonly Reply[] {
    const { wire } = this.world;
    return replies.map((reply) => wire?.reply(reply) ?? { ...reply });
  }

  protected requestsOnWire(requests: readonly Request[]): readonly Request[] {
    const { wire } = this.world;
    return requests.map((request) => wire?.request(request) ?? { ...request });
  }

  /** The process gets this timer, and must run it. */
  protected after(ms: number, run: () => void): void {
    this.world.schedule(this, ms, { type: 'timer', timer: { kind: 'callback', run } });
  }

  /** Adds a line for detailed traces. */
  protected detail(what: () => string): void {
    this.world.trace.detail(this.world.now, this.name, what);
  }

  protected say(what: string): void {
    this.world.trace.say(this.world.now, this.name, what);
  }

  /** Schedules a wake-up at the process's deadline, unless there is an earlier one. */
  protected plan(): void {
    const due = this.deadline();
    if (due === Infinity) return;
    const wait = Math.max(STEP_MS, (due - this.clock) / this.clockRate);
    const at = this.world.now + wait;
    if (at >= this.wakeAt) return;
    this.wakeAt = at;
    this.world.schedule(this, wait, { type: 'wake', at });
  }
}
