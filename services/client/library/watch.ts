/**
 * Implements `client.watch` as an async iterator. It acknowledges a message only when the program asks for the next
 * one, so a slow program slows the server down instead of filling its memory. The session resumes the watch after a
 * failover.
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
import { RelevoError } from './error.js';
import { keysOf } from './requests.js';
import { decodeResponse, deletedKey, pairOf, revisionOf, unreadable } from './results.js';
import type { Change, Changes, KeySelector, Watcher, WatchOptions } from './types.js';

interface Arrived {
  readonly payload: Uint8Array;
  /** Lets the session deliver the next message. */
  readonly taken: () => void;
}

export class Watch implements Watcher {
  /**
   * If the watch has ended because its next change is compacted, this is the oldest revision at which a new one can
   * begin.
   */
  oldest: number | null = null;
  readonly #open: OpenWatch;
  readonly #stop = new AbortController();
  readonly #arrived: Arrived[] = [];
  /** The message that the caller works on. */
  #current: Arrived | null = null;
  /** This is null while the watch runs. Afterwards, `error` is null if the caller has stopped it. */
  #end: { readonly error: Error | null } | null = null;
  #wake: () => void = () => undefined;

  /** Begins at once. Throws a `TypeError` for a wrong selector. */
  constructor(calls: Calls, selector: KeySelector, options: WatchOptions) {
    const { signal } = options;
    const stopped =
      signal === undefined ? this.#stop.signal : AbortSignal.any([this.#stop.signal, signal]);
    const onMessage = (payload: Uint8Array): Promise<void> =>
      new Promise((taken) => {
        this.#arrived.push({ payload, taken });
        this.#wake();
      });
    this.#open = calls.watch(encodeWatch(selector, options), stopped, onMessage);
    this.#open.ended
      .then(({ payload }) => {
        this.oldest = decodeResponse(WatchResponse, payload).compactRevision;
        this.#ended(compacted(this.oldest));
      })
      .catch((error: unknown) => this.#ended(stopped.aborted ? null : (error as Error)));
  }

  async next(): Promise<IteratorResult<Changes, undefined>> {
    this.#current?.taken();
    this.#current = null;
    while (this.#arrived.length === 0 && this.#end === null) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.#current = this.#arrived.shift() ?? null;
    if (this.#current !== null) return { done: false, value: changesIn(this.#current.payload) };
    const error = this.#end?.error ?? null;
    if (error !== null) throw error;
    return { done: true, value: undefined };
  }

  /** Asks for a message, even if nothing has changed. It comes when the watch has caught up. */
  askProgress(): void {
    this.#open.askProgress();
  }

  /** Ends the watch. */
  return(): Promise<IteratorResult<Changes, undefined>> {
    this.#stop.abort();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #ended(error: Error | null): void {
    this.#end = { error };
    this.#wake();
  }
}

function encodeWatch(selector: KeySelector, options: WatchOptions): Uint8Array {
  const { from = 0, previous = false, only } = options;
  const filters =
    only === undefined ? [] : [only === 'puts' ? FilterType.NODELETE : FilterType.NOPUT];
  return encode(WatchRequest, {
    createRequest: { ...keysOf(selector), startRevision: from, prevKv: previous, filters },
  });
}

function changesIn(payload: Uint8Array): Changes {
  const response = decodeResponse(WatchResponse, payload);
  const changes = response.events.map(changeOf);
  return { revision: revisionOf(response), isPartial: response.fragment, changes };
}

function changeOf({ type, kv, prevKv }: Event<Uint8Array>): Change {
  if (kv === undefined) throw unreadable('a change has no key');
  const previous = prevKv === undefined ? null : pairOf(prevKv);
  if (type === EventType.PUT) return { kind: 'put', pair: pairOf(kv), previous };
  return deletedKey(new Uint8Array(kv.key), kv.modRevision, previous);
}

function compacted(oldest: number): RelevoError {
  const text = `the next changes of this watch are compacted; read the keys again, and watch from revision ${oldest} or later`;
  return new RelevoError('revision-compacted', 'refused', text);
}
