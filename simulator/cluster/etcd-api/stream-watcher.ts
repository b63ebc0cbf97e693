/**
 * A client with several watches on one stream. It creates and cancels them, asks for their progress,
 * and may read slowly. It sends requests without waiting for the responses, and continues all watches on a new stream
 * if the old one ends.
 */
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import { FilterType, WatchResponse } from '#proto/generated/messages.js';
import { isTokenError } from '#services/proxy/over-etcd/own-user.js';
import { PropertyBroken } from '../invariants/index.js';
import type { ReferenceStore } from '../oracle/index.js';
import {
  ApiClient,
  encoded,
  waitFor,
  type ClientSetup,
  type OpenCall,
  type Script,
} from './client.js';
import { WATCH_CONFIG } from './messages.js';
import { WatchedEvents } from './watched-events.js';

/** What the client knows about one stream. */
interface WatchStream {
  readonly call: OpenCall;
  readonly end: () => void;
  /** The mean time to read one response, ms. */
  readonly readingMs: number;
  readonly created: Map<Int64, WatchedEvents>;
  /** The client has asked to cancel these. */
  readonly cancelled: Set<Int64>;
  /** Their requests were sent in this order, and are not answered yet. */
  readonly creating: WatchedEvents[];
  /** They were compacted, and the client has cancelled them, as etcd's Go client does. */
  readonly compacted: Set<Int64>;
  /** The fragments so far of one response. */
  fragments: WatchResponse[];
  awaitsProgress: boolean;
  unread: number;
}

const ALL_WATCHES = -1;
const WATCHES_MAX = 4;
const PAUSE_MS = 300;
/** After the faults, the client or its proxy may first have to notice a dead connection. */
const NOTIFIED_WITHIN_MS = 30_000;
const RANGES = [
  { key: '\0', rangeEnd: '\0' },
  { key: '\0', rangeEnd: '\0' },
  { key: 'crowd-', rangeEnd: 'crowd.' },
  { key: 'counter-', rangeEnd: 'pair-2' },
  { key: 'register-1', rangeEnd: '' },
];

export class StreamWatcher extends ApiClient {
  private readonly watches = new Set<WatchedEvents>();
  private stream: WatchStream | null = null;
  private hasLeft = false;
  private lastId = 2n ** 60n;

  constructor(
    setup: ClientSetup,
    private readonly reference: ReferenceStore,
  ) {
    super(setup, 'root');
  }

  /** It waits for an event, or for the response to a request. */
  get isBehind(): boolean {
    const { stream, watches } = this;
    if (stream === null || stream.awaitsProgress || stream.created.size < watches.size) return true;
    return stream.cancelled.size > 0 || [...watches].some(({ isBehind }) => isBehind);
  }

  /** The first key in the range of each living watch. */
  get watchedKeys(): readonly string[] {
    return this.hasLeft ? [] : [...this.watches].map(({ wanted }) => wanted.key);
  }

  /** Ends its watches for good. */
  leave(): void {
    this.hasLeft = true;
    this.stream?.end();
  }

  protected *work(): Script {
    const { random } = this;
    this.run(this.keepStream());
    while (this.calling) {
      if (this.watches.size < WATCHES_MAX && random.chance(0.6)) this.add();
      else if (random.chance(0.6)) this.askProgress();
      else if (random.chance(0.8)) this.cancelOne();
      else this.stream?.end();
      yield* this.pause(random.exponential(PAUSE_MS));
    }
    yield* this.awaitNotifications();
    // As in etcd, a request gets no response while a watch is behind or in the future.
    do {
      this.askProgress();
      yield* this.pause(PAUSE_MS);
    } while (this.stream?.awaitsProgress === true);
  }

  /** A watch with `progressNotify` gets responses without events or requests, unless it starts in the future. */
  private *awaitNotifications(): Script {
    const since = this.world.now;
    const isWaiting = ({ wanted, notifiedAt, startRevision }: WatchedEvents): boolean =>
      wanted.progressNotify && notifiedAt < since && startRevision <= this.reference.revision;

    while ([...this.watches].some(isWaiting)) {
      if (this.world.now > since + NOTIFIED_WITHIN_MS) this.broken('gets no progress notification');
      yield* this.pause(PAUSE_MS);
    }
  }

  private *keepStream(): Script {
    while (!this.hasLeft) {
      // This renews the login.
      const { outcome } = yield* this.call('Range', encoded('Range', { key: 'a' }));
      if (outcome === 'ok') yield* waitFor((resume) => this.openStream(() => resume(null)));
      yield* this.pause(50);
    }
  }

  private openStream(onEnd: () => void): void {
    const end = (): void => {
      call.cancel();
      this.stream = null;
      this.after(0, onEnd);
    };
    const call: OpenCall = this.open('Watch', this.token, {
      response: (data) => this.takeResponse(stream, decode(WatchResponse, data)),
      ended: (failure) => {
        if (failure?.code === 'watch-interrupted')
          this.world.count('etcd watch: interrupted for a login');
        end();
      },
    });
    const stream: WatchStream = {
      call,
      end,
      readingMs: this.random.pick([0, 0, 5, 200]),
      created: new Map(),
      cancelled: new Set(),
      creating: [],
      compacted: new Set(),
      fragments: [],
      awaitsProgress: false,
      unread: 0,
    };
    this.stream = stream;
    if (this.hasLeft) end();
    else this.createMissing();
  }

