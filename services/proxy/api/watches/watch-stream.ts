/**
 * The state machine for one stream of etcd's service Watch, on which a client creates and cancels any number of
 * watches. Each watch is a call at the back end, which the router resumes at another node after a failure.
 *
 * The stream answers the requests in order, assigns the watch ids, and slows the back end down for a slow client. A
 * watch's *position* names a revision that it has seen, so that the back end can detect a wiped or restored cluster.
 *
 * Events arrive in *updates*, the messages of the back end. They can wait in three places, in this order:
 * 1. In the *backlog* (watch-backlog.ts), while the output is full.
 * 2. In the *buffer* of their watch (served-watch.ts), until their revision is complete. The watch *holds* a complete
 *    revision while it waits for the progress of other watches (watch-progress.ts), or while it *gathers* past
 *    revisions into one response.
 * 3. In the *output*, until the client reads them.
 *
 * A watch is in one of four states, and each state has its collection:
 * - *creating* (`#creations`): it has a call, but the client has no response yet.
 * - *running* (`#byCallId`): its call delivers updates.
 * - *paused* (`#paused`): it has no call, because memory is short. It will run again with a new call.
 * - *compacted* (`#compactedIds`): it has ended, and only its id is left.
 *
 * Source: etcd's API guarantees, and server/etcdserver/api/v3rpc/watch.go.
 */
import { WATCH_PARTS_MAX } from '#core/api/sizes.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import { Position, WatchRequest, type WatchCreateRequest } from '#proto/generated/messages.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import {
  createFailure,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
  type Headers,
  type Result,
} from '../machine.js';
import { ServedWatch } from './served-watch.js';
import { WatchBacklog } from './watch-backlog.js';
import { WatchProgress } from './watch-progress.js';
import { formatCancelReason, REFUSALS, WatchResponses } from './watch-responses.js';
import {
  parseUpdate,
  type EventGroup,
  type WatchUpdate,
  type WatchUpdates,
} from './watch-updates.js';
import type { MemoryOwner } from '#core/memory/client-memory.js';
import type { OutputMemory } from '../output-memory.js';

export interface WatchConfig {
  /** A watch that allows fragments gets only responses below this size, or with one event. */
  readonly fragmentBytesMax: number;
  /** The interval of progress notifications, for watches with `progress_notify`. */
  readonly progressEveryMs: number;
}

/** All streams of a proxy share these. */
export interface WatchDependencies {
  readonly config: WatchConfig;
  readonly headers: Headers;
  readonly updates: WatchUpdates;
  /** Returns the memory for the unread events of a new stream. */
  readonly openMemory: (client: MemoryOwner) => OutputMemory;
}

/** Each request causes a response, so the stream accepts only this many requests while its output buffer is full. */
const REQUESTS_WHILE_FULL_MAX = 32;
/** Further requests wait in the connection while this many requests are not answered. */
const UNANSWERED_MAX = 256;
/** Limits `#compactedIds`, because a client may never cancel its compacted watches. */
const COMPACTED_IDS_MAX = 1_024;
/** How long a watch pauses if the proxy has no memory for its events. */
const PAUSE_MS = 250;
const REVISION_TOO_LARGE =
  'the events of one revision do not fit into the proxy; give it more memory (MAX_MEMORY)';

type BackendEvent = Extract<CallEvent, { readonly id: number }>;

/** A request to create a watch. The back end's messages wait in `events` until earlier requests are answered. */
interface Creation {
  readonly kind: 'create';
  readonly request: WatchCreateRequest;
  readonly events: BackendEvent[];
}

type UnansweredRequest =
  | Creation
  | { readonly kind: 'refuse'; readonly reason: string }
  | { readonly kind: 'cancel'; readonly watchId: Int64 }
  | { readonly kind: 'progress' };

/** A message or the result of a watch, on its way to the client. */
interface Delivery {
  readonly watch: ServedWatch;
  readonly update: WatchUpdate;
  readonly isResult: boolean;
}

export class WatchStream implements CallMachine {
  readonly #ports: CallPorts;
  readonly #headers: Headers;
  readonly #updates: WatchUpdates;
  readonly #responses: WatchResponses;
  readonly #progress: WatchProgress;
  readonly #backlog: WatchBacklog<Delivery>;
  /** The requests that have no response yet, the oldest first. */
  readonly #unanswered: UnansweredRequest[] = [];
  /** The unanswered creations, by the id of their call at the back end. */
  readonly #creations = new Map<number, Creation>();
  /** The running and the paused watches, by the id that the client knows. */
  readonly #byWatchId = new Map<Int64, ServedWatch>();
  readonly #byCallId = new Map<number, ServedWatch>();
  /**
   * As in etcd, a compacted watch keeps its id until the client cancels it. Until then, progress requests get no
   * response.
   */
  readonly #compactedIds = new Set<Int64>();
  /** The paused watches. They get a new call at `#resumeAt`, if the client has read by then. */
  readonly #paused = new Set<ServedWatch>();
  #resumeAt = Infinity;
  #nextWatchId = 0;
  #lastCallId = 0;
  #requestsWhileFull = 0;
  #isClosed = false;

