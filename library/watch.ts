/**
 * Implements `client.watch` as an async iterator. For backpressure, it acknowledges a message only when the program
 * asks for the next message. The session resumes the watch after a failover.
 */
import { encode } from '#core/protobuf/index.js';
import {
  EventType,
  FilterType,
  WatchRequest,
  WatchResponse,
  type Event,
} from '#proto/generated/messages.js';
import { ANONYMOUS } from '#core/envelope/frames.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { Calls, OpenWatch } from './calls.js';
import { hasCode, RelevoError } from './error.js';
import { toKeyRange } from './requests.js';
import { toDeleteChange, toPutChange, toPair } from './pairs.js';
import { decodeResponse, requireRevision, malformedResponseError } from './results.js';
import type { Change, Changes, KeySelector, Watcher, WatchOptions } from './types.js';

interface ReceivedMessage {
  readonly payload: Uint8Array;
  /** The call that needs the acknowledgement. */
  readonly call: OpenWatch;
}

export class Watch implements Watcher {
  /** If a compaction has ended the watch: the oldest revision at which a new watch can begin. Otherwise null. */
  oldestRevision: number | null = null;
  readonly #signal: AbortSignal | undefined;
  /** The current call, or null before the first call. Each new login starts a new call. */
  #call: OpenWatch | null = null;
  /** Ends the waits for the client's first connection and first login. It is null if the watch did not wait. */
  #firstWaits: AbortController | null = null;
  /** The position of the last received message. The call after a new login resumes from here. */
  #position: Uint8Array | undefined;
  readonly #received: ReceivedMessage[] = [];
  /** The message that `next` returned last. */
  #unacknowledged: ReceivedMessage | null = null;
  /** How the watch ended, or null while it runs. `error` is null if the caller has stopped the watch. */
  #outcome: { readonly error: Error | null } | null = null;
  #previousNext = Promise.resolve();
  /** Resumes a call of `next` that waits for a message. */
  #wake: () => void = () => undefined;

  /** Begins at once. Throws a `TypeError` for a wrong selector. `loginSignal` ends the wait for a new login. */
  constructor(
    calls: Calls,
    selector: KeySelector,
    options: WatchOptions,
    loginSignal = calls.lifeCycle.closing,
  ) {
    const request = encodeWatch(selector, options);
    // Many watches may share a signal, and Node warns of more than ten listeners on one signal.
    this.#signal = options.signal && AbortSignal.any([options.signal]);
    if (this.#signal?.aborted === true) this.#stop();
    else this.#signal?.addEventListener('abort', this.#stop);
    void this.#run(calls, request, loginSignal);
    if (!calls.hasEverConnected && this.#outcome === null) void this.#failUnlessConnected(calls);
  }

  /** This runs beside the watch. If the watch waited for the connection, later calls would overtake it. */
  async #failUnlessConnected(calls: Calls): Promise<void> {
    this.#firstWaits ??= new AbortController();
    const { signal } = this.#firstWaits;
    await sleepUnlessAborted(calls.timeoutMs, signal);
    if (signal.aborted || calls.hasEverConnected) return;

    this.#call?.cancel();
    const text = `the watch did not begin within ${calls.timeoutMs} ms; try again`;
    this.#finish(calls.explainTimeout(new RelevoError('timeout', 'not-done', text)));
  }

  async #run(calls: Calls, request: Uint8Array, loginSignal: AbortSignal): Promise<void> {
    // A watch that begins after `close` must throw, or a loop that watches again would spin for ever.
    const isClosing = (): boolean => calls.lifeCycle.closing.aborted;
    const wasOpenAtStart = !isClosing();
    const follow = (token?: string) => this.#follow(calls, request, token);
    try {
      if (calls.login?.first) await this.#waitForLogin(calls);
      // The server ends a watch with a result only if its next change is compacted.
      const result = await (calls.login?.withToken(
        follow,
        /* loginsMax */ Infinity,
        /* timeoutMs */ Infinity,
        loginSignal,
      ) ?? follow());
      this.oldestRevision = decodeResponse(WatchResponse, result).compactRevision;
      this.#finish(compactedError(this.oldestRevision));
    } catch (error) {
      const isEnded = hasCode(error, 'closed') || hasCode(error, 'cancelled');
      if (wasOpenAtStart && isClosing() && isEnded) this.#stop();
      else this.#finish(error as Error);
    }
  }