  private add(): void {
    const { random, reference } = this;
    const wanted = {
      ...random.pick(RANGES),
      progressNotify: random.chance(0.5),
      filters: random.pick([[], [], [], [FilterType.NOPUT], [FilterType.NODELETE]]),
      prevKv: random.chance(0.2),
      fragment: random.chance(0.5),
    };
    const start = random.chance(0.4)
      ? 0
      : Math.max(1, reference.revision + random.pick([1, 30, -10, -200]));
    this.watches.add(new WatchedEvents(reference, wanted, start, this.name));
    this.createMissing();
  }

  private createMissing(): void {
    const { stream } = this;
    if (stream === null) return;
    const known = new Set([...stream.created.values(), ...stream.creating]);
    for (const watch of [...this.watches].filter((each) => !known.has(each))) {
      stream.creating.push(watch);
      watch.startRevision = watch.next;
      watch.askedAt = this.world.now;
      const watchId = this.random.chance(0.3) ? ++this.lastId : 0;
      const createRequest = { ...watch.wanted, startRevision: watch.next, watchId };
      stream.call.send(encoded('Watch', { createRequest }));
    }
  }

  private cancelOne(): void {
    const { stream } = this;
    if (stream === null || stream.created.size === 0) return;
    const watchId = this.random.pick([...stream.created.keys()]);
    stream.cancelled.add(watchId);
    stream.call.send(encoded('Watch', { cancelRequest: { watchId } }));
  }

  private askProgress(): void {
    const { stream } = this;
    if (stream === null) return;
    const hasBegun = ({ startRevision }: WatchedEvents): boolean =>
      startRevision <= this.reference.revision;
    const watches = [...stream.created.values()];
    stream.awaitsProgress = watches.length > 0 && [...this.watches].every(hasBegun);
    stream.call.send(encoded('Watch', { progressRequest: {} }));
  }

  private takeResponse(stream: WatchStream, response: WatchResponse): void {
    if (stream.unread++ === 0) this.run(this.read(stream));
    const { watchId, header } = response;
    const revision = header?.revision ?? 0;
    const [first] = stream.fragments;
    if (first !== undefined && (first.watchId !== watchId || response.events.length === 0)) {
      this.broken('got another response between two fragments');
    }
    if (response.created) this.takeCreated(stream, response);
    else if (response.canceled && stream.compacted.delete(watchId)) return;
    else if (watchId === ALL_WATCHES) {
      this.world.count('etcd watch: progress of all');
      stream.awaitsProgress = false;
      for (const watch of stream.created.values()) watch.took(revision, []);
    } else {
      const watch =
        stream.created.get(watchId) ?? this.broken(`got a response for the unknown id ${watchId}`);
      if (response.canceled) this.takeCanceled(stream, watch, response);
      else this.takeEvents(stream, watch, response);
    }
  }

  private takeCreated(
    stream: WatchStream,
    { watchId, header, canceled, cancelReason }: WatchResponse,
  ): void {
    const watch = stream.creating.shift() ?? this.broken('got a watch that it did not ask for');
    if (canceled && isTokenError(cancelReason)) {
      stream.end();
      return;
    }
    if (canceled) this.dropFor(watch, cancelReason);
    else if (stream.created.has(watchId)) this.broken(`got the id ${watchId} twice`);
    else {
      stream.created.set(watchId, watch);
      const wasCutOff = this.proxies.some(({ cutOffUntil }) => cutOffUntil >= watch.askedAt);
      watch.created(header?.revision ?? 0, wasCutOff);
    }
  }

  private takeCanceled(stream: WatchStream, watch: WatchedEvents, response: WatchResponse): void {
    const { watchId, compactRevision, cancelReason } = response;
    const wasAsked = stream.cancelled.delete(watchId);
    stream.created.delete(watchId);
    // A stream without watches gets no progress.
    if (stream.created.size === 0) stream.awaitsProgress = false;
    this.watches.delete(watch);
    if (compactRevision > 0) {
      this.world.count('etcd watch: compacted');
      watch.compacted(compactRevision);
      stream.compacted.add(watchId);
      if (!wasAsked) stream.call.send(encoded('Watch', { cancelRequest: { watchId } }));
    } else if (wasAsked && cancelReason === '')
      this.world.count('etcd watch: cancelled by the client');
    else this.dropFor(watch, cancelReason);
  }

  /** Only a limit may end a watch. */
  private dropFor(watch: WatchedEvents, reason: string): void {
    this.watches.delete(watch);
    if (!reason.includes('too many requests')) watch.broken(`was cancelled: "${reason}"`);
  }

  private takeEvents(stream: WatchStream, watch: WatchedEvents, response: WatchResponse): void {
    const { events, fragment, header } = response;
    if (fragment && !watch.wanted.fragment) watch.broken('got fragments, and did not allow them');
    const isSplittable = watch.wanted.fragment && events.length > 1;
    if (isSplittable && encode(WatchResponse, { events }).length > WATCH_CONFIG.fragmentBytesMax) {
      watch.broken('got a fragment that is too large');
    }
    stream.fragments.push(response);
    if (fragment) {
      this.world.count('etcd watch: fragment');
      return;
    }
    if (events.length === 0) this.world.count('etcd watch: progress of one');
    watch.notifiedAt = this.world.now;
    watch.took(
      header?.revision ?? 0,
      stream.fragments.splice(0).flatMap((part) => part.events),
    );
  }

  /** After the faults it reads at once. */
  private *read(stream: WatchStream): Script {
    while (stream.unread > 0) {
      if (this.calling && stream.readingMs > 0)
        yield* this.pause(this.random.exponential(stream.readingMs));
      stream.unread -= 1;
      stream.call.read();
    }
  }

  private broken(what: string): never {
    throw new PropertyBroken('etcd watch', `${this.name} ${what}`);
  }
}
