/**
 * The I/O around the pure state machine `ClientSession`. `Calls` gives the state machine a clock, a timer and
 * connections (`Links`), and turns the results into promises. `LifeCycle` closes it in order.
 */
// The global `performance` is a getter, which costs time at each call.
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { RequestKind, type Caller } from '#core/envelope/frames.js';
import { METHODS } from '#core/api/methods.js';
import { IdMap } from '#core/collections/id-map.js';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { ConnectWait } from './connect-wait.js';
import { EarlyGreeting } from './early-greeting.js';
import { hasCode, RelevoError } from './error.js';
import { LifeCycle } from './life-cycle.js';
import { Links } from './links.js';
import { formatRequestId } from './request-id.js';
import type { Done } from './results.js';
import { Addresses } from './session/addresses.js';
import { Inbox } from './session/inbox.js';
import { ClientSession } from './session/session.js';
import {
  ONCE,
  SESSION_DEFAULTS,
  type EncodedRequest,
  type NewCall,
  type RequestId,
  type SessionEvent,
  type Settlement,
} from './session/session-types.js';
import { hasSlept } from './sleep-detection.js';
import type { Transport } from './transport.js';
import type { ClientOptions, Peer } from './types.js';

/** The part of an AbortSignal that a call uses. */
export interface CancelSignal {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** The promise of a pending call, and what is needed to settle it. */
interface Waiter {
  readonly convert: (done: Done) => unknown;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: CancelSignal | undefined;
  /** The listener on `signal`, or null if there is no signal. */
  readonly onAbort: (() => void) | null;
  /** The inbox is null if the caller gets the whole answer at once. */
  readonly inbox: StreamInbox | null;
  /** Whether `close` must wait for it before it releases the locks. */
  readonly isAwaited: boolean;
}

/** Buffers a long answer (a response of several messages) for a caller that processes one message at a time. */
class StreamInbox extends Inbox<Parameters<MessageReader>> {
  constructor(readonly onMessage: MessageReader) {
    super();
  }
}

/**
 * Receives one message of a long answer. If `isFirst` is true, all earlier messages must be discarded.
 * A returned promise applies backpressure: the next message waits until the promise resolves.
 */
export type MessageReader = (payload: Uint8Array, isFirst: boolean) => unknown;

export interface CallSettings {
  /** With 0, the call gets the client's default timeout. */
  readonly timeoutMs: number;
  readonly minRevision: number;
  /** The id of a write that is retried, or null for a new call. */
  readonly requestId: RequestId | null;
  readonly signal: CancelSignal | undefined;
  /** Gets all messages of a long answer, one at a time. The result follows. */
  readonly onMessage?: MessageReader;
  /** The identity for which the call is made. The default is the user of this client. */
  readonly caller?: Caller;
  /** The request continues a call that the client has accepted, for example after a login. So `close` lets it pass. */
  readonly hasBegun?: boolean;
  /** See `NewCall`. */
  readonly failsIfReadOnly?: boolean | undefined;
}

/** A watch gets any number of messages, and then one result or failure. `position` resumes it after that message. */
export type WatchEvent =
  | { readonly type: 'message'; readonly payload: Uint8Array; readonly position: Uint8Array }
  | { readonly type: 'result'; readonly payload: Uint8Array }
  | { readonly type: 'failure'; readonly error: RelevoError };

/** A listener must not throw. It is never called from within a method of `Calls` or of `OpenWatch`. */
export type WatchListener = (event: WatchEvent) => void;

export interface OpenWatch {
  /** Requests a message even if nothing has changed. A watch that is behind gets its next changes instead. */
  askProgress(): void;
  /** Lets one more message come. Without acknowledgements, flow control stops the watch after a few messages. */
  acknowledge(): void;
  /** Ends the watch. Its listener gets no further event. */
  cancel(): void;
}

/** The user of a client (`login.ts`). */
export interface UserLogin {
  /** The auth token is undefined while authentication is not enabled. */
  readonly token: string | undefined;
  /** Calls must wait for the first login (`login-queue.ts`). It is null when that has succeeded. */
  readonly first: { wait(timeoutMs: number, signal: AbortSignal): Promise<boolean> } | null;
  /** Makes a call as this user. */
  readonly call: Calls['call'];
  /**
   * Calls `send` with the token. If the login has expired, it logs in again and retries, at most `loginsMax` times.
   * The timeout and the signal also cover these logins. Otherwise a keep-alive could wait beyond the end of its lease.
   */
  withToken<Result>(
    send: (token: string | undefined) => Promise<Result>,
    loginsMax: number,
    timeoutMs: number,
    signal: CancelSignal | undefined,
  ): Promise<Result>;
}

export const DEFAULT_CALL: CallSettings = Object.freeze({
  timeoutMs: 0,
  minRevision: 0,
  requestId: null,
  signal: undefined,
});

/** These methods keep and release locks. Any other call after `close` could take effect without its lock. */
const RELEASE_METHODS: readonly number[] = [
  METHODS.LeaseKeepAlive.number,
  METHODS.LeaseRevoke.number,
  METHODS.Authenticate.number,
];

/** Whether and where the client may go on without a proxy. */
export type FallbackOptions = Pick<ClientOptions, 'proxyOnly' | 'nodes' | 'knownAddresses'>;

export class Calls {
  readonly #transport: Transport;
  readonly #addresses: Addresses;
  readonly #session: ClientSession;
  /** The default timeout of a call. */
  readonly timeoutMs: number;
  #login: UserLogin | null = null;
  /** It is null from the session's first event on. */
  #earlyGreeting: EarlyGreeting | null;
  #connectWait: ConnectWait | null = null;
  readonly lifeCycle = new LifeCycle((event) => this.#handle(event));

  #lastCallId = 0;
  readonly #waiters = new IdMap<Waiter>();
  readonly #watchListeners = new IdMap<WatchListener>();

  /** The calls of this turn of the event loop. The session gets these calls as one event, before any other event. */
  #newCalls: NewCall[] = [];
  /** These events wait until the session has handled the replies that caused them. */
  #watchEvents: { readonly callId: number; readonly event: WatchEvent }[] = [];
  /** The call of each message that was acknowledged in this turn of the event loop. */
  #acknowledged: number[] = [];

  /** How far the wall clock is ahead of the monotonic clock. */
  #clockOffsetMs = Date.now() - performance.now();
  #timer: NodeJS.Timeout | undefined;
  #timerAt = Infinity;

  constructor(
    endpoints: readonly string[],
    transport: Transport,
    timeoutMs: number,
    { proxyOnly, nodes, knownAddresses }: FallbackOptions = {},
  ) {
    this.#transport = transport;
    const addresses = knownAddresses ?? new Addresses(endpoints, { proxyOnly, nodes });
    this.#addresses = addresses;
    this.#earlyGreeting = proxyOnly === true ? null : new EarlyGreeting(addresses, transport);
    const links = new Links(transport, (id, event) => {
      this.#handle({ type: 'link', id, event });
      this.#connectWait?.check();
    });
    this.timeoutMs = timeoutMs;
    const seed = Math.floor(Math.random() * 2 ** 32);
    const config = { ...SESSION_DEFAULTS, addresses, timeoutMs, seed };
    this.#session = new ClientSession(config, {
      dial: (id, address) => links.dial(id, address),
      hangUp: (id) => links.hangUp(id),
      send: (id, requests) => links.send(id, requests),
      message: (callId, number, payload, position) => {
        const waiter = this.#waiters.get(callId);
        if (waiter === undefined)
          this.#queueWatchEvent(callId, { type: 'message', payload, position });
        // `add` returns true if no delivery loop is running yet.
        else if (waiter.inbox?.add([payload, number === 0]) === true)
          void this.#deliverMessages(callId, waiter, waiter.inbox);
      },
      settle: (callId, settlement) => this.#settle(callId, settlement),
      closed: () => this.#becomeClosed(),
    });
  }

