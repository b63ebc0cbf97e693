/**
 * One stream of etcd's service Watch with many *watchers*, which is etcd's word for its side of a watch. It matches
 * responses to watchers, joins fragments, and stays within the proxy's memory. Source: etcd's
 * server/etcdserver/api/v3rpc/watch.go.
 */
import type { Reservation } from '#core/memory/client-memory.js';
import { encode, totalLength, type Encodable, type Int64 } from '#core/protobuf/index.js';
import { failure, NO_BYTES, Outcome, type Reply } from '#core/envelope/frames.js';
import { WatchRequest, type WatchCreateRequest } from '#proto/generated/messages.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { SMALL_BYTES_MAX } from '../../api/output-memory.js';
import {
  parseUpdate,
  readEventRevision,
  type EncodedEvent,
  type WatchUpdate,
} from '../../api/watches/watch-updates.js';
import type { WatchCall, WatchPorts } from './ports.js';

/** etcd uses this watch id in responses that concern all watchers of a stream. */
const ALL_WATCHERS = -1;
/** Further creations wait in the proxy, so that cancellations and progress requests do not wait behind thousands. */
const CREATIONS_IN_FLIGHT_MAX = 128;
/** Fragments are joined up to this size, or this fraction of the pool. Then their complete revisions are forwarded. */
const JOINED_BYTES_MAX = 2 * 1024 * 1024;
const JOINED_POOL_FRACTION = 1 / 16;
/**
 * A watcher that is behind gets 1,000 revisions in one response. Above this size, or this fraction of the pool,
 * the stream asks for fragments. It does not always ask, because etcd needs quadratic time for fragments:
 * minutes for 100,000 small events.
 */
const WHOLE_BYTES_MAX = 16 * 1024 * 1024;
const WHOLE_POOL_FRACTION = 1 / 8;
/** etcd does not split a response that is ready before it has confirmed the watcher. So a retry may get fragments. */
const UNSPLIT_RESPONSES_MAX = 4;
/**
 * A stream waits this long for memory that other uses hold. Some of those uses, such as idle watches, never free their
 * memory.
 */
const WAIT_MS_MAX = 3_000;
/**
 * A stream waits without a timeout for this fraction of the pool, so that a full pool ends no watch with ordinary
 * events.
 */
const ORDINARY_FRACTION = 1 / 4;
/** How long a stream keeps memory for a response that does not come, if etcd cannot say that it has sent everything. */
const UNUSED_MS_MAX = 10_000;
const TOO_LARGE = failure(
  0,
  Outcome.refused,
  'response-too-large',
  'the events of one revision exceed the memory of the proxy; watch fewer keys, or raise MAX_MEMORY',
);

/** Each `revision` is that of etcd's response. After `canceled` and `failed`, the owner must remove the watcher. */
export interface StreamOwner<Watcher> {
  readonly token: string;
  /** The client address that is charged for the memory. */
  readonly address: string;
  readonly outbox: { readonly isFull: boolean };
  /** Returns the request for a watcher, just before it is sent. */
  prepare(watcher: Watcher): Partial<WatchCreateRequest>;
  created(watcher: Watcher, revision: number): void;
  /** `events` are complete revisions, and at least one. */
  received(watcher: Watcher, events: readonly EncodedEvent[], revision: number): void;
  /** A notification is for this watcher alone. Otherwise etcd has answered a progress request. */
  progressed(watcher: Watcher, revision: number, isNotification: boolean): void;
  /** etcd has refused or ended the watcher. */
  canceled(watcher: Watcher, response: WatchUpdate): void;
  failed(watcher: Watcher, result: Reply): void;
  /** Whether the watchers of this stream can continue on another call. */
  canResume(stream: SharedStream<Watcher>): boolean;
  /** A response was too large, so the call was cancelled. The stream will create its remaining watchers again. */
  overflowed(stream: SharedStream<Watcher>): void;
}

/** The fragments that are not forwarded yet. etcd sends no other response between them. */
interface Fragments<Watcher> {
  readonly watcher: Watcher;
  readonly events: EncodedEvent[];
  bytes: number;
  /** At this size, the stream searches for complete revisions. */
  searchAtBytes: number;
}

/** A response for which the stream awaits memory. */
interface Shortage<Watcher> {
  /** The watcher of the response. It is known only if the response has fragments. */
  readonly watcher: Watcher | undefined;
  /** The size that the response has at least. `wantedBytes` adds room for further fragments. */
  readonly knownBytes: number;
  readonly wantedBytes: number;
  sinceMs?: number;
}

