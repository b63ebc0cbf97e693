/**
 * One stream of etcdserverpb.Watch. Each watch on it is a call at the back end, which continues over lost nodes. The stream gives
 * the ids, sends each revision as a whole, reports the progress, and slows the back end down for a slow client. Source: etcd's
 * API guarantees, and server/etcdserver/api/v3rpc/watch.go.
 */
import { decode, encode, type Int64 } from '../../../../core/protobuf/index.js';
import {
  WatchRequest,
  WatchResponse,
  type WatchCreateRequest,
} from '../../../../proto/generated/messages.js';
import {
  failureWith,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
  type Headers,
  type Result,
} from './machine.js';
import { WatchBacklog, type UnreadLimit } from './watch-backlog.js';
import {
  completeEvents,
  fragmentsOf,
  updateOf,
  type EncodedEvent,
  type WatchUpdate,
  type WatchUpdates,
} from './watch-updates.js';

export interface WatchConfig {
  /** The size of the events in one fragment, for watches that allow fragments. */
  readonly fragmentBytesMax: number;
  /** How long a watch with `progress_notify` gets nothing before it gets its progress. */
  readonly progressEveryMs: number;
}

/** Most gRPC clients take messages of up to 4 MiB. The interval is etcd's. */
export const WATCH_DEFAULTS: WatchConfig = Object.freeze({
  fragmentBytesMax: 1024 * 1024,
  progressEveryMs: 600_000,
});

/** All streams of a proxy share these. */
export interface WatchDependencies {
  readonly config: WatchConfig;
  readonly headers: Headers;
  readonly updates: WatchUpdates;
  readonly unread: UnreadLimit;
}

/** In responses that concern no watch, or all of them. */
const NO_WATCH = -1;
/** Each request causes a response. So a client that does not read may send only this many. */
const REQUESTS_WHILE_FULL_MAX = 32;
/** Limits the fields and the filters of a request. There are two different filters. */
const REQUEST_PARTS_MAX = 1_024;

interface Watch {
  /** The id that the client knows, and that of the call at the back end. */
  readonly id: Int64;
  readonly callId: number;
  readonly request: WatchCreateRequest;
  /** The client has got the response `created`. */
  isCreated: boolean;
  /** All events up to this revision were sent. */
  revision: number;
  /** Events of a revision that is not complete yet. */
  readonly kept: EncodedEvent[];
  /** When the client last got events or the progress of this watch. */
  sentAt: number;
}

/** A message or the result of a watch, on its way to the client. */
interface Delivery {
  readonly watch: Watch;
  readonly update: WatchUpdate;
  readonly isResult: boolean;
}

export class WatchStream implements CallMachine {
  readonly #ports: CallPorts;
  readonly #dependencies: WatchDependencies;
  readonly #backlog: WatchBacklog<Delivery>;
  readonly #byId = new Map<Int64, Watch>();
  readonly #byCallId = new Map<number, Watch>();
  #nextId = 0;
  #lastCallId = 0;
  /** The watches that have sent nothing since the client asked for the progress of all; null: it does not wait for that. */
  #awaited: Set<Watch> | null = null;
  /** The client has not read enough of what was written. */
  #isFull = false;
  #requestsWhileFull = 0;

  /** `address`: of the client. */
  constructor(ports: CallPorts, dependencies: WatchDependencies, address: string) {
    this.#ports = ports;
    this.#dependencies = dependencies;
    this.#backlog = new WatchBacklog(dependencies.unread, address);
  }

  get takesRequests(): boolean {
    return this.#requestsWhileFull < REQUESTS_WHILE_FULL_MAX;
  }

  handle(event: CallEvent, now: number): void {
    switch (event.type) {
      case 'request':
        this.#takeRequest(decode(WatchRequest, event.message, REQUEST_PARTS_MAX), now);
        return;
      case 'message':
        this.#takeMessage(event.id, event.payload, now);
        return;
      case 'result':
        this.#takeResult(event.id, event.result, now);
        return;
      case 'drained':
        this.#drain(now);
        return;
      case 'cancelled':
        this.#close(null, now);
        return;
      case 'requests-ended':
      // The client still gets its events, as in etcd.
    }
  }

  #takeRequest({ createRequest, cancelRequest, progressRequest }: WatchRequest, now: number): void {
    if (this.#isFull) this.#requestsWhileFull += 1;
    if (createRequest !== undefined) this.#create(createRequest, now);
    else if (progressRequest !== undefined) this.#askProgress();
    else if (cancelRequest !== undefined) {
      const watch = this.#byId.get(cancelRequest.watchId);
      if (watch !== undefined) this.#end(watch, '');
    }
  }

