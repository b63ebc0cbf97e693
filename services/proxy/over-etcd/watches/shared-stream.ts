/**
 * One stream of etcd's service Watch with many *watchers*, which is etcd's word for its side of a watch. It matches
 * responses to watchers, joins fragments, and stays within the proxy's memory. Source: etcd's
 * server/etcdserver/api/v3rpc/watch.go.
 *
 * To drop a response that does not fit into memory, the stream *reopens*: it cancels its call, and creates its watchers
 * again on a new call. For a watcher with a very large revision, it goes through these steps:
 * 1. etcd sends a whole response that is too large. The stream reopens, and asks for fragments from now on.
 * 2. The fragments of the revision need more memory than the pool grants now. The stream reopens when it has that
 *    memory, and room for further fragments.
 * 3. Other uses keep the memory for too long. The stream asks for less: only for the bytes that it has seen.
 * 4. If even that is out of reach, or more than the pool ever grants, the watcher fails. The other watchers continue.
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

type State<Watcher> =
  | Open<Watcher>
  | Waiting<Watcher>
  /** The stream has no call: it is about to open one, its call has failed, or its last watcher is removed. */
  | { readonly kind: 'closed' }
  /** The owner has called `stop`. This state is final. */
  | { readonly kind: 'stopped' };

const CLOSED = { kind: 'closed' } as const;
const STOPPED = { kind: 'stopped' } as const;

/** The stream has a call at etcd. */
interface Open<Watcher> {
  readonly kind: 'open';
  readonly call: WatchCall;
  /** The memory that the call needs for responses that it has not delivered yet. */
  bufferedBytes: number;
  fragments: Fragments<Watcher> | null;
  /** The memory for which the stream waited before this call. It stays reserved for the response that needed it. */
  awaitedBytes: number;
  /** Since when no response has used `awaitedBytes`. */
  unusedSinceMs: number | null;
}

/** The stream has dropped a response, and waits for the memory to receive it again. */
interface Waiting<Watcher> {
  readonly kind: 'waiting';
  /** The watcher of the response. It is known only if the response has fragments. */
  readonly watcher: Watcher | undefined;
  /** The size that the response has at least. `wantedBytes` adds room for further fragments. */
  readonly knownBytes: number;
  readonly wantedBytes: number;
  /** The time of the first tick during this wait. */
  sinceMs?: number;
}

export class SharedStream<Watcher> {
  readonly #ports: WatchPorts;
  readonly #owner: StreamOwner<Watcher>;
  #memory: Reservation;
  #state: State<Watcher> = CLOSED;

  /** All watchers. The id is null until etcd has confirmed the watcher. */
  readonly #ids = new Map<Watcher, Int64 | null>();
  // On each call, a watcher is first unsent, then unconfirmed, and then confirmed.
  readonly #unsent = new Set<Watcher>();
  /** A queue, because etcd answers creations in order, and a refusal has no id. */
  readonly #unconfirmed: Watcher[] = [];
  readonly #confirmed = new Map<Int64, Watcher>();

  #wantsFragments = false;
  /** How many responses in a row could never fit, and came whole although the stream had asked for fragments. */
  #unsplitResponses = 0;
  /** The watcher that etcd confirmed last. An unsplit response follows the confirmation of its watcher. */
  #lastConfirmed: Watcher | undefined;

  #awaitsProgress = false;
  #isReading = true;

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
    return this.#confirmed.size === this.#ids.size;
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

    const state = this.#state;
    if (state.kind === 'open' && state.fragments?.watcher === watcher) state.fragments = null;

