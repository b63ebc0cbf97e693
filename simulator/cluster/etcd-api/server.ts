/** etcd's API at one proxy: what all its calls share. The machines of services/proxy/api decide. */
import { METHODS, type MethodName } from '#core/api/methods.js';
import type { Caller, Reply } from '#core/envelope/frames.js';
import {
  isMachineMethod,
  createMachine,
  OutputMemory,
  WatchUpdates,
  type CallMachine,
  type CallPorts,
  type MachineDependencies,
} from '#services/proxy/api/index.js';
import { ProcedureCall } from '#services/proxy/api/procedure.js';
import type { RouterView } from '#services/proxy/types.js';
import { checkEqual } from '#core/invariants/checks.js';
import { PropertyBroken } from '../invariants/index.js';
import type { Environment, Signal } from '../process.js';
import { LoginPauses } from './login-pauses.js';
import { WATCH_CONFIG } from './messages.js';
import { Upstream } from './upstream.js';
import { ServedCall, type CallHost } from './served-call.js';
import { KnownRevisions } from '#services/proxy/api/known-revisions.js';
import { LoginCall, LoginThrottle } from '#services/proxy/over-etcd/logins.js';
import { ClientMemory, type Reservation } from '#core/memory/client-memory.js';

/** Small, so that slow clients use up their share. */
const EVENT_MEMORY_BYTES = 640_000;
/** Only one costly call fits at a time. */
const COSTLY_CALL_BYTES = 0.6 * EVENT_MEMORY_BYTES;
const COSTLY_METHODS: readonly MethodName[] = ['Range', 'Put', 'DeleteRange', 'Txn'];

export interface ServerHost extends CallHost {
  readonly name: string;
  nodes(): RouterView['nodes'];
}

export class ApiServer {
  readonly upstream: Upstream;
  readonly loginPauses = new LoginPauses();
  /** The open calls, by the id of their stream. */
  private readonly calls = new Map<number, ServedCall>();
  private readonly tasks: (() => void)[] = [];
  private readonly logins: LoginThrottle;
  private readonly shared: MachineDependencies;
  private loginsAt = Infinity;
  private readonly eventMemory = new ClientMemory(EVENT_MEMORY_BYTES);
  /** The newest revision in a header that this proxy has made. */
  readonly answered = new KnownRevisions();

  constructor(
    readonly world: Environment,
    readonly host: ServerHost,
  ) {
    this.upstream = new Upstream({ ...host, soon: (task) => void this.tasks.push(task) });
    this.logins = new LoginThrottle({
      wakeAt: (time) => {
        if (time < Infinity) world.count('etcd login: waits after a wrong password');
        this.loginsAt = time;
      },
      wrongPassword: () => world.count('etcd login: wrong password'),
    });
    this.shared = this.machineDependencies();
  }

  get revision(): number {
    return this.shared.headers.revision;
  }

  deadline(): number {
    const calls = [...this.calls.values()].map(({ deadline }) => deadline);
    return Math.min(this.loginsAt, ...calls);
  }

  tick(): void {
    this.logins.tick(this.host.clock());
    for (const call of this.calls.values()) call.tick();
  }

  /** Must follow each event of the proxy. */
  runTasks(): void {
    for (const task of this.tasks) task();
    this.tasks.length = 0;
    if (this.calls.size > 0 || this.eventMemory.bytes === 0) return;
    const text = `${this.host.name} has no calls, but counts ${this.eventMemory.bytes} bytes as unread`;
    throw new PropertyBroken('unread', text);
  }

  /** The router has replies for the API. */
  replies(replies: readonly Reply[]): void {
    this.tasks.push(() => this.upstream.calls.receive(replies));
  }

  /** An event of the stream of a call. */
  take(signal: Extract<Signal, { readonly stream: unknown }>): void {
    const { id, greeting, ends } = signal.stream;
    if (signal.type === 'received') {
      for (const message of signal.messages) this.calls.get(id)?.receive(message);
    } else if (signal.type === 'ended') {
      this.calls.get(id)?.lose();
      this.calls.delete(id);
    } else if (greeting.type === 'call') {
      const { method, token } = greeting;
      const caller = { address: `10.0.0.${ends[0]}`, token: token === '' ? undefined : token };
      this.calls.set(id, new ServedCall(this, id, method, caller));
    }
  }

  /**
   * Waits for the memory of a request, as runtime/rpc/limits/call-memory.ts does. Returns null if the call needs none.
   * Otherwise the call may begin at `granted`.
   */
  reserve(method: MethodName, { address = '' }: Caller, granted: () => void): Reservation | null {
    if (this.world.plan.hasCostlyCalls !== true || !COSTLY_METHODS.includes(method)) return null;
    const reservation = this.eventMemory.open({ address }, 'requests');
    reservation.wait(COSTLY_CALL_BYTES, () => void this.tasks.push(granted));
    if (reservation.bytes === 0) this.world.count('etcd call waits for memory');
    return reservation;
  }

  /** Logins take turns as in front of etcd. All other methods without a machine are passed on. */
  createMachine(method: MethodName, ports: CallPorts, { address = '' }: Caller): CallMachine {
    if (isMachineMethod(method)) return createMachine(method, ports, this.shared, { address });
    if (method === METHODS.Authenticate.name) return new LoginCall(ports, this.logins, { address });
    return new ProcedureCall(ports, function* (request) {
      const response = yield { type: 'send', method, request, isDetached: false };
      yield { type: 'respond', response };
    });
  }

  checkInvariants(): void {
    for (const call of this.calls.values()) call.checkInvariants();
    this.upstream.calls.checkInvariants();
    this.logins.checkInvariants();
    this.eventMemory.checkInvariants();
  }

  checkAtRest(): void {
    for (const call of this.calls.values()) call.checkAtRest();
    this.logins.checkAtRest();
    checkEqual('no unread event holds memory', this.eventMemory.bytes, 0);
  }

  private machineDependencies(): MachineDependencies {
    const { answered } = this;
    const newest = (): number =>
      Math.max(answered.newest, ...this.host.nodes().map(({ state }) => state?.revision ?? 0));
    return {
      hasExtensions: true,
      config: WATCH_CONFIG,
      headers: {
        header: (revision) => {
          answered.add(revision);
          return { clusterId: 1, memberId: 1, revision, raftTerm: 1 };
        },
        get highestRevisionEver() {
          return answered.highestEver;
        },
        get revision() {
          return newest();
        },
      },
      updates: new WatchUpdates((one, other) => one.every((byte, at) => byte === other[at])),
      openMemory: (client) => new OutputMemory(this.eventMemory, client),
    };
  }
}
