/**
 * Implements `client.watch` as an async iterator. For backpressure, it acknowledges a message only when the program
 * asks for the next one. The session resumes the watch after a failover.
 */
import { encode } from '../../../core/protobuf/index.js';
import {
  EventType,
  FilterType,
  WatchRequest,
  WatchResponse,
  type Event,
} from '../../../proto/generated/messages.js';
import type { Calls, OpenWatch } from './calls.js';
import { hasCode, RelevoError } from './error.js';
import { toKeyRange } from './requests.js';
import {
  decodeResponse,
  deletedKey,
  putKey,
  toPair,
  requireRevision,
  malformedResponseError,
} from './results.js';
import type { Change, Changes, KeySelector, Watcher, WatchOptions } from './types.js';

interface ReceivedMessage {
  readonly payload: Uint8Array;
  /** Lets the session deliver the next message. */
  readonly acknowledge: () => void;
}

export class Watch implements Watcher {
  /** If a compaction has ended the watch: the oldest revision at which a new one can begin. Otherwise null. */
  oldestRevision: number | null = null;
  readonly #call: OpenWatch;
  readonly #stopController = new AbortController();
  readonly #received: ReceivedMessage[] = [];
  /** The message that `next` returned last. */
  #unacknowledged: ReceivedMessage | null = null;
  /** This is null while the watch runs. Afterwards, `error` is null if the caller has stopped it. */
  #outcome: { readonly error: Error | null } | null = null;
  /** Resumes a call of `next` that waits for a message. */
  #wake: () => void = () => undefined;

  /** Begins at once. Throws a `TypeError` for a wrong selector. */
  constructor(calls: Calls, selector: KeySelector, options: WatchOptions) {
    const { signal } = options;
    const stopSignal =
      signal === undefined
        ? this.#stopController.signal
        : AbortSignal.any([this.#stopController.signal, signal]);
    const onMessage = (payload: Uint8Array): Promise<void> =>
      new Promise((acknowledge) => {
        this.#received.push({ payload, acknowledge });
        this.#wake();
      });
    // A watch that begins after `close` must throw, or a loop that watches again would spin for ever.
    const isClosing = (): boolean => calls.isClosing;
    const beganOpen = !isClosing();
    const isStopped = (error: unknown): boolean =>
      stopSignal.aborted || (beganOpen && isClosing() && hasCode(error, 'closed'));
    this.#call = calls.watch(encodeWatch(selector, options), stopSignal, onMessage);
    // The server ends a watch with a result only if its next change is compacted.
    this.#call.ended
      .then(({ payload }) => {
        this.oldestRevision = decodeResponse(WatchResponse, payload).compactRevision;
        this.#finish(compactedError(this.oldestRevision));
      })
      .catch((error: unknown) => this.#finish(isStopped(error) ? null : (error as Error)));
  }

  async next(): Promise<IteratorResult<Changes, undefined>> {
    this.#unacknowledged?.acknowledge();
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

  /** Asks for a message, even if nothing has changed. It comes when the watch has caught up. */
  askProgress(): void {
    this.#call.askProgress();
  }

  return(): Promise<IteratorResult<Changes, undefined>> {
    this.#stopController.abort();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #finish(error: Error | null): void {
    this.#outcome = { error };
    this.#wake();
  }
}

function encodeWatch(selector: KeySelector, options: WatchOptions): Uint8Array {
  const { from = 0, previous = false, only } = options;
  const filters =
    only === undefined ? [] : [only === 'puts' ? FilterType.NODELETE : FilterType.NOPUT];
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
  if (type === EventType.PUT) return putKey(toPair(kv), previous);
  return deletedKey(Buffer.from(kv.key), kv.modRevision, previous);
}

function compactedError(oldestRevision: number): RelevoError {
  const text = `the next changes of this watch are compacted; read the keys again, and watch from revision ${oldestRevision} or later`;
  return new RelevoError('revision-compacted', 'refused', text);
}
