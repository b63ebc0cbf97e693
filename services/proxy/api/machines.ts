/** Runs the state machines of core/api as handlers. It only turns promises and signals into events; the machines decide. */
import { performance } from 'node:perf_hooks';
import { NO_BYTES } from '../../../core/session/frames.js';
import { RelevoError, type Done, type OpenWatch } from '../../client/index.js';
import {
  machineFor,
  WatchUpdates,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type MachineMethodName,
  type UnreadLimit,
  type WatchConfig,
} from './core/index.js';
import { failureOf, WithoutStatus } from './errors.js';
import type { ApiCall, Cluster, Handlers, Responses, UnaryHandler } from './handler.js';
import { CallEnd } from './open-call.js';
import { Turns } from './limits/concurrency-limit.js';

type MakeMachine = (ports: CallPorts, call: ApiCall) => CallMachine;

/** For the steps of all machines. They are not those of whole calls (dispatch.ts), which would wait for their own steps. */
const STEP_TURNS = new Turns();
/** Each candidate of a lock reads the keys of all others. If thousands did that at the same time, all would time out. */
const RANGE_TURNS = new Turns(32, 'address');

/** The open watch streams of a proxy. */
export class WatchStreams {
  readonly config: WatchConfig;
  /** Each with the promise of its end. */
  readonly #open = new Map<RunningCall, Promise<void>>();

  constructor(config: WatchConfig) {
    this.config = config;
  }

  run(stream: RunningCall, requests: AsyncIterable<Uint8Array>): Promise<void> {
    const ended = stream.run(requests).finally(() => this.#open.delete(stream));
    this.#open.set(stream, ended);
    return ended;
  }

  /** Lets each stream tell its watches how far they are. Resolves when all have ended. */
  async stop(): Promise<void> {
    const ends = [...this.#open.values()];
    for (const stream of this.#open.keys()) stream.stop();
    await Promise.allSettled(ends);
  }
}

/** For both back ends. `unread`: limits the events that clients have not read. */
export function machineHandlers(
  cluster: Cluster,
  unread: UnreadLimit,
  watchStreams: WatchStreams,
): Handlers<MachineMethodName> {
  const updates = new WatchUpdates((one, other) => Buffer.compare(one, other) === 0);
  const { hasExtensions } = cluster;
  const dependencies = {
    config: watchStreams.config,
    headers: cluster,
    updates,
    unread,
    hasExtensions,
  };
  const maker = (method: MachineMethodName): MakeMachine => {
    return (ports, { caller }) => machineFor(method, ports, dependencies, caller.address);
  };
  const stream =
    (method: MachineMethodName) =>
    (requests: AsyncIterable<Uint8Array> | Uint8Array, call: ApiCall, responses: Responses) =>
      new RunningCall(cluster, call, responses, maker(method)).run(requests);
  const ownership = (method: MachineMethodName): UnaryHandler => {
    const handle = unaryMachineHandler(cluster, maker(method));
    return (request, call) => handle(request, call).catch(withUnknownStatus);
  };
  return {
    Watch: (requests, call, responses) =>
      watchStreams.run(new RunningCall(cluster, call, responses, maker('Watch')), requests),
    LeaseKeepAlive: stream('LeaseKeepAlive'),
    Observe: stream('Observe'),
    Lock: ownership('Lock'),
    Unlock: ownership('Unlock'),
    Campaign: ownership('Campaign'),
    Proclaim: ownership('Proclaim'),
    Leader: ownership('Leader'),
    Resign: ownership('Resign'),
  };
}

/** etcd's locks and elections pass on the text of a refusal, but not its status. */
function withUnknownStatus(error: unknown): never {
  if (!(error instanceof RelevoError) || error.outcome !== 'refused') throw error;
  throw new WithoutStatus(error);
}

/** Makes a unary handler from a state machine that writes one response. */
export function unaryMachineHandler(cluster: Cluster, make: MakeMachine): UnaryHandler {
  return async (request, call) => {
    let response: Uint8Array = NO_BYTES;
    const write = (written: Uint8Array): boolean => {
      response = written;
      return true;
    };
    await new RunningCall(cluster, call, { write, drained: () => Promise.resolve() }, make).run(
      request,
    );
    return response;
  };
}

interface RunningWatch {
  readonly stop: CallEnd;
  open: OpenWatch | null;
  /** The machine has not taken the last message. */
  isUnread: boolean;
  /** Lets the next message come. */
  onTaken: (() => void) | null;
}

class RunningCall implements CallPorts {
  readonly #cluster: Cluster;
  readonly #call: ApiCall;
  readonly #responses: Responses;
  readonly #machine: CallMachine;
  readonly #watches = new Map<number, RunningWatch>();
  readonly #ended: Promise<void>;
  #settle: (error: Error | null) => void = () => undefined;
  #isOver = false;
  #isFull = false;
  #timer: NodeJS.Timeout | undefined;
  #tickAt = Infinity;
  /** Lets the next request come. */
  #onReady: (() => void) | null = null;

  constructor(cluster: Cluster, call: ApiCall, responses: Responses, make: MakeMachine) {
    this.#cluster = cluster;
    this.#call = call;
    this.#responses = responses;
    this.#machine = make(this, call);
    this.#ended = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error));
    });
  }

  /** Settles when the machine ends the call. */
  run(requests: AsyncIterable<Uint8Array> | Uint8Array): Promise<void> {
    const { signal } = this.#call;
    if (signal.aborted)
      return Promise.reject(new RelevoError('cancelled', 'not-done', 'cancelled'));
    signal.addEventListener('abort', () => this.#cancel());
    if (requests instanceof Uint8Array) this.#handle({ type: 'request', message: requests });
    else this.#read(requests).catch((error: unknown) => this.#fail(error));
    return this.#ended;
  }

  stop(): void {
    this.#handle({ type: 'stopping' });
  }

  readonly write: CallPorts['write'] = (parts) => {
    const hasRoom = this.#responses.write(Buffer.concat(parts));
    if (!hasRoom && !this.#isFull) {
      this.#isFull = true;
      void this.#responses.drained().then(() => {
        this.#isFull = false;
        this.#handle({ type: 'drained' });
      });
    }
    return hasRoom;
  };