  /** Without a login, requests are anonymous unless their settings name a caller. */
  get login(): UserLogin | null {
    return this.#login;
  }

  /** Call this before the first call. The constructor cannot take the login, because a `Login` needs its `Calls`. */
  useLogin(login: UserLogin): void {
    this.#login = login;
  }

  get peer(): Peer | null {
    const { link } = this.#session.search;
    if (link === null) return null;
    const { name, nodeId, clusterId } = link.welcome;
    return { endpoint: link.address, name, nodeId, clusterId };
  }

  get proxyProblem(): string | null {
    const { search } = this.#session;
    return search.link?.isLastResort === true ? search.describeFailures(false) : null;
  }

  /** Until then, a missing connection may mean a wrong setup. So nothing may wait for it without a limit. */
  get hasEverConnected(): boolean {
    return this.#session.search.hasEverConnected;
  }

  /** If a timeout comes while there is no connection, this adds the cause to its message. Other errors stay. */
  explainTimeout<Failure>(error: Failure): Failure | RelevoError {
    if (!hasCode(error, 'timeout') || this.peer !== null) return error;
    const text = `${error.message}. ${this.#session.connectionStatus}`;
    return new RelevoError(error.code, error.outcome, text, error.requestId);
  }

  /** Sends a request and resolves with `convert(reply)`. Rejects with a RelevoError, or with what `convert` throws. */
  call<Result>(
    request: EncodedRequest,
    settings: CallSettings,
    convert: (done: Done) => Result,
  ): Promise<Result> {
    const result =
      this.#login === null || settings.caller !== undefined
        ? this.enqueue(request, settings, convert)
        : this.#login.call(request, settings, convert);
    return settings.onMessage === undefined ? result : this.lifeCycle.addLongAnswer(result);
  }