export class SharedStream<Watcher> {
  readonly #ports: WatchPorts;
  readonly #owner: StreamOwner<Watcher>;
  #memory: Reservation;
  #shortage: Shortage<Watcher> | null = null;
  /** The call at etcd. It is null while the stream waits for memory, and after the stream's end. */
  #call: WatchCall | null = null;
  /** All watchers. The id is null until etcd has confirmed the watcher. */
  readonly #ids = new Map<Watcher, Int64 | null>();
  readonly #byId = new Map<Int64, Watcher>();
  readonly #unsent = new Set<Watcher>();
  /** etcd answers creations in order. A refusal has no id. */
  #unconfirmed: Watcher[] = [];
  #fragments: Fragments<Watcher> | null = null;
  #wantsFragments = false;
  #unsplitResponses = 0;
  /**
   * The watcher that etcd confirmed last. A response that etcd has not split follows the confirmation of its watcher.
   */
  #lastConfirmed: Watcher | undefined;
  #bufferedBytes = 0;
  /** Memory for which the stream has waited stays reserved until it forwards events or progress. */
  #awaitedBytes = 0;
  #unusedSinceMs: number | null = null;
  #awaitsProgress = false;
  #isReading = true;
  #isStopped = false;

  /** Opens the call. The stream ends when its last watcher is removed. */
  constructor(ports: WatchPorts, owner: StreamOwner<Watcher>) {
    this.#ports = ports;
    this.#owner = owner;
    this.#memory = ports.pool.open({ address: owner.address }, 'prefetched');
    this.#open();
  }

  get size(): number {
    return this.#ids.size;
  }

  /** Whether etcd has confirmed all watchers. */
  get isConfirmed(): boolean {
    return this.#byId.size === this.#ids.size;
  }

  add(watcher: Watcher): void {
    this.#ids.set(watcher, null);
    this.#unsent.add(watcher);
    this.#sendCreations();
  }