  /** It also resolves if the watch is stopped. */
  async #waitForLogin({ login, lifeCycle: { closing } }: Calls): Promise<void> {
    if (this.#outcome !== null) return;
    this.#firstWaits ??= new AbortController();
    await login?.first?.wait(Infinity, AbortSignal.any([this.#firstWaits.signal, closing]));
    if (closing.aborted)
      throw new RelevoError('closed', 'not-done', 'this client is closed; connect again');
  }

  /** Queues the messages of one call, and resolves with its result. It never settles if the watch is stopped. */
  #follow(calls: Calls, request: Uint8Array, token: string | undefined): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (this.#outcome !== null) return;
      const caller = token === undefined ? ANONYMOUS : { token };
      const start = { caller, minRevision: 0, position: this.#position };
      const call = calls.watch(request, start, (event) => {
        if (event.type === 'result') resolve(event.payload);
        else if (event.type === 'failure') reject(event.error);
        else {
          // A view would keep the whole received batch in memory.
          this.#position = new Uint8Array(event.position);
          this.#received.push({ payload: event.payload, call });
          this.#wake();
        }
      });
      this.#call = call;
    });
  }

  /** Concurrent calls get the messages in order, as from an async generator. */
  next(): Promise<IteratorResult<Changes, undefined>> {
    const result = this.#previousNext.then(() => this.#takeMessage());
    this.#previousNext = Promise.allSettled([result]).then(() => undefined);
    return result;
  }

  async #takeMessage(): Promise<IteratorResult<Changes, undefined>> {
    this.#unacknowledged?.call.acknowledge();
    this.#unacknowledged = null;
    while (this.#received.length === 0 && this.#outcome === null) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.#unacknowledged = this.#received.shift() ?? null;
    if (this.#unacknowledged !== null)
      return { done: false, value: decodeChanges(this.#unacknowledged.payload) };
    const error = this.#outcome?.error ?? null;
    if (error !== null) throw error;
    return { done: true, value: undefined };
  }

  /** Asks for a message, even if nothing has changed. The message comes when the watch has caught up. */
  askProgress(): void {
    this.#call?.askProgress();
  }

  return(): Promise<IteratorResult<Changes, undefined>> {
    this.#stop();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  readonly #stop = (): void => {
    this.#call?.cancel();
    this.#received.length = 0;
    this.#outcome = { error: null };
    this.#finish(null);
  };

  #finish(error: Error | null): void {
    this.#firstWaits?.abort();
    this.#signal?.removeEventListener('abort', this.#stop);
    this.#outcome ??= { error };
    this.#wake();
  }
}

function encodeWatch(selector: KeySelector, options: WatchOptions): Uint8Array {
  const { from = 0, previous = false, only } = options;
  const filter = only === 'puts' ? FilterType.NODELETE : FilterType.NOPUT;
  const filters = only === undefined ? [] : [filter];
  return encode(WatchRequest, {
    createRequest: { ...toKeyRange(selector), startRevision: from, prevKv: previous, filters },
  });
}

function decodeChanges(payload: Uint8Array): Changes {
  const response = decodeResponse(WatchResponse, payload);
  const changes = response.events.map(toChange);
  return { revision: requireRevision(response), isPartial: response.fragment, changes };
}

function toChange({ type, kv, prevKv }: Event<Uint8Array>): Change {
  if (kv === undefined) throw malformedResponseError('a change has no key');
  const previous = prevKv === undefined ? null : toPair(prevKv);
  if (type === EventType.PUT) return toPutChange(toPair(kv), previous);
  return toDeleteChange(Buffer.from(kv.key), kv.modRevision, previous);
}

function compactedError(oldestRevision: number): RelevoError {
  const text = `the next changes of this watch are compacted; read the keys again, and watch from revision ${oldestRevision} or later`;
  return new RelevoError('revision-compacted', 'refused', text);
}