  /** Like `call`, but without the login. */
  enqueue<Result>(
    request: EncodedRequest,
    settings: CallSettings,
    convert: (done: Done) => Result,
  ): Promise<Result> {
    const { timeoutMs, minRevision, requestId, signal, onMessage, caller } = settings;
    if (signal?.aborted) return Promise.reject(notSentError('cancelled', requestId));
    const hasBegun = this.lifeCycle.accepts(settings);
    if (!hasBegun && !RELEASE_METHODS.includes(request.method))
      return Promise.reject(notSentError('closed', requestId));

    const callId = (this.#lastCallId += 1);
    const streams = onMessage !== undefined;
    const isAwaited = hasBegun && !streams;
    const call = {
      callId,
      kind: request.kind,
      method: request.method,
      payload: request.payload,
      caller,
      timeoutMs,
      minRevision,
      requestId,
      streams,
      failsIfReadOnly: settings.failsIfReadOnly,
    };
    const inbox = streams ? new StreamInbox(onMessage) : null;
    const onAbort = signal ? this.#cancelOn(signal, callId) : null;

    // This comes last, so that a call is not sent if its settings throw.
    this.#queueCall(call);
    if (isAwaited) this.lifeCycle.beginAwaited();
    return new Promise<Result>((resolve, reject) => {
      this.#waiters.set(callId, { convert, resolve, reject, signal, onAbort, inbox, isAwaited });
    });
  }

  #cancelOn(signal: CancelSignal, callId: number): () => void {
    const cancel = (): void => this.#handle({ type: 'cancel', callId });
    signal.addEventListener('abort', cancel);
    return cancel;
  }

  #queueCall(call: NewCall): void {
    if (this.#newCalls.push(call) === 1) process.nextTick(this.#flushNewCalls);
  }