    if (this.size === 0) {
      this.#closeCall(CLOSED);
      this.#memory.release();
    } else if (watchId !== null) {
      this.#confirmed.delete(watchId);
      // Even a compacted watcher needs this cancellation: etcd answers no progress request while the stream has such a
      // watcher.
      this.#send({ cancelRequest: { watchId } });
    }
  }

  /** Cancels the call, and opens no further call. The memory stays reserved until the last watcher is removed. */
  stop(): void {
    this.#closeCall(STOPPED);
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
    if (this.#state.kind !== 'open') return;
    this.#state.call.read(this.#isReading && !this.#owner.outbox.isFull);
  }

  /**
   * Call it at each tick. If the awaited memory is out of reach, the stream asks for less, or ends the watcher that
   * needs the memory (steps 3 and 4 above).
   */
  limitWait(nowMs: number): void {
    const state = this.#state;
    if (state.kind !== 'waiting') return;
    state.sinceMs ??= nowMs;
    if (nowMs - state.sinceMs < WAIT_MS_MAX) return;

    const { pool } = this.#ports;
    const { watcher, knownBytes, wantedBytes } = state;
    const reachableBytes = Math.max(
      pool.bytesMax - pool.bytes + pool.bytesOf('prefetched'),
      pool.bytesMax * ORDINARY_FRACTION,
    );
    if (wantedBytes <= reachableBytes) return;

    // Only a release ends the wait.
    this.#memory.release();
    this.#memory = pool.open({ address: this.#owner.address }, 'prefetched');

    if (knownBytes > reachableBytes) {
      if (watcher !== undefined) this.#owner.failed(watcher, TOO_LARGE);
      if (this.size > 0) this.#reopen();
    } else if (this.size > 0) {
      this.#reopen({ kind: 'waiting', watcher, knownBytes, wantedBytes: knownBytes });
    }
  }

  /**
   * Call it at each tick. The response for which the stream has awaited memory never comes if that response's watcher
   * has ended meanwhile.
   */
  releaseUnusedMemory(nowMs: number): void {
    const state = this.#state;
    if (state.kind !== 'open') return;

    const isSilent = state.bufferedBytes === 0 && state.fragments === null;
    if (!isSilent || state.awaitedBytes === 0) {
      state.unusedSinceMs = null;
      return;
    }

    state.unusedSinceMs ??= nowMs;
    if (nowMs - state.unusedSinceMs < UNUSED_MS_MAX) return;
    state.awaitedBytes = 0;
    this.#reserveOrDropResponse(state);
  }

  /** `watchers` are those that the owner has on this stream. */
  checkInvariants(watchers: readonly Watcher[]): void {
    // A removed watcher keeps its place in the order until etcd answers its creation.
    const unconfirmed = this.#unconfirmed.filter((watcher) => this.#ids.has(watcher));
    const placed = [...this.#unsent, ...unconfirmed, ...this.#confirmed.values()];
    checkSameMembers('a stream has the watchers of its group', this.#ids.keys(), watchers);
    checkSameMembers('each watcher is unsent, unconfirmed or confirmed', placed, watchers);
    for (const [watcher, id] of this.#ids)
      check('the id of a watcher finds it', id === null || this.#confirmed.get(id) === watcher);

    const state = this.#state;
    if (state.kind !== 'open') {
      checkEqual('without a call, no watcher is sent', this.#unsent.size, this.size);
      return;
    }
    if (state.fragments === null) return;

    const { watcher, events, bytes } = state.fragments;
    check('fragments belong to a watcher of the stream', this.#ids.has(watcher));
    checkEqual('a stream counts the bytes of its fragments', bytes, totalLength(events));
  }

  #open(): void {
    if (this.#state.kind === 'stopped') return;

    const awaitedBytes = this.#memory.bytes;
    const call = this.#ports.openCall(this.#owner.token, {
      received: (response) => {
        if (this.#state === open) this.#receive(open, parseUpdate(response));
        // The response may have closed the call.
        if (this.#state === open) this.#reserveOrDropResponse(open);
      },
      buffered: (bytes) => {
        if (this.#state !== open) return;
        open.bufferedBytes = bytes;
        this.#reserveOrDropResponse(open);
      },
      ended: (result) => {
        if (this.#state === open) this.#fail(result);
      },
    });
    const open: Open<Watcher> = {
      kind: 'open',
      call,
      bufferedBytes: 0,
      fragments: null,
      awaitedBytes,
      unusedSinceMs: null,
    };
    this.#state = open;

    this.read(true);
    this.#sendCreations();
  }

  #send(request: Encodable<WatchRequest<Uint8Array>>): void {
    if (this.#state.kind === 'open') this.#state.call.send(encode(WatchRequest, request));
  }

  #sendCreations(): void {
    for (const watcher of this.#unsent) {
      if (this.#state.kind !== 'open' || this.#unconfirmed.length >= CREATIONS_IN_FLIGHT_MAX)
        return;
      this.#unsent.delete(watcher);
      this.#unconfirmed.push(watcher);
      // With older releases, only notifications move the position of an idle watch.
      const options = { progressNotify: true, fragment: this.#wantsFragments };
      this.#send({ createRequest: { ...this.#owner.prepare(watcher), ...options } });
    }
  }

  #receive(open: Open<Watcher>, update: WatchUpdate): void {
    const { header, watchId, revision } = update;
    if (header !== undefined) this.#ports.recordHeader(header);

    if (update.created) {
      this.#receiveCreation(update);
      return;
    }
    if (watchId === ALL_WATCHERS) {
      this.#receiveProgress(open, revision);
      return;
    }

    const watcher = this.#confirmed.get(watchId);
    if (watcher === undefined) {
      // etcd would send all of a cancelled watcher's response, which may have a gigabyte.
      if (update.fragment && this.#owner.canResume(this)) this.#reopen();
      return;
    }

    if (update.canceled) this.#owner.canceled(watcher, update);
    else if (update.events.length === 0)
      this.#owner.progressed(watcher, revision, /* isNotification */ true);
    else if (update.fragment) this.#receiveFragment(open, watcher, update);
    else this.#receiveLastEvents(open, watcher, update);
  }

  #receiveCreation(update: WatchUpdate): void {
    const { watchId, canceled, revision } = update;
    const watcher = this.#unconfirmed.shift();
    this.#lastConfirmed = watcher;

    const isRemoved = watcher === undefined || !this.#ids.has(watcher);
    if (isRemoved) {
      // `remove` could not cancel the watcher without its id.
      if (!canceled) this.#send({ cancelRequest: { watchId } });
    } else if (canceled) {
      this.#owner.canceled(watcher, update);
    } else {
      this.#ids.set(watcher, watchId);
      this.#confirmed.set(watchId, watcher);
      this.#owner.created(watcher, revision);
    }

    this.#sendCreations();
  }

  /** Handles the answer to a progress request. */
  #receiveProgress(open: Open<Watcher>, revision: number): void {
    this.#awaitsProgress = false;
    open.awaitedBytes = 0;
    for (const watcher of this.#confirmed.values())
      this.#owner.progressed(watcher, revision, /* isNotification */ false);
  }

  /** Handles a whole response, or the last part of a response in fragments. */
  #receiveLastEvents(open: Open<Watcher>, watcher: Watcher, update: WatchUpdate): void {
    const events = open.fragments?.events.concat(update.events) ?? update.events;
    open.fragments = null;
    open.awaitedBytes = 0;
    this.#unsplitResponses = 0;
    this.#owner.received(watcher, events, update.revision);
  }

  /** Forwards only complete revisions, because a watch can resume only between two revisions. */
  #receiveFragment(open: Open<Watcher>, watcher: Watcher, { events }: WatchUpdate): void {
    open.fragments ??= { watcher, events: [], bytes: 0, searchAtBytes: this.#joinedBytesMax };
    const held = open.fragments;
    for (const event of events) held.events.push(event);
    held.bytes += totalLength(events);
    if (held.bytes < held.searchAtBytes) return;

    // The next fragment may continue the last revision.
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

  /** Reserves the memory that the call needs now. If it cannot, the stream reopens, or fails a watcher. */
  #reserveOrDropResponse({ bufferedBytes, fragments, awaitedBytes }: Open<Watcher>): void {
    const { bytesMax, grantBytesMax } = this.#ports.pool;
    const wholeBytesMax = Math.min(WHOLE_BYTES_MAX, bytesMax * WHOLE_POOL_FRACTION);
    if (!this.#wantsFragments && bufferedBytes > wholeBytesMax) {
      this.#wantsFragments = true;
      this.#reopen();
      return;
    }

    const heldBytes = fragments?.bytes ?? 0;
    const bytes = Math.max(awaitedBytes, bufferedBytes + heldBytes);
    const canNeverFit = bytes > grantBytesMax;
    if (canNeverFit) {
      if (fragments === null) this.#dropUnsplit();
      else this.#owner.failed(fragments.watcher, TOO_LARGE);
      return;
    }

    const fitsNow = bytes <= SMALL_BYTES_MAX || this.#memory.tryGrow(bytes);
    if (fitsNow) {
      this.#memory.resize(bytes);
      return;
    }

    // A revision in fragments may be larger still.
    const wantedBytes = Math.min(bytes + heldBytes, grantBytesMax);
    this.#reopen({ kind: 'waiting', watcher: fragments?.watcher, knownBytes: bytes, wantedBytes });
  }

  /**
   * Retries a response that can never fit. After several such responses, the stream ends only the watcher of the last
   * response.
   */
  #dropUnsplit(): void {
    this.#unsplitResponses += 1;
    if (this.#unsplitResponses === UNSPLIT_RESPONSES_MAX) {
      this.#unsplitResponses = 0;
      if (this.#lastConfirmed !== undefined) this.#owner.failed(this.#lastConfirmed, TOO_LARGE);
    }

    if (this.size > 0) this.#reopen();
  }

  /** Cancels the call, and opens another: at once, or when the pool grants the memory that `waiting` asks for. */
  #reopen(waiting?: Waiting<Watcher>): void {
    this.#closeCall(waiting ?? CLOSED);
    this.#owner.overflowed(this);

    // If the owner has just removed the last watcher, the reservation is released, and never calls back.
    this.#memory.resize(0);
    this.#memory.wait(waiting?.wantedBytes ?? 0, () => this.#open());
  }

  #fail(result: Reply): void {
    this.#closeCall(CLOSED);
    for (const watcher of this.#ids.keys()) this.#owner.failed(watcher, result);
  }

  /** Cancels the call, if there is one. etcd's watchers end with their call, so all watchers become unsent. */
  #closeCall(next: Exclude<State<Watcher>, { kind: 'open' }>): void {
    const previous = this.#state;
    if (previous.kind !== 'stopped') this.#state = next;

    this.#unconfirmed.length = 0;
    this.#confirmed.clear();
    for (const watcher of this.#ids.keys()) {
      this.#ids.set(watcher, null);
      this.#unsent.add(watcher);
    }

    if (previous.kind === 'open') previous.call.cancel();
  }
}