  remove(watcher: Watcher): void {
    const watchId = this.#ids.get(watcher) ?? null;
    this.#ids.delete(watcher);
    this.#unsent.delete(watcher);
    if (this.#fragments?.watcher === watcher) this.#fragments = null;
    if (this.size === 0) {
      this.#closeCall();
      this.#memory.release();
    } else if (watchId !== null) {
      this.#byId.delete(watchId);
      // Even a compacted watcher needs this cancellation: etcd answers no progress request while the stream has such a
      // watcher.
      this.#send({ cancelRequest: { watchId } });
    }
  }

  /** Cancels the call, and opens no further call. The memory stays reserved until the last watcher is removed. */
  stop(): void {
    this.#isStopped = true;
    this.#closeCall();
  }

  /** Sends a progress request, unless one is unanswered. */
  requestProgress(): void {
    if (this.#awaitsProgress) return;
    this.#awaitsProgress = true;
    this.#send({ progressRequest: {} });
  }

  /** Allows the next progress request. etcd drops such a request while any watcher of the stream is behind. */
  forgetProgressRequest(): void {
    this.#awaitsProgress = false;
  }

  /** Resumes or pauses the responses of all watchers. */
  read(isReading: boolean): void {
    this.#isReading = isReading;
    this.updateReading();
  }

  /** Call it when the outbox has become full, or has room again. */
  updateReading(): void {
    this.#call?.read(this.#isReading && !this.#owner.outbox.isFull);
  }

  /**
   * Call it at each tick. If the awaited memory is out of reach, the stream asks for less, or ends the watcher that
   * needs the memory.
   */
  limitWait(nowMs: number): void {
    const shortage = this.#shortage;
    if (shortage === null) return;
    shortage.sinceMs ??= nowMs;
    if (nowMs - shortage.sinceMs < WAIT_MS_MAX) return;
    const { pool } = this.#ports;
    const { watcher, knownBytes, wantedBytes } = shortage;
    const reachableBytes = Math.max(
      pool.bytesMax - pool.bytes + pool.bytesOf('prefetched'),
      pool.bytesMax * ORDINARY_FRACTION,
    );
    if (wantedBytes <= reachableBytes) return;
    // Only a release ends the wait.
    this.#memory.release();
    this.#memory = pool.open({ address: this.#owner.address }, 'prefetched');
    const canFit = knownBytes <= reachableBytes;
    if (!canFit && watcher !== undefined) this.#owner.failed(watcher, TOO_LARGE);
    if (this.size === 0) return;
    const bytes = canFit ? knownBytes : 0;
    this.#shortage = { watcher, knownBytes, wantedBytes: bytes };
    this.#reopen(bytes);
  }

  /**
   * Call it at each tick. The response for which the stream has awaited memory never comes if that response's watcher
   * has ended meanwhile.
   */
  releaseUnusedMemory(nowMs: number): void {
    const isSilent = this.#call !== null && this.#bufferedBytes === 0 && this.#fragments === null;
    this.#unusedSinceMs =
      this.#awaitedBytes > 0 && isSilent ? (this.#unusedSinceMs ?? nowMs) : null;
    if (this.#unusedSinceMs === null || nowMs - this.#unusedSinceMs < UNUSED_MS_MAX) return;
    this.#awaitedBytes = 0;
    this.#reserveMemory();
  }

  /** `watchers` are those that the owner has on this stream. */
  checkInvariants(watchers: readonly Watcher[]): void {
    // A removed watcher keeps its place in the order until etcd answers its creation.
    const unconfirmed = this.#unconfirmed.filter((watcher) => this.#ids.has(watcher));
    const placed = [...this.#unsent, ...unconfirmed, ...this.#byId.values()];
    checkSameMembers('a stream has the watchers of its group', this.#ids.keys(), watchers);
    checkSameMembers('each watcher is unsent, unconfirmed or confirmed', placed, watchers);
    for (const [watcher, id] of this.#ids)
      check('the id of a watcher finds it', id === null || this.#byId.get(id) === watcher);

    if (this.#call === null)
      checkEqual('without a call, no watcher is sent', this.#unsent.size, this.size);
    else check('a stream with a call awaits no memory', this.#shortage === null);
    if (this.#fragments === null) return;

    const { watcher, events, bytes } = this.#fragments;
    check('fragments belong to a watcher of the stream', this.#ids.has(watcher));
    checkEqual('a stream counts the bytes of its fragments', bytes, totalLength(events));
  }

  #open(): void {
    this.#shortage = this.#unusedSinceMs = null;
    if (this.#isStopped) return;
    this.#awaitedBytes = this.#memory.bytes;
    const call = this.#ports.openCall(this.#owner.token, {
      received: (response) => {
        if (this.#call === call) this.#receive(parseUpdate(response));
        // The response may have closed the call.
        if (this.#call === call) this.#reserveMemory();
      },
      buffered: (bytes) => {
        if (this.#call !== call) return;
        this.#bufferedBytes = bytes;
        this.#reserveMemory();
      },
      ended: (result) => {
        if (this.#call === call) this.#fail(result);
      },
    });
    this.#call = call;
    this.read(true);
    this.#sendCreations();
  }

  #send(request: Encodable<WatchRequest<Uint8Array>>): void {
    this.#call?.send(encode(WatchRequest, request));
  }

  #sendCreations(): void {
    for (const watcher of this.#unsent) {
      if (this.#call === null || this.#unconfirmed.length >= CREATIONS_IN_FLIGHT_MAX) return;
      this.#unsent.delete(watcher);
      this.#unconfirmed.push(watcher);
      // With older releases, only notifications move the position of an idle watch.
      const options = { progressNotify: true, fragment: this.#wantsFragments };
      this.#send({ createRequest: { ...this.#owner.prepare(watcher), ...options } });
    }
  }

  #receive(update: WatchUpdate): void {
    const { header, watchId, revision } = update;
    if (header !== undefined) this.#ports.recordHeader(header);
    const watcher = this.#byId.get(watchId);
    if (update.created) this.#receiveCreation(update);
    else if (watchId === ALL_WATCHERS) {
      this.#awaitsProgress = false;
      this.#awaitedBytes = 0;
      for (const each of this.#byId.values()) this.#owner.progressed(each, revision, false);
    } else if (watcher === undefined) {
      // etcd would send all of a cancelled watcher's response, which may have a gigabyte.
      if (update.fragment && this.#owner.canResume(this)) this.#reopen(0);
    } else if (update.canceled) this.#owner.canceled(watcher, update);
    else if (update.events.length === 0) this.#owner.progressed(watcher, revision, true);
    else this.#receiveEvents(watcher, update);
  }

  #receiveCreation(update: WatchUpdate): void {
    const { watchId, canceled, revision } = update;
    const watcher = this.#unconfirmed.shift();
    this.#lastConfirmed = watcher;
    if (watcher === undefined || !this.#ids.has(watcher)) {
      if (!canceled) this.#send({ cancelRequest: { watchId } });
    } else if (canceled) this.#owner.canceled(watcher, update);
    else {
      this.#ids.set(watcher, watchId);
      this.#byId.set(watchId, watcher);
      this.#owner.created(watcher, revision);
    }
    this.#sendCreations();
  }

  /** Forwards only complete revisions, because a watch can resume only between two revisions. */
  #receiveEvents(watcher: Watcher, { events, fragment, revision }: WatchUpdate): void {
    if (!fragment) {
      const all = this.#fragments?.events.concat(events) ?? events;
      this.#fragments = null;
      this.#awaitedBytes = this.#unsplitResponses = 0;
      this.#owner.received(watcher, all, revision);
      return;
    }
    this.#fragments ??= { watcher, events: [], bytes: 0, searchAtBytes: this.#joinedBytesMax };
    const held = this.#fragments;
    for (const event of events) held.events.push(event);
    held.bytes += totalLength(events);
    if (held.bytes < held.searchAtBytes) return;
    const lastRevision = readEventRevision(events.at(-1) ?? NO_BYTES);
    const isIncomplete = (event: EncodedEvent) => readEventRevision(event) === lastRevision;
    const completeCount = held.events.findIndex(isIncomplete);
    const complete = held.events.splice(0, completeCount);
    held.bytes -= totalLength(complete);
    held.searchAtBytes = held.bytes + this.#joinedBytesMax;
    if (complete.length > 0) this.#owner.received(watcher, complete, lastRevision - 1);
  }

  get #joinedBytesMax(): number {
    return Math.min(JOINED_BYTES_MAX, this.#ports.pool.bytesMax * JOINED_POOL_FRACTION);
  }

  #reserveMemory(): void {
    const { bytesMax, grantBytesMax } = this.#ports.pool;
    const heldBytes = this.#fragments?.bytes ?? 0;
    const bytes = Math.max(this.#awaitedBytes, this.#bufferedBytes + heldBytes);
    const wholeBytesMax = Math.min(WHOLE_BYTES_MAX, bytesMax * WHOLE_POOL_FRACTION);
    if (!this.#wantsFragments && this.#bufferedBytes > wholeBytesMax) {
      this.#wantsFragments = true;
      this.#reopen(0);
    } else if (bytes > grantBytesMax) {
      if (this.#fragments !== null) this.#owner.failed(this.#fragments.watcher, TOO_LARGE);
      else this.#dropUnsplit();
    } else if (bytes > SMALL_BYTES_MAX && !this.#memory.tryGrow(bytes)) {
      // A revision in fragments may be larger still.
      const wantedBytes = Math.min(bytes + heldBytes, grantBytesMax);
      this.#shortage = { watcher: this.#fragments?.watcher, knownBytes: bytes, wantedBytes };
      this.#reopen(wantedBytes);
    } else this.#memory.resize(bytes);
  }

  /**
   * Retries a response that can never fit. After several such responses, the stream ends only the watcher of the last
   * response.
   */
  #dropUnsplit(): void {
    const watcher = this.#lastConfirmed;
    this.#unsplitResponses = (this.#unsplitResponses + 1) % UNSPLIT_RESPONSES_MAX;
    if (this.#unsplitResponses === 0 && watcher !== undefined)
      this.#owner.failed(watcher, TOO_LARGE);
    if (this.size > 0) this.#reopen(0);
  }

  /** Cancels the call, and opens another call when this much memory is free. */
  #reopen(bytes: number): void {
    this.#closeCall();
    this.#owner.overflowed(this);
    this.#memory.resize(0);
    this.#memory.wait(bytes, () => this.#open());
  }

  #fail(result: Reply): void {
    this.#closeCall();
    for (const watcher of this.#ids.keys()) this.#owner.failed(watcher, result);
  }

  #closeCall(): void {
    const call = this.#call;
    this.#call = this.#fragments = null;
    this.#bufferedBytes = 0;
    this.#unconfirmed = [];
    this.#byId.clear();
    for (const watcher of this.#ids.keys()) {
      this.#ids.set(watcher, null);
      this.#unsent.add(watcher);
    }
    call?.cancel();
  }
}