  readonly #flushNewCalls = (): void => {
    const calls = this.#newCalls;
    if (calls.length === 0) return;
    this.#newCalls = [];
    this.#handle({ type: 'calls', calls });
  };

  /**
   * Starts a watch. `payload` is an encoded WatchRequest with a `createRequest`. The watch gets a result when its next
   * change is compacted. With a `minRevision` above 0, it may begin while the cluster has no leader (envelope.proto).
   */
  watch(
    payload: Uint8Array,
    { caller, minRevision, position }: Pick<NewCall, 'caller' | 'minRevision' | 'position'>,
    listener: WatchListener,
  ): OpenWatch {
    const callId = (this.#lastCallId += 1);
    this.#watchListeners.set(callId, listener);
    if (!this.lifeCycle.acceptsAllCalls) {
      this.#queueWatchEvent(callId, { type: 'failure', error: notSentError('closed', null) });
    } else {
      this.#queueCall({
        callId,
        kind: RequestKind.watch,
        method: METHODS.Watch.number,
        payload,
        caller,
        position,
        timeoutMs: 0,
        minRevision,
        requestId: null,
        streams: true,
      });
    }
    return new Calls.#OpenWatch(this, callId);
  }

  /** This class is nested, so that it can call private methods. It takes much less memory than closures. */
  static readonly #OpenWatch = class implements OpenWatch {
    constructor(
      readonly calls: Calls,
      readonly callId: number,
    ) {}

    askProgress(): void {
      this.calls.#handle({ type: 'ask-progress', callId: this.callId });
    }

    acknowledge(): void {
      this.calls.#acknowledge(this.callId);
    }

    cancel(): void {
      const { calls, callId } = this;
      if (calls.#watchListeners.delete(callId)) calls.#handle({ type: 'cancel', callId });
    }
  };

  #queueWatchEvent(callId: number, event: WatchEvent): void {
    if (this.#watchEvents.push({ callId, event }) === 1) process.nextTick(this.#deliverWatchEvents);
  }

  readonly #deliverWatchEvents = (): void => {
    const events = this.#watchEvents;
    this.#watchEvents = [];
    for (const { callId, event } of events) {
      const listener = this.#watchListeners.get(callId);
      if (event.type !== 'message') this.#watchListeners.delete(callId);
      listener?.(event);
    }
  };

  #acknowledge(callId: number): void {
    if (this.#acknowledged.push(callId) === 1) process.nextTick(this.#flushAcknowledged);
  }

  readonly #flushAcknowledged = (): void => {
    const callIds = this.#acknowledged;
    this.#acknowledged = [];
    this.#handle({ type: 'taken', callIds });
  };

  /** Fails all pending calls, and closes the connection at once. The session calls `#becomeClosed`. */
  abort(): void {
    this.#handle({ type: 'abort' });
  }

  #becomeClosed(): void {
    this.lifeCycle.onSessionClosed();
    clearTimeout(this.#timer);
    this.#transport.close?.();
  }

  /** Gives the caller its messages, one after the other. An error that the caller throws ends the call. */
  async #deliverMessages(callId: number, waiter: Waiter, inbox: StreamInbox): Promise<void> {
    // This waits until the session has finished the event that brought the message.
    await Promise.resolve();
    try {
      for (let message = inbox.next(); message !== undefined; message = inbox.next()) {
        await inbox.onMessage(...message);
        this.#acknowledge(callId);
      }
    } catch (error) {
      this.#removeWaiter(callId, waiter);
      waiter.reject(error);
      this.#handle({ type: 'cancel', callId });
    }
    if (inbox.success !== null) this.#settle(callId, inbox.success);
  }

  #settle(callId: number, settlement: Settlement): void {
    const waiter = this.#waiters.get(callId);
    if (this.#watchListeners.has(callId)) this.#queueWatchEvent(callId, toWatchEvent(settlement));

    // A successful result is deferred until the caller has processed all messages.
    if (waiter === undefined || waiter.inbox?.deferResult(settlement) === true) return;
    this.#removeWaiter(callId, waiter);

    if (settlement.outcome !== 'ok') {
      const { code, outcome, message, requestId } = settlement;
      const id = requestId === null ? undefined : formatRequestId(requestId);
      waiter.reject(new RelevoError(code, outcome, message, id));
      return;
    }
    try {
      waiter.resolve(waiter.convert(settlement) as never);
    } catch (error) {
      waiter.reject(error);
    }
  }

  /** Removes the call, so that its caller gets no further message. */
  #removeWaiter(callId: number, waiter: Waiter): void {
    const { inbox, signal, onAbort } = waiter;
    if (this.#waiters.delete(callId) && waiter.isAwaited) this.lifeCycle.endAwaited();
    inbox?.clear();
    if (onAbort !== null) signal?.removeEventListener('abort', onAbort);
  }

  #handle(event: SessionEvent): void {
    this.#earlyGreeting?.stop();
    this.#earlyGreeting = null;
    this.#session.handle(event, this.#catchUp());
    this.#armTimer();
  }

  /**
   * Tells the session about the new calls and about a sleep, which precede the current event. Returns the time.
   * Without the first step, an event could overtake its call:
   * 1. A program makes a call, which waits in `#newCalls`, and aborts its signal in the same turn.
   * 2. The session ignores `cancel` for a call that it does not know. Then it gets the call, and sends it.
   */
  #catchUp(): number {
    // This comes back here through `#handle`, but only once, because `#newCalls` is empty by then.
    this.#flushNewCalls();

    const now = performance.now();
    const clockOffsetMs = Date.now() - now;
    if (hasSlept(this.#clockOffsetMs, clockOffsetMs)) {
      this.#session.handle({ type: 'woke' }, now);
      this.#armTimer();
    }
    this.#clockOffsetMs = clockOffsetMs;
    return now;
  }

  /**
   * An early tick does no harm, so the current timer is replaced only if it would fire too late. A closed session has
   * the deadline Infinity, so it gets no timer.
   */
  #armTimer(): void {
    const deadline = this.#session.deadline();
    if (deadline >= this.#timerAt) return;

    clearTimeout(this.#timer);
    this.#timerAt = deadline;
    const waitMs = Math.min(TIMER_MS_MAX, Math.max(0, Math.ceil(deadline - performance.now())));
    // `setImmediate` lets Node read the sockets first. Otherwise a reply that has arrived could count as a timeout.
    this.#timer = setTimeout(() => setImmediate(this.#tick), waitMs);
  }

  readonly #tick = (): void => {
    if (this.lifeCycle.closed.aborted) return;
    this.#timerAt = Infinity;
    this.#handle({ type: 'tick' });
  };

  /** Resolves with the first connection, or rejects with a RelevoError. A call also connects by itself. */
  connect(signal: AbortSignal | undefined): Promise<void> {
    const wait = new ConnectWait(this.#session.search, this.#addresses, this.timeoutMs, signal);
    this.#connectWait = wait;
    if (signal?.aborted !== true) this.#handle({ type: 'connect' });
    return wait.result.finally(() => (this.#connectWait = null));
  }
}

function toWatchEvent(settlement: Settlement): WatchEvent {
  if (settlement.outcome === 'ok') return { type: 'result', payload: settlement.payload };
  const { code, outcome, message } = settlement;
  return { type: 'failure', error: new RelevoError(code, outcome, message) };
}

export function notSentError(
  code: 'cancelled' | 'closed',
  requestId: RequestId | null,
): RelevoError {
  const [why, remedy] =
    code === 'closed'
      ? ['this client is closed', 'connect again']
      : ['the call was cancelled before it was sent', 'try again'];
  return withRequestId(
    new RelevoError(code, 'not-done', `${why}; nothing happened: ${remedy}`),
    requestId,
  );
}

/** If an unsent call retries a write, its outcome is unknown, because the earlier attempt may have been applied. */
export function withRequestId(error: RelevoError, requestId: RequestId | null): RelevoError {
  if (requestId === null || requestId === ONCE) return error;
  const text = `${error.reason}; whether the write happened earlier is not known: repeat it under its request id`;
  return new RelevoError(error.code, 'unknown', text, formatRequestId(requestId));
}