  readonly end: CallPorts['end'] = (failure) => {
    this.#isOver = true;
    for (const id of this.#watches.keys()) this.cancel(id);
    this.#settle(failure && new RelevoError(failure.code, failure.outcome, failure.message));
  };

  readonly send: CallPorts['send'] = (id, method, request, isSteady) => {
    const { caller, deadline, signal } = this.#call;
    const call: ApiCall = isSteady
      ? { caller, deadline: Infinity, signal: new CallEnd(), requestId: null }
      : { caller, deadline, signal, requestId: null };
    const send = (): Promise<Uint8Array> => this.#cluster.send(method, request, call);
    const turns = method.name === 'Range' ? RANGE_TURNS : STEP_TURNS;
    this.#report(id, () => turns.run(method, this.#call, send));
  };

  watch(id: number, request: Uint8Array, from?: Uint8Array): void {
    const stop = new CallEnd();
    const watch: RunningWatch = { stop, open: null, isUnread: false, onTaken: null };
    this.#watches.set(id, watch);
    const take = (payload: Uint8Array, _isFirst: boolean, position: Uint8Array) => {
      watch.isUnread = true;
      this.#handle({ type: 'message', id, payload, position });
      return untilTaken(watch);
    };
    this.#report(id, () => {
      watch.open = this.#cluster.watch(request, this.#call.caller, stop, take, from);
      return watch.open.ended;
    });
  }

  taken(id: number): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    watch.isUnread = false;
    watch.onTaken?.();
    watch.onTaken = null;
  }

  askProgress(id: number): void {
    this.#watches.get(id)?.open?.askProgress();
  }

  cancel(id: number): void {
    this.taken(id);
    this.#watches.get(id)?.stop.end();
    this.#watches.delete(id);
  }

  async #read(requests: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const message of requests) {
      if (this.#isOver || this.#call.signal.aborted) return;
      this.#handle({ type: 'request', message });
      if (!this.#isReady) await new Promise<void>((resolve) => (this.#onReady = resolve));
    }
    this.#handle({ type: 'requests-ended' });
  }

  get #isReady(): boolean {
    return this.#isOver || this.#machine.takesRequests;
  }

  /** Gives the machine the result of a request, also if `start` throws. */
  #report(id: number, start: () => Promise<Uint8Array | Done>): void {
    const fail = (error: unknown): void =>
      this.#handle({ type: 'result', id, result: failureOf(error) });
    try {
      start().then((done) => {
        const payload = done instanceof Uint8Array ? done : done.payload;
        this.#handle({ type: 'result', id, result: { outcome: 'ok', payload } });
      }, fail);
    } catch (error) {
      queueMicrotask(() => fail(error));
    }
  }

  #handle(event: CallEvent): void {
    try {
      this.#machine.handle(event, performance.now());
    } catch (error) {
      this.#fail(error);
    }
    this.#setTimer();
    if (this.#onReady === null || !this.#isReady) return;
    this.#onReady();
    this.#onReady = null;
  }

  #setTimer(): void {
    const tickAt = this.#isOver ? Infinity : (this.#machine.deadline ?? Infinity);
    if (tickAt === this.#tickAt) return;
    this.#tickAt = tickAt;
    clearTimeout(this.#timer);
    if (tickAt === Infinity) return;
    const tick = (): void => {
      this.#tickAt = Infinity;
      this.#handle({ type: 'tick' });
    };
    this.#timer = setTimeout(tick, Math.max(1, Math.ceil(tickAt - performance.now())));
  }

  /** An error ends this call, and nothing else. */
  #fail(error: unknown): void {
    this.#settle(error as Error);
    const wasOver = this.#isOver;
    this.end(null);
    if (!wasOver) this.#handle({ type: 'cancelled' });
  }

  #cancel(): void {
    if (!this.#isOver) this.#handle({ type: 'cancelled' });
  }
}

function untilTaken(watch: RunningWatch): Promise<void> | null {
  return watch.isUnread ? new Promise((resolve) => (watch.onTaken = resolve)) : null;
}
