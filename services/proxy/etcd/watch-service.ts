/** etcdserverpb.Watch. Each watch is a call of the router, which goes on over lost nodes. */
import { status, type ServerDuplexStream } from '@grpc/grpc-js';
import type {
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../proto/generated/etcd/rpc.js';
import { RelevoError, type Calls, type OpenWatch } from '../../client/index.js';
import type { UnaryAnswers } from '../unary-answers.js';
import { callerOf } from '../../../runtime/rpc/login.js';
import { failStream } from '../../../runtime/rpc/transport/call-boundary.js';
import { addressOf } from '../unary-calls.js';
import { failureOf } from './errors.js';
import { completeEvents, fragmentsOf } from './watch-events.js';

/** The code of an error: the node at which a watch goes on does not know the login of the client. */
export const LOGIN_LOST = 'login-lost';
/** `closed`: this proxy stops. */
const GOES_ON_ELSEWHERE = new Set([LOGIN_LOST, 'closed']);

/** A watch that has begun is not cancelled because its login has ended, as in etcd. A new watch is refused. */
const goesOnElsewhere = ({ code }: RelevoError, isCreated: boolean): boolean =>
  GOES_ON_ELSEWHERE.has(code) ||
  (isCreated && ['login-expired', 'not-authenticated'].includes(code));

/** For answers that concern no watch, or all of them. */
const NO_WATCH = -1;
const PROGRESS_EVERY_MS = 600_000;
/** From this size on, equal payloads are held only once. */
const LARGE_BYTES = 64 * 1024;

type Stream = ServerDuplexStream<WatchRequest, unknown>;

/** What the nodes say about a watch. */
export interface WatchUpdate<Event> {
  /** All events up to this revision were sent. If `partial` is set, more of this revision follow. */
  readonly revision: number;
  readonly partial: boolean;
  readonly events: readonly Event[];
  /** Only when the watch ends: the oldest revision that can be watched, or 0, and why it ends. */
  readonly oldest: number;
  readonly reason: string;
}

/** What the client gets, without the header. */
export type WatchAnswer<Event> = Omit<WatchResponse, 'header' | 'events'> & {
  readonly events: readonly Event[];
};

/** How watches are written for the nodes, and how the nodes and the client write events. */
export interface WatchCodec<Event> {
  payloadFor(request: WatchCreateRequest): Uint8Array;
  decodeUpdate(payload: Uint8Array): WatchUpdate<Event>;
  revisionOf(event: Event): number;
  bytesOf(event: Event): number;
  responseFor(answer: WatchAnswer<Event>, revision: number): unknown;
  /** The newest revision that this proxy knows. */
  readonly revision: number;
}

/** Answers a stream. `held`: limits the messages that clients have not read. */
export function serveWatches<Event>(
  calls: Calls,
  held: UnaryAnswers,
  words: WatchCodec<Event>,
): (stream: Stream) => void {
  return (stream) => new WatchStream(stream, calls, held, words);
}

/** One packet can hold thousands of requests, which would keep all other clients waiting. */
const REQUESTS_AT_ONCE = 32;

interface Watching<Event> {
  readonly request: WatchCreateRequest;
  readonly stop: AbortController;
  readonly watch: OpenWatch;
  /** The client knows its id. */
  isCreated: boolean;
  /** All events up to this revision were sent. */
  revision: number;
  /** Events of a revision that is not complete yet. */
  readonly kept: Event[];
  /** When the client last heard of this watch. */
  toldAt: number;
}

class WatchStream<Event> {
  readonly #stream: Stream;
  readonly #calls: Calls;
  readonly #held: UnaryAnswers;
  readonly #words: WatchCodec<Event>;
  readonly #address: string;
  readonly #watches = new Map<number, Watching<Event>>();
  #nextId = 0;
  #requests = 0;
  /** Who has sent nothing since the client asked for the progress of all; null: it does not wait for that. */
  #awaited: Set<Watching<Event>> | null = null;
  /** The client has not read enough of what was sent. */
  #isFull = false;
  /** The size of the message that made it full. */
  #writtenBytes = 0;
  /** Each function sends a message that waits for the client. There is at most one for each watch. */
  readonly #unsent = new Set<() => void>();
  /** How many of these messages have each payload. It takes its memory only once. */
  readonly #payloads = new Map<Uint8Array, { readonly news: WatchUpdate<Event>; count: number }>();

  constructor(stream: Stream, calls: Calls, held: UnaryAnswers, words: WatchCodec<Event>) {
    this.#stream = stream;
    this.#calls = calls;
    this.#held = held;
    this.#words = words;
    this.#address = addressOf(stream);
    stream.on('data', ({ requestUnion }: WatchRequest) => {
      if (requestUnion?.$case === 'createRequest') this.#create(requestUnion.value);
      else if (requestUnion?.$case === 'cancelRequest') this.#cancel(requestUnion.value.watchId);
      else if (requestUnion?.$case === 'progressRequest') this.#askProgress();
      if (++this.#requests % REQUESTS_AT_ONCE === 0) this.#letOthersRun();
    });
    // A client that has said all that it wants still gets its events, as in etcd.
    stream.on('end', () => undefined);
    stream.on('drain', () => this.#drain());
    stream.on('cancelled', () => this.#close());
    stream.on('error', () => this.#close());
  }

  #letOthersRun(): void {
    const stream = this.#stream.pause();
    setImmediate(() => {
      if (stream.writableNeedDrain) stream.once('drain', () => stream.resume());
      else stream.resume();
    });
  }

  #create(request: WatchCreateRequest): void {
    const refusal = this.#checkCreateRequest(request);
    if (refusal !== null) {
      this.#send({ watchId: NO_WATCH, created: true, canceled: true, cancelReason: refusal });
      return;
    }
    const id = request.watchId === 0 ? this.#newId() : request.watchId;
    const stop = new AbortController();
    const caller = callerOf(this.#stream);
    let wanted: Uint8Array;
    try {
      wanted = this.#words.payloadFor(request);
    } catch (error) {
      const { details: cancelReason } = failureOf(error);
      this.#send({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
      return;
    }
    const watch = this.#calls.watch(
      wanted,
      stop.signal,
      (payload, isFirst) => this.#take(id, this.#shared(payload), isFirst),
      caller,
    );
    const watching: Watching<Event> = {
      request,
      stop,
      watch,
      isCreated: false,
      revision: 0,
      kept: [],
      toldAt: performance.now(),
    };
    this.#watches.set(id, watching);
    this.#awaited?.add(watching);
    watch.ended
      .then(
        ({ payload }) => {
          const { oldest, reason } = this.#words.decodeUpdate(payload);
          this.#ended(id, watching, oldest, reason);
        },
        (error: unknown) => {
          if (this.#watches.get(id) !== watching) return;
          // For etcd's clients, a cancelled watch is over. After an error of the stream, they log in again and go on.
          if (error instanceof RelevoError && goesOnElsewhere(error, watching.isCreated)) {
            this.#stream.emit('error', { code: status.UNAVAILABLE, details: error.message });
          } else this.#ended(id, watching, 0, failureOf(error).details);
        },
      )
      .catch(failStream(this.#stream, 'the end of a watch'));
  }

  /** Gives no id twice, because clients also cancel watches that have ended already. */
  #newId(): number {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1;
    this.#nextId += 1;
    return this.#nextId - 1;
  }

  /** Why the watch can't be created, in etcd's words. */
  #checkCreateRequest({ watchId, key, rangeEnd }: WatchCreateRequest): string | null {
    if (watchId !== 0 && this.#watches.has(watchId)) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    const isEmpty = rangeEnd.length > 0 && !isZero(rangeEnd) && Buffer.compare(key, rangeEnd) >= 0;
    return isEmpty ? 'mvcc: watcher range is empty' : null;
  }

  /** A large change for many watches arrives in many copies. Returns the one that is held already, if there is one. */
  #shared(payload: Uint8Array): Uint8Array {
    if (payload.length < LARGE_BYTES || this.#payloads.has(payload)) return payload;
    for (const held of this.#payloads.keys()) {
      if (held.length === payload.length && Buffer.compare(held, payload) === 0) return held;
    }
    return payload;
  }

  /** The next message of this watch waits for the promise. */
  #take(id: number, payload: Uint8Array, isFirst: boolean): Promise<void> | null {
    const watching = this.#watches.get(id);
    if (watching === undefined) return null;
    const problem = this.#payloads.has(payload)
      ? null
      : this.#held.problem(payload.length, this.#address);
    if (problem !== null) {
      this.#ended(id, watching, 0, problem);
      return null;
    }
    const news = this.#payloads.get(payload)?.news ?? this.#words.decodeUpdate(payload);
    const tell = (): void => {
      if (this.#watches.get(id) !== watching) return;
      this.#tell(id, watching, news, isFirst);
      if (!this.#isFull) return;
      this.#writtenBytes += payload.length;
      this.#held.hold(payload.length, this.#address);
    };
    if (!this.#isFull) {
      tell();
      return null;
    }
    const release = this.#hold(payload, news);
    return new Promise((resolve) => {
      this.#unsent.add(() => {
        release();
        tell();
        resolve();
      });
    });
  }

  /** Counts the payload as unread, until the returned function is called. */
  #hold(payload: Uint8Array, news: WatchUpdate<Event>): () => void {
    const held = this.#payloads.get(payload) ?? { news, count: 0 };
    this.#payloads.set(payload, held);
    if (held.count++ === 0) this.#held.hold(payload.length, this.#address);
    return () => {
      if (--held.count > 0) return;
      this.#payloads.delete(payload);
      this.#held.release(payload.length, this.#address);
    };
  }

  #drain(): void {
    this.#isFull = false;
    this.#held.release(this.#writtenBytes, this.#address);
    this.#writtenBytes = 0;
    this.#sendUnsent();
  }

  /** Stops when the stream is full again. */
  #sendUnsent(): void {
    for (const send of this.#unsent) {
      if (this.#isFull) return;
      this.#unsent.delete(send);
      send();
    }
  }

  #tell(id: number, watching: Watching<Event>, news: WatchUpdate<Event>, isFirst: boolean): void {
    const { revision, partial } = news;
    const { request } = watching;
    if (isFirst && !watching.isCreated) {
      watching.isCreated = true;
      // Clients go on from the revision of this header, if they did not name one.
      const known = request.startRevision === 0 ? revision : this.#words.revision;
      this.#send({ watchId: id, created: true }, known);
    }
    const due = completeEvents(watching.kept, news, this.#words);
    watching.revision = partial ? revision - 1 : revision;
    const now = performance.now();
    const isProgress = request.progressNotify && now - watching.toldAt >= PROGRESS_EVERY_MS;
    if (due.length > 0 || (isProgress && !isFirst)) {
      watching.toldAt = now;
      const fragments = request.fragment ? fragmentsOf(due, this.#words) : [due];
      for (const events of fragments) {
        const fragment = events !== fragments.at(-1);
        this.#send({ watchId: id, events, fragment }, watching.revision);
      }
    }
    this.#tellProgress(watching);
  }

  /** Asks for the progress of all watches, and answers when each has sent something, also those that begin meanwhile. */
  #askProgress(): void {
    if (this.#watches.size === 0) return;
    this.#awaited = new Set(this.#watches.values());
    for (const { watch } of this.#watches.values()) watch.askProgress();
  }

  #tellProgress(from: Watching<Event>): void {
    this.#awaited?.delete(from);
    if (this.#awaited === null || this.#awaited.size > 0) return;
    this.#awaited = null;
    const known = [...this.#watches.values()].map(({ revision }) => revision);
    // A watch that begins in the future has nothing to wait for until then.
    const revision = Math.min(this.#words.revision, ...known);
    if (known.length > 0) this.#send({ watchId: NO_WATCH }, revision);
  }

  #cancel(id: number): void {
    const watching = this.#watches.get(id);
    if (watching !== undefined) this.#ended(id, watching, 0, '');
  }

  /** `oldest`: not 0 if the next events are compacted. */
  #ended(id: number, watching: Watching<Event>, oldest: number, cancelReason: string): void {
    if (this.#watches.get(id) !== watching) return;
    this.#watches.delete(id);
    watching.stop.abort();
    const { isCreated } = watching;
    if (!isCreated && cancelReason !== '') {
      this.#send({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
      return;
    }
    if (!isCreated) this.#send({ watchId: id, created: true });
    this.#send({ watchId: id, canceled: true, compactRevision: oldest, cancelReason });
    this.#tellProgress(watching);
  }

  #send(response: Partial<WatchAnswer<Event>>, revision = this.#words.revision): void {
    const { watchId = 0, created = false, canceled = false, compactRevision = 0 } = response;
    const { cancelReason = '', fragment = false, events = [] } = response;
    const whole = { watchId, created, canceled, compactRevision, cancelReason, fragment, events };
    const message = this.#words.responseFor(whole, revision);
    if (!this.#stream.write(message)) this.#isFull = true;
  }

  #close(): void {
    const watches = [...this.#watches.values()];
    this.#watches.clear();
    for (const { stop } of watches) stop.abort();
    this.#drain();
  }
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}
