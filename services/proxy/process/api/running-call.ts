/**
 * Runs the pure state machine of one call (proxy/api/machine.ts). It turns promises, timers and abort signals into
 * events of the machine, and implements the machine's ports (outputs) with the back end.
 */
import { performance } from 'node:perf_hooks';
import type { Method } from '#core/api/methods.js';
import type { ClientMemory, Reservation } from '#core/memory/client-memory.js';
import { totalLength } from '#core/protobuf/index.js';
import { LongMessage, type EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import { RelevoError, type OpenWatch, type WatchEvent } from '#library/index.js';
import {
  SMALL_BYTES_MAX,
  type CallEvent,
  type CallMachine,
  type CallPorts,
} from '../../api/index.js';
import { apiError, toApiFailure } from './errors.js';
import type { ApiCall, Cluster, Responses } from './handler.js';
import { CallSignal } from './open-call.js';

export type MachineFactory = (ports: CallPorts, call: ApiCall) => CallMachine;
/** What a machine needs of the back end. */
export type Backend = Pick<Cluster, 'send' | 'watch'>;

/** The estimated memory of a machine's request, besides the encoded and the decoded form of its message. */
const REQUEST_OVERHEAD_BYTES = 2 * 1024;
/**
 * A lock or an election keeps copies of its request while it waits: the decoded name, the keys that it makes of the
 * name, and its next request. The port counts only the original.
 */
const REQUEST_COPIES = 6;
/** The memory of the call itself covers the copies of a request up to this length. */
const SMALL_REQUEST_BYTES_MAX = 1024;

/** One call with its machine. `CallPorts` describes the public methods. */
export class RunningCall implements CallPorts {
  readonly #cluster: Backend;
  readonly #pool: ClientMemory;
  readonly #call: ApiCall;
  readonly #responses: Responses;
  readonly #machine: CallMachine;
  readonly #watches = new Map<number, OpenWatch>();
  readonly #ended: Promise<void>;
  #settle: (error: Error | null) => void = () => undefined;
  #copies: Reservation | null = null;
  #openRequestCount = 0;
  #hasSentDetached = false;
  #hasEnded = false;
  #isOutputFull = false;
  #timer: NodeJS.Timeout | undefined;
  #tickAt = Infinity;
  /** Resolves the promise for which the client's next request waits. */
  #onReady: (() => void) | null = null;

  constructor(
    cluster: Backend,
    pool: ClientMemory,
    call: ApiCall,
    responses: Responses,
    factory: MachineFactory,
  ) {
    this.#cluster = cluster;
    this.#pool = pool;
    this.#call = call;
    this.#responses = responses;
    this.#machine = factory(this, call);
    this.#ended = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error));
    });
  }

  /** Settles when the machine ends the call. */
  run(requests: AsyncIterable<Uint8Array> | Uint8Array): Promise<void> {
    const { signal } = this.#call;
    if (signal.aborted) return Promise.reject(apiError('cancelled'));
    if (requests instanceof Uint8Array && !this.#reserveCopiesOf(requests))
      return Promise.reject(apiError('overloaded'));

    signal.addEventListener('abort', () => {
      if (!this.#hasEnded) this.#handle({ type: 'cancelled' });
    });
    if (requests instanceof Uint8Array) this.#handle({ type: 'request', message: requests });
    else this.#readRequests(requests).catch((error: unknown) => this.#fail(error));
    return this.#ended;
  }

  stop(): void {
    this.#handle({ type: 'stopping' });
  }

  readonly write: CallPorts['write'] = (parts) => {
    const hasRoom = this.#responses.write(toMessage(parts));
    if (!hasRoom && !this.#isOutputFull) {
      this.#isOutputFull = true;
      void this.#responses.drained().then(() => {
        this.#isOutputFull = false;
        this.#handle({ type: 'drained' });
      });
    }
    return hasRoom;
  };

  readonly end: CallPorts['end'] = (failure) => {
    this.#close();
    this.#settle(failure && new RelevoError(failure.code, failure.outcome, failure.message));
  };

  readonly send: CallPorts['send'] = (id, method, request, isDetached) => {
    const { caller, deadline, signal, isAdmitted = false } = this.#call;
    // A detached request continues after the client has left.
    const call: ApiCall = isDetached
      ? { caller, deadline: Infinity, signal: new CallSignal(), requestId: null }
      : { caller, deadline, signal, requestId: null, isAdmitted };

    // The memory of the call covers one request, and only until the client leaves.
    const isCovered = !isDetached && this.#openRequestCount === 0;
    const memory = isCovered ? null : this.#pool.open(caller, 'waiting');
    const isEssential = this.#isEssential(method, isDetached);

    this.#deliverResult(id, () => {
      const bytes = REQUEST_OVERHEAD_BYTES + 2 * request.length;
      if (isEssential) memory?.resize(bytes);
      else if (memory?.tryGrow(bytes) === false) throw apiError('overloaded');

      this.#hasSentDetached ||= isDetached;
      this.#openRequestCount += 1;
      return this.#cluster.send(method, request, call).finally(() => {
        this.#openRequestCount -= 1;
        memory?.release();
      });
    });
  };

  watch(id: number, request: Uint8Array, startPosition?: Uint8Array): void {
    const listener = (event: WatchEvent): void => this.#handle(toCallEvent(id, event));
    try {
      const watch = this.#cluster.watch(request, this.#call.caller, listener, startPosition);
      this.#watches.set(id, watch);
    } catch (error) {
      this.#deliverFailure(id, error);
    }
  }

  acknowledge(id: number): void {
    this.#watches.get(id)?.acknowledge();
  }

  askProgress(id: number): void {
    this.#watches.get(id)?.askProgress();
  }

  cancel(id: number): void {
    this.#watches.get(id)?.cancel();
    this.#watches.delete(id);
  }

  /**
   * Whether a request must be sent even if memory is short. A refused keep-alive would end a lease. A refused cleanup
   * would block a lock (locks-and-elections.ts):
   * 1. The first detached request of the lock puts its key. A refusal of this request does no harm.
   * 2. The client gives up, so a later detached request deletes the key.
   * 3. If that request were refused, the key would hold the lock until its lease ends.
   */
  #isEssential(method: Method, isDetached: boolean): boolean {
    const mayBeCleanup = isDetached && this.#hasSentDetached;
    return method.name === 'LeaseKeepAlive' || mayBeCleanup;
  }

  /** Counts the copies of the call's only request until the call ends. Returns false if they do not fit. */
  #reserveCopiesOf({ length }: Uint8Array): boolean {
    if (length <= SMALL_REQUEST_BYTES_MAX) return true;
    this.#copies = this.#pool.open(this.#call.caller, 'waiting');
    return this.#copies.tryGrow(REQUEST_COPIES * length);
  }

  async #readRequests(requests: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const message of requests) {
      if (this.#hasEnded || this.#call.signal.aborted) return;
      this.#handle({ type: 'request', message });
      if (!this.#isReady) await new Promise<void>((resolve) => (this.#onReady = resolve));
    }
    this.#handle({ type: 'requests-ended' });
  }

  get #isReady(): boolean {
    return this.#hasEnded || this.#machine.acceptsRequests;
  }

  /** Gives the machine the result of a request, also if `start` throws. */
  #deliverResult(id: number, start: () => Promise<Uint8Array>): void {
    try {
      start().then(
        (payload) => this.#handle({ type: 'result', id, result: { outcome: 'ok', payload } }),
        (error: unknown) => this.#deliverFailure(id, error),
      );
    } catch (error) {
      this.#deliverFailure(id, error);
    }
  }

  /**
   * Gives the machine an error as a result. The delivery is deferred, because a port must not call back into the
   * machine synchronously.
   */
  #deliverFailure(id: number, error: unknown): void {
    queueMicrotask(() => this.#handle({ type: 'result', id, result: toApiFailure(error) }));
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
    const tickAt = this.#hasEnded ? Infinity : (this.#machine.deadline ?? Infinity);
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

  /** Ends this call after an error, and lets the machine clean up. Other calls are not affected. */
  #fail(error: unknown): void {
    this.#settle(error as Error);

    const hadEnded = this.#hasEnded;
    this.#close();
    if (!hadEnded) this.#handle({ type: 'cancelled' });
  }

  /** Frees the memory and the watches of the call. The machine still gets the results of its detached requests. */
  #close(): void {
    this.#hasEnded = true;
    this.#copies?.release();
    for (const id of this.#watches.keys()) this.cancel(id);
  }
}

function toCallEvent(id: number, event: WatchEvent): CallEvent {
  switch (event.type) {
    case 'message':
      return { type: 'message', id, payload: event.payload, position: event.position };
    case 'result':
      return { type: 'result', id, result: { outcome: 'ok', payload: event.payload } };
    case 'failure':
      return { type: 'result', id, result: toApiFailure(event.error) };
  }
}

/** Joins a small response. A large response is not copied: parts that are adjacent in a buffer become one view. */
function toMessage(parts: readonly Uint8Array[]): EncodedMessage {
  if (totalLength(parts) <= SMALL_BYTES_MAX) return Buffer.concat(parts);

  const views: Uint8Array[] = [];
  for (const part of parts) {
    const last = views.at(-1);
    if (last?.buffer === part.buffer && last.byteOffset + last.length === part.byteOffset) {
      const length = last.length + part.length;
      views[views.length - 1] = new Uint8Array(part.buffer, last.byteOffset, length);
    } else views.push(part);
  }
  return new LongMessage(views);
}