  #create(request: WatchCreateRequest, now: number): void {
    const refusal = this.#refusalOf(request);
    if (refusal !== null) {
      this.#refuse(refusal);
      return;
    }
    const id = request.watchId === 0 ? this.#newId() : request.watchId;
    const callId = ++this.#lastCallId;
    const watch = { id, callId, request, isCreated: false, revision: 0, kept: [], sentAt: now };
    this.#byId.set(id, watch);
    this.#byCallId.set(callId, watch);
    this.#awaited?.add(watch);
    const createRequest = { ...request, watchId: 0, fragment: false, progressNotify: false };
    // A copy, because the watch may last long.
    this.#ports.watch(callId, encode(WatchRequest, { createRequest }).slice());
  }

  /** Why the watch can't be created, with etcd's text. */
  #refusalOf({ watchId, key, rangeEnd }: WatchCreateRequest): string | null {
    if (watchId !== 0 && this.#byId.has(watchId)) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    const isEmpty = rangeEnd !== '' && rangeEnd !== '\0' && key >= rangeEnd;
    return isEmpty ? 'mvcc: watcher range is empty' : null;
  }

  /** Gives no id twice, because clients also cancel watches that have ended already. */
  #newId(): number {
    while (this.#byId.has(this.#nextId)) this.#nextId += 1;
    return this.#nextId++;
  }

  #takeMessage(callId: number, payload: Uint8Array, now: number): void {
    const watch = this.#byCallId.get(callId);
    if (watch === undefined) return;
    const update = this.#dependencies.updates.read(payload, this.#backlog.updates);
    const problem = this.#backlog.problem(update);
    if (problem === null) this.#offer({ watch, update, isResult: false }, now);
    else this.#end(watch, problem);
  }

  #takeResult(callId: number, result: Result, now: number): void {
    const watch = this.#byCallId.get(callId);
    if (watch === undefined) return;
    if (result.outcome === 'ok') {
      this.#offer({ watch, update: updateOf(result.payload), isResult: true }, now);
    } else if (continuesElsewhere(result, watch)) {
      this.#close(failureWith('watch-interrupted', result.message), now);
    } else this.#end(watch, result.message);
  }

  #offer(delivery: Delivery, now: number): void {
    if (this.#isFull) this.#backlog.add(delivery);
    else this.#deliver(delivery, now);
  }

  #drain(now: number): void {
    this.#isFull = false;
    this.#requestsWhileFull = 0;
    this.#backlog.drained();
    for (const delivery of this.#backlog.take(() => !this.#isFull)) this.#deliver(delivery, now);
  }

  #deliver({ watch, update, isResult }: Delivery, now: number): void {
    if (!this.#byCallId.has(watch.callId)) return;
    if (isResult) {
      this.#end(watch, update.cancelReason, update.compactRevision);
      return;
    }
    this.#sendUpdate(watch, update, now);
    this.#sendProgress(watch);
    if (this.#isFull) this.#backlog.filled(update);
    this.#ports.taken(watch.callId);
  }

  #sendUpdate(watch: Watch, update: WatchUpdate, now: number): void {
    const { config, headers } = this.#dependencies;
    const { id: watchId, request } = watch;
    const isFirst = !watch.isCreated;
    watch.isCreated = true;
    watch.revision = update.fragment ? update.revision - 1 : update.revision;
    if (isFirst) {
      // A client that has named no revision continues after the one in this header.
      const revision = request.startRevision === 0 ? update.revision : headers.revision;
      this.#write({ watchId, created: true }, revision);
    }
    const events = completeEvents(watch.kept, update);
    const isProgressDue = request.progressNotify && now - watch.sentAt >= config.progressEveryMs;
    if (events.length === 0 && (isFirst || !isProgressDue)) return;
    watch.sentAt = now;
    // A watch that begins in the future is ahead of the cluster.
    const revision =
      events.length > 0 ? watch.revision : Math.min(watch.revision, headers.revision);
    // All fragments follow each other: etcd's Go client drops the responses of other watches that come between them.
    const fragments = request.fragment ? fragmentsOf(events, config.fragmentBytesMax) : [events];
    for (const part of fragments) {
      this.#write({ watchId, fragment: part !== fragments.at(-1) }, revision, part);
    }
  }

  /** The response follows when each watch has sent something, also those that begin meanwhile. */
  #askProgress(): void {
    if (this.#byId.size === 0) return;
    this.#awaited = new Set(this.#byId.values());
    for (const { callId } of this.#awaited) this.#ports.askProgress(callId);
  }

  /** `heard`: this watch has sent something, or has ended. */
  #sendProgress(heard: Watch): void {
    this.#awaited?.delete(heard);
    if (this.#awaited === null || this.#awaited.size > 0) return;
    this.#awaited = null;
    if (this.#byId.size === 0) return;
    let { revision } = this.#dependencies.headers;
    for (const watch of this.#byId.values()) revision = Math.min(revision, watch.revision);
    this.#write({ watchId: NO_WATCH }, revision);
  }

  /** `compactRevision`: not 0 if the next events are compacted. */
  #end(watch: Watch, cancelReason: string, compactRevision = 0): void {
    const { id: watchId, callId, isCreated } = watch;
    this.#byId.delete(watchId);
    this.#byCallId.delete(callId);
    this.#ports.cancel(callId);
    if (!isCreated && cancelReason !== '') this.#refuse(cancelReason);
    else {
      if (!isCreated) this.#write({ watchId, created: true });
      this.#write({ watchId, canceled: true, compactRevision, cancelReason });
    }
    this.#sendProgress(watch);
  }

  #refuse(cancelReason: string): void {
    this.#write({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
  }

  #write(
    response: Partial<Omit<WatchResponse, 'events'>>,
    revision = this.#dependencies.headers.revision,
    events: readonly EncodedEvent[] = [],
  ): void {
    response.header = this.#dependencies.headers.header(revision);
    if (!this.#ports.write([encode(WatchResponse, response), ...events])) this.#isFull = true;
  }

  #close(failure: Failure | null, now: number): void {
    this.#byId.clear();
    this.#byCallId.clear();
    this.#drain(now);
    this.#ports.end(failure);
  }
}

/**
 * For etcd's clients, a cancelled watch is over. After an error of the whole stream, they connect and log in again, and continue.
 * They must do that if this proxy stops (`closed`), and if the login ends after the watch has begun: etcd does not end a watch then.
 */
function continuesElsewhere({ code }: Failure, { isCreated }: Watch): boolean {
  if (code === 'closed') return true;
  return isCreated && (code === 'login-expired' || code === 'not-authenticated');
}
