/**
 * One call of etcd's API at a proxy: connects its machine to the client and to the router,
 * as services/proxy/process/api/running-call.ts does.
 */
import { METHODS, type Method, type MethodName } from '#core/api/methods.js';
import { NO_BYTES, type Caller, type Reply } from '#core/envelope/frames.js';
import type { Reservation } from '#core/memory/client-memory.js';
import type {
  CallEvent,
  CallMachine,
  CallPorts,
  Failure,
  Result,
} from '#services/proxy/api/index.js';
import { createFailure } from '#services/proxy/api/machine.js';
import { endsByItself, type CallGate } from '#services/proxy/shutdown.js';
import { checkEqual } from '#core/invariants/checks.js';
import type { Environment, WireMessage } from '../process.js';
import type { LoginPauses } from './login-pauses.js';
import { joined, type Upstream, type UpstreamHost } from './upstream.js';

export interface CallHost extends Omit<UpstreamHost, 'soon'> {
  readonly shutdown: CallGate;
  /** The streams of the calls that a shutdown must finish. */
  readonly acceptedCalls: Set<number>;
}

/** What a call needs of the proxy. */
interface Server {
  readonly world: Environment;
  readonly host: CallHost;
  readonly upstream: Upstream;
  readonly loginPauses: LoginPauses;
  /** The newest revision that the proxy knows. */
  readonly revision: number;
  createMachine(method: MethodName, ports: CallPorts, caller: Caller): CallMachine;
  reserve(method: MethodName, caller: Caller, granted: () => void): Reservation | null;
}

/** With this many responses that the client has not read, a stream is full. */
const UNREAD_MAX = 3;

export class ServedCall implements CallPorts {
  private readonly machine: CallMachine;
  /** It has 0 bytes while the call waits for memory. Null: the call needs none. */
  private readonly memory: Reservation | null;
  /** Events from the client wait here while the machine takes no requests. */
  private readonly waiting: CallEvent[] = [];
  /**
   * By the machine's id: what cancels a request, and the id of a watch at the router. Detached requests are not here.
   */
  private readonly requests = new Map<number, () => void>();
  private readonly watches = new Map<number, number>();
  private firstRequest: Uint8Array = NO_BYTES;
  private unread = 0;
  private isFull = false;
  private isOver = false;
  private isAccepted = false;
  /** The back end did not carry out a transaction, or did not say so. */
  private hasFailedTxn = false;

  constructor(
    private readonly server: Server,
    private readonly stream: number,
    private readonly method: MethodName,
    private readonly caller: Caller,
  ) {
    this.machine = server.createMachine(method, this, caller);
    this.memory = server.reserve(method, caller, () => this.passRequests());
  }

  receive(message: WireMessage): void {
    if (message.type === 'call-data') {
      if (this.firstRequest === NO_BYTES) this.firstRequest = message.data;
      this.waiting.push({ type: 'request', message: message.data });
    } else if (message.type === 'call-end') this.waiting.push({ type: 'requests-ended' });
    else if (--this.unread === 0 && this.isFull) {
      this.isFull = false;
      this.handle({ type: 'drained' });
    }
    this.passRequests();
  }

  get deadline(): number {
    return this.isOver ? Infinity : (this.machine.deadline ?? Infinity);
  }

  tick(): void {
    if (this.server.host.clock() >= this.deadline) this.handle({ type: 'tick' });
  }

  /** The stream to the client has ended. */
  lose(): void {
    this.waiting.length = 0;
    this.memory?.release();
    if (!this.isOver) this.handle({ type: 'cancelled' });
  }

  write(parts: readonly Uint8Array[]): boolean {
    this.toClient({ type: 'call-data', data: joined(parts) });
    if (++this.unread === UNREAD_MAX) this.server.world.count('etcd call: the client is slow');
    this.isFull ||= this.unread >= UNREAD_MAX;
    return !this.isFull;
  }

  end(failure: Failure | null): void {
    const { acceptedCalls, shutdown } = this.server.host;
    if (acceptedCalls.delete(this.stream)) shutdown.callEnded();
    this.isOver = true;
    this.memory?.release();
    for (const id of this.watches.keys()) this.cancel(id);
    for (const cancel of this.requests.values()) cancel();
    this.toClient({ type: 'call-end', failure });
    if (failure !== null && this.isAccepted && !this.hasFailedTxn) {
      this.server.world.candidates?.failed(this.method, this.firstRequest);
    }
  }

  send(id: number, method: Method, request: Uint8Array, isDetached: boolean): void {
    const { upstream, loginPauses, host } = this.server;
    const isLogin = method === METHODS.Authenticate;
    if (isLogin) loginPauses.began(this.caller, request, host.clock());
    const result = (given: Result): void => {
      this.requests.delete(id);
      if (isLogin) loginPauses.ended(this.caller, request, given, host.clock());
      this.hasFailedTxn ||= method === METHODS.Txn && given.outcome !== 'ok';
      this.handle({ type: 'result', id, result: given });
    };
    const cancel = upstream.send(method, request, this.caller, result);
    if (!isDetached) this.requests.set(id, cancel);
  }

  watch(id: number, payload: Uint8Array, position?: Uint8Array): void {
    const { upstream, revision } = this.server;
    const onMessage = (message: Reply): void => {
      const wasBacklogged = this.method === 'Watch' && this.isFull && this.watches.has(id);
      this.handle({ type: 'message', id, payload: message.payload, position: message.position });
      if (wasBacklogged && !this.watches.has(id))
        this.server.world.count('etcd watch: paused for a slow client');
    };
    const onResult = (result: Result): void => this.handle({ type: 'result', id, result });
    const start = { payload, position, caller: this.caller, minRevision: Math.max(1, revision) };
    this.watches.set(id, upstream.watch(start, onMessage, onResult));
  }

  acknowledge(id: number): void {
    this.tellWatch('acknowledge', id);
  }

  askProgress(id: number): void {
    this.tellWatch('askProgress', id);
  }

  cancel(id: number): void {
    this.tellWatch('abandon', id);
    this.watches.delete(id);
  }

  checkInvariants(): void {
    this.machine.checkInvariants?.(this.watches.keys());
  }

  checkAtRest(): void {
    if (this.isOver) return;
    this.machine.checkAtRest?.();
    checkEqual('a call has taken all requests of its client', this.waiting.length, 0);
  }

  private tellWatch(action: 'acknowledge' | 'askProgress' | 'abandon', id: number): void {
    const callId = this.watches.get(id);
    if (callId !== undefined) this.server.upstream.calls[action](callId);
  }

  private passRequests(): void {
    if (this.memory?.bytes === 0) return;
    while (!this.isOver && this.machine.acceptsRequests) {
      const event = this.waiting.shift();
      if (event === undefined || !this.tryAccept()) return;
      this.machine.handle(event, this.server.host.clock());
    }
  }

  /** Accepts or refuses the call at its first request, as services/proxy/process/api/dispatch.ts does. */
  private tryAccept(): boolean {
    if (this.isAccepted) return true;
    const { acceptedCalls, shutdown } = this.server.host;
    if (shutdown.hasBegun) {
      this.end(createFailure('stopping', 'etcdserver: server stopped'));
      return false;
    }

    this.isAccepted = true;
    if (endsByItself(this.method)) {
      acceptedCalls.add(this.stream);
      shutdown.callAccepted();
    }
    return true;
  }

  private handle(event: CallEvent): void {
    this.machine.handle(event, this.server.host.clock());
    this.passRequests();
  }

  private toClient(message: WireMessage): void {
    const { network, now } = this.server.world;
    network.send(this.stream, 1, message, now);
  }
}