  constructor(
    ports: CallPorts,
    { config, headers, updates, openMemory }: WatchDependencies,
    client: MemoryOwner,
  ) {
    this.#ports = ports;
    this.#headers = headers;
    this.#updates = updates;
    this.#backlog = new WatchBacklog(openMemory(client));
    this.#responses = new WatchResponses(ports, headers, config.fragmentBytesMax);
    this.#progress = new WatchProgress({
      ports,
      headers,
      responses: this.#responses,
      watches: this.#byWatchId,
      intervalMs: config.progressEveryMs,
      sendHeldEvents: () => this.#sendHeldEvents(),
    });
  }

  get acceptsRequests(): boolean {
    return (
      this.#requestsWhileFull < REQUESTS_WHILE_FULL_MAX && this.#unanswered.length < UNANSWERED_MAX
    );
  }

  get deadline(): number {
    if (this.#isClosed) return Infinity;
    return Math.min(this.#progress.deadline, this.#responses.isFull ? Infinity : this.#resumeAt);
  }

  handle(event: CallEvent, now: number): void {
    if (this.#isClosed) return;

    this.#dispatch(event, now);
    this.#answerRequests(now);
    if (now >= this.#resumeAt && !this.#responses.isFull) this.#resumePaused();

    this.#progress.step(now);
    if (this.#progress.hasStopped) this.#interrupt('the proxy stops, or reaches no node');

    if (!this.#responses.isFull) this.#backlog.releaseWritten();
    this.#backlog.reportSize();
  }

  checkInvariants(callIds: Iterable<number>): void {
    const { isFull } = this.#responses;
    const watches = [...this.#byWatchId.values()];
    const buffered = watches.flatMap((watch) => watch.bufferedUpdates);
    for (const watch of watches) watch.checkInvariants();
    this.#backlog.checkInvariants(buffered, isFull);
    if (!this.#isClosed) this.#progress.checkInvariants();

    const placed = [...this.#byCallId.values(), ...this.#paused];
    const known = [...this.#byCallId.keys(), ...this.#creations.keys()];
    checkSameMembers('each watch of a stream has a call, or is paused', placed, watches);
    checkSameMembers('a stream knows its calls at the back end', known, callIds);
    for (const [id, { callId }] of this.#byCallId) checkEqual('a watch knows its call', callId, id);
    for (const { callId } of this.#paused)
      check('a paused watch will get a new call', callId === null && this.#resumeAt < Infinity);

    const creations = this.#unanswered.filter((request) => request.kind === 'create');
    checkSameMembers('each unanswered creation has a call', this.#creations.values(), creations);
    check('only a full output limits the requests', isFull || this.#requestsWhileFull === 0);
  }

  checkAtRest(): void {
    checkEqual('each request of a watch stream is answered', this.#unanswered.length, 0);
    checkEqual('a watch stream holds no update', this.#backlog.updates.size, 0);
    for (const watch of this.#byWatchId.values()) watch.checkAtRest();
    this.#progress.checkAtRest();
  }

  #dispatch(event: CallEvent, now: number): void {
    switch (event.type) {
      case 'request':
        this.#receiveRequest(decode(WatchRequest, event.message, WATCH_PARTS_MAX));
        return;
      case 'message':
      case 'result':
        this.#receiveFromBackend(event, now);
        return;
      case 'drained':
        this.#drain(now);
        return;
      case 'stopping':
        this.#progress.stop(now);
        return;
      case 'cancelled':
        this.#close(null);
        return;
      case 'tick':
      case 'requests-ended':
      // The client still gets its events, as in etcd.
    }
  }

  #receiveRequest({ createRequest, cancelRequest, progressRequest }: WatchRequest): void {
    if (this.#responses.isFull) this.#requestsWhileFull += 1;
    if (createRequest !== undefined) this.#unanswered.push(this.#beginCreation(createRequest));
    else if (progressRequest !== undefined) this.#unanswered.push({ kind: 'progress' });
    else if (cancelRequest !== undefined) {
      this.#unanswered.push({ kind: 'cancel', watchId: cancelRequest.watchId });
    }
  }

  #beginCreation(request: WatchCreateRequest): UnansweredRequest {
    if (request.startRevision < 0) return { kind: 'refuse', reason: REFUSALS.negativeRevision };
    const creation: Creation = { kind: 'create', request, events: [] };

    // A client that reconnects resumes after a revision that it has seen. If this proxy has seen that revision too, the
    // back end must have it, or else the cluster was replaced. Any other revision may simply be in the future.
    const seenRevision = request.startRevision - 1;
    const wasSeen = seenRevision > 0 && seenRevision <= this.#headers.highestRevisionEver;
    const position = wasSeen ? encode(Position, { seenRevision }) : undefined;

    this.#creations.set(this.#startCall(request, position), creation);
    return creation;
  }

  /** Begins a watch at the back end. Returns the id of the call. */
  #startCall(request: WatchCreateRequest, position: Uint8Array | undefined): number {
    // The proxy handles ids, fragments and progress notifications itself.
    const createRequest = { ...request, watchId: 0, fragment: false, progressNotify: false };
    this.#lastCallId += 1;
    this.#ports.watch(this.#lastCallId, encode(WatchRequest, { createRequest }), position);
    return this.#lastCallId;
  }

  /** Answers the requests in order, up to the first creation that still waits for the back end. */
  #answerRequests(now: number): void {
    for (let [next] = this.#unanswered; next !== undefined; [next] = this.#unanswered) {
      if (next.kind === 'create' && next.events.length === 0) return;
      this.#unanswered.shift();
      if (next.kind === 'create') this.#answerCreation(next, now);
      else if (next.kind === 'refuse') this.#responses.writeRefused(next.reason);
      else if (next.kind === 'cancel') this.#cancel(next.watchId);
      else if (this.#compactedIds.size === 0) this.#progress.request();
    }
  }

  #answerCreation({ request, events }: Creation, now: number): void {
    const [first, ...later] = events as [BackendEvent, ...BackendEvent[]];
    this.#creations.delete(first.id);

    // A refusal by the back end takes priority, because etcd checks permissions before the range and the id.
    const isRefused = first.type === 'result' && !hasFailedWith(first.result, 'cluster-replaced');
    const refusal = isRefused ? readCancelReason(first.result) : this.#findRefusal(request);
    if (refusal !== null) {
      this.#ports.cancel(first.id);
      this.#responses.writeRefused(refusal);
      return;
    }

    // With the id 0, the client lets the server choose.
    const id = request.watchId === 0 ? this.#allocateWatchId() : request.watchId;
    // Only a replaced cluster gives a result here. The client sees a watch that is created and at once compacted.
    if (first.type === 'result') {
      this.#ports.cancel(first.id);
      this.#responses.writeCreated({ id, createdRevision: this.#headers.revision });
      const { result } = first;
      this.#reportCompacted(id, this.#compactRevisionFor(result), readCancelReason(result));
      return;
    }

    const firstUpdate = parseUpdate(first.payload);
    const watch = new ServedWatch(id, first.id, request, firstUpdate, this.#backlog.markWritten);
    this.#byWatchId.set(id, watch);
    this.#byCallId.set(first.id, watch);
    this.#responses.writeCreated(watch);
    this.#progress.add(watch, now);

    this.#ports.acknowledge(first.id);
    for (const event of later) this.#receiveFromBackend(event, now);
  }

  /** Returns why the watch can't be created, or null if it can. */
  #findRefusal({ watchId, key, rangeEnd }: WatchCreateRequest): string | null {
    // An empty `rangeEnd` means a single key, and '\0' means all keys from `key` on.
    if (rangeEnd !== '' && rangeEnd !== '\0' && key >= rangeEnd) return REFUSALS.emptyRange;
    return watchId !== 0 && this.#isIdInUse(watchId) ? REFUSALS.duplicateId : null;
  }

  #isIdInUse(id: Int64): boolean {
    return this.#byWatchId.has(id) || this.#compactedIds.has(id);
  }

  /** Ids are never reused, because clients also cancel watches that have already ended. */
  #allocateWatchId(): number {
    while (this.#isIdInUse(this.#nextWatchId)) this.#nextWatchId += 1;
    return this.#nextWatchId++;
  }

  /** An unknown id gets no response. */
  #cancel(id: Int64): void {
    const watch = this.#byWatchId.get(id);
    if (watch !== undefined) this.#remove(watch);
    if (watch !== undefined || this.#compactedIds.delete(id)) this.#responses.writeCanceled(id);
  }

  #receiveFromBackend(event: BackendEvent, now: number): void {
    if (event.type === 'result' && endsStream(event.result)) {
      this.#interrupt(readCancelReason(event.result));
      return;
    }

    const watch = this.#byCallId.get(event.id);
    if (watch === undefined) {
      // The call belongs to a creation, or else it was cancelled.
      this.#creations.get(event.id)?.events.push(event);
      return;
    }

    if (event.type === 'result') this.#receiveResult(watch, event.result, now);
    else this.#receiveUpdate(watch, event.payload, event.position ?? NO_BYTES, now);
  }

  /**
   * Takes an update, or pauses the watch if there is no memory for it. A full output lowers the memory limit, except
   * for a watch with buffered events. Without this exception, a large revision might never arrive:
   * 1. Watch A buffers the first half of the revision.
   * 2. The busy watch B fills the output.
   * 3. The second half exceeds the lower limit. So A pauses, and later begins again at step 1.
   */
  #receiveUpdate(watch: ServedWatch, payload: Uint8Array, position: Uint8Array, now: number): void {
    const update = this.#updates.read(payload, this.#backlog.updates);
    const hasLowerLimit = this.#responses.isFull && watch.bufferedBytes === 0;
    const hasMemory = this.#backlog.tryHold(update, hasLowerLimit);

    if (hasMemory) this.#deliverOrQueue({ watch, update, isResult: false }, now);
    else this.#pause(watch, update, position, now);
  }

  #receiveResult(watch: ServedWatch, result: Result, now: number): void {
    if (hasLostLogin(result)) this.#interrupt(readCancelReason(result));
    else if (hasFailedWith(result, 'overloaded')) this.#resumeLater(watch, now + PAUSE_MS);
    else if (result.outcome === 'ok')
      this.#deliverOrQueue({ watch, update: parseUpdate(result.payload), isResult: true }, now);
    else this.#endWatch(watch, formatCancelReason(result), this.#compactRevisionFor(result));
  }

  #deliverOrQueue(delivery: Delivery, now: number): void {
    if (this.#responses.isFull) this.#backlog.add(delivery);
    else this.#deliver(delivery, now);
  }

  #drain(now: number): void {
    const responses = this.#responses;
    responses.isFull = false;
    this.#requestsWhileFull = 0;
    this.#backlog.releaseWritten();

    for (const delivery of this.#backlog.take(() => !responses.isFull))
      this.#deliver(delivery, now);
  }

  #deliver({ watch, update, isResult }: Delivery, now: number): void {
    const hasEnded = this.#byWatchId.get(watch.id) !== watch;
    if (hasEnded) {
      this.#backlog.markWritten(update);
      return;
    }
    if (isResult) {
      this.#endWatch(watch, update.cancelReason, update.compactRevision);
      return;
    }

    watch.unacknowledged += 1;
    this.#send(watch, watch.receive(update, this.#progress.limit));
    this.#progress.recordUpdate(watch, update, now);
    // The watch is gathering past events. Only a progress message tells the watch that no more past events will come.
    if (watch.isGathering && watch.callId !== null) this.#ports.askProgress(watch.callId);
  }

  /** Writes the responses, and lets the back end send more, unless events wait for the progress of other watches. */
  #send(watch: ServedWatch, responses: readonly EventGroup[]): void {
    for (const response of responses) this.#responses.writeEvents(watch, response);

    const waitsForOtherWatches = watch.holdsEvents && !watch.isGathering;
    if (watch.callId === null || waitsForOtherWatches) return;
    for (; watch.unacknowledged > 0; watch.unacknowledged -= 1)
      this.#ports.acknowledge(watch.callId);
  }

  #sendHeldEvents(): void {
    for (const watch of this.#byWatchId.values()) {
      if (!watch.isGathering) this.#send(watch, watch.release(this.#progress.limit));
    }
  }

  /**
   * Cancels the call of a watch for which there is no memory. Its events stay in the history of the back end, and the
   * client notices only a delay, as in etcd.
   *
   * The watch drops its incomplete revision, because two watches that each keep half a revision could block each other.
   * But with a full output, that could lose events, so it is left to `#resumePaused`:
   * 1. The watch buffers the first half of revision 7. The second half waits in the backlog.
   * 2. Revision 8 gets no memory, so the watch pauses.
   * 3. The client reads, and the second half completes revision 7. The first half must still be there.
   */
  #pause(watch: ServedWatch, refused: WatchUpdate, position: Uint8Array, now: number): void {
    this.#endCall(watch);

    if (!this.#responses.isFull) {
      this.#send(watch, watch.release(this.#progress.limit));
      if (watch.bufferedBytes + refused.memoryBytes > this.#backlog.bytesMax) {
        this.#endWatch(watch, REVISION_TOO_LARGE, 0);
        return;
      }
      watch.dropIncomplete();
    }

    const { seenRevision, seenEpoch } = decode(Position, position);
    watch.seen = { seenRevision, seenEpoch };

    // No watch resumes before the client has read the backlog, and with a long backlog that is delay enough. Otherwise
    // even a fast client would get only one backlog of events per PAUSE_MS.
    const waitsForClient = this.#responses.isFull && this.#backlog.isLong;
    this.#resumeLater(watch, waitsForClient ? now : now + PAUSE_MS);
  }

  #resumeLater(watch: ServedWatch, earliestAt: number): void {
    this.#endCall(watch);
    this.#paused.add(watch);
    this.#resumeAt = Math.min(this.#resumeAt, earliestAt);
  }

  /**
   * Runs only while the output has room, so the backlog is empty. Each watch then has all events up to
   * `watch.revision`, drops the later ones, and asks for the next revision. So no event is lost or repeated.
   */
  #resumePaused(): void {
    this.#resumeAt = Infinity;
    for (const watch of this.#paused) {
      watch.dropIncomplete();

      // The watch resumes as after a failover. A new watch would not get the changes that were compacted during the
      // pause.
      const revision = watch.revision + 1;
      const position = encode(Position, { revision, ...watch.seen });
      const callId = this.#startCall({ ...watch.request, startRevision: revision }, position);
      watch.resume(callId);
      this.#byCallId.set(callId, watch);
    }
    this.#paused.clear();
  }

  /** Ends a watch that the back end has ended. `compactRevision` is 0 unless its next events are compacted. */
  #endWatch(watch: ServedWatch, cancelReason: string, compactRevision: number): void {
    this.#send(watch, watch.release(Infinity));
    this.#remove(watch);
    if (compactRevision === 0) this.#responses.writeCanceled(watch.id, cancelReason);
    else this.#reportCompacted(watch.id, compactRevision, cancelReason);
  }

  #reportCompacted(id: Int64, compactRevision: number, cancelReason: string): void {
    if (this.#compactedIds.size < COMPACTED_IDS_MAX) this.#compactedIds.add(id);
    this.#responses.writeCompacted(id, compactRevision, cancelReason);
  }

  /** Returns 0 unless the cluster was replaced. Reporting that as a compaction makes clients reload their keys. */
  #compactRevisionFor(result: Result): number {
    return hasFailedWith(result, 'cluster-replaced') ? Math.max(1, this.#headers.revision) : 0;
  }

  #remove(watch: ServedWatch): void {
    this.#byWatchId.delete(watch.id);
    this.#paused.delete(watch);
    this.#progress.forget(watch);
    this.#endCall(watch);
    watch.clear();
  }

  #endCall(watch: ServedWatch): void {
    if (watch.callId === null) return;
    this.#byCallId.delete(watch.callId);
    this.#ports.cancel(watch.callId);
    watch.forgetCall();
  }

  /**
   * Fails the whole stream. etcd's clients then reconnect, log in, and resume their watches. Clients would not resume a
   * watch that was cancelled.
   */
  #interrupt(message: string): void {
    if (this.#isClosed) return;
    this.#progress.reportAll();
    this.#close(createFailure('watch-interrupted', message));
  }

  #close(failure: Failure | null): void {
    this.#isClosed = true;
    for (const watch of this.#byWatchId.values()) watch.clear();
    for (const table of [this.#byWatchId, this.#byCallId, this.#creations, this.#paused])
      table.clear();
    this.#unanswered.length = 0;
    this.#backlog.clear();
    this.#ports.end(failure);
  }
}

const hasFailedWith = (result: Result, code: string): boolean =>
  result.outcome !== 'ok' && result.code === code;

const endsStream = (result: Result): boolean =>
  ['closed', 'stopping', 'two-clusters', 'watch-interrupted'].some((code) =>
    hasFailedWith(result, code),
  );

function readCancelReason(result: Result): string {
  return result.outcome === 'ok'
    ? parseUpdate(result.payload).cancelReason
    : formatCancelReason(result);
}

/** Whether the token is no longer valid. When a paused watch resumes, etcd reports that in a normal response. */
function hasLostLogin(result: Result): boolean {
  if (result.outcome === 'ok') return readCancelReason(result).includes('invalid auth token');
  return result.code === 'login-expired' || result.code === 'not-authenticated';
}
