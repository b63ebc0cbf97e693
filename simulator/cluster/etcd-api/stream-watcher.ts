/**
 * A client with several watches on one stream. It creates and cancels them, asks for their progress, and may read slowly. Like etcd's
 * Go client, it creates one watch at a time, and continues all of them on a new stream if the old one ends.
 */
import { decode, encode, type Int64 } from '../../../core/protobuf/index.js';
import { FilterType, WatchResponse } from '../../../proto/generated/messages.js';
import { wantsLogin } from '../../../services/proxy/core/over-etcd/own-user.js';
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
import { TOO_MUCH_UNREAD, WATCH_CONFIG } from './messages.js';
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
  /** Its request was sent, and is not answered yet. */
  creating: WatchedEvents | null;
  /** The fragments so far of one response. */
  fragments: WatchResponse[];
  awaitsProgress: boolean;
  unread: number;
}

const ALL_WATCHES = -1;
const WATCHES_MAX = 4;
const PAUSE_MS = 300;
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
    this.askProgress();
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
      creating: null,
      fragments: [],
      awaitsProgress: false,
      unread: 0,
    };
    this.stream = stream;
    if (this.hasLeft) end();
    else this.createNext();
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
    this.createNext();
  }

  private createNext(): void {
    const { stream } = this;
    if (stream?.creating !== null) return;
    const created = new Set(stream.created.values());
    const watch = [...this.watches].find((each) => !created.has(each));
    if (watch === undefined) return;
    stream.creating = watch;
    const watchId = this.random.chance(0.3) ? ++this.lastId : 0;
    const createRequest = { ...watch.wanted, startRevision: watch.next, watchId };
    stream.call.send(encoded('Watch', { createRequest }));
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
    stream.awaitsProgress ||= stream.created.size > 0;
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
    const watch = stream.creating ?? this.broken('got a watch that it did not ask for');
    stream.creating = null;
    if (canceled && wantsLogin(cancelReason)) {
      stream.end();
      return;
    }
    if (canceled) this.dropFor(watch, cancelReason);
    else if (stream.created.has(watchId)) this.broken(`got the id ${watchId} twice`);
    else {
      stream.created.set(watchId, watch);
      watch.created(header?.revision ?? 0);
    }
    this.createNext();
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
    } else if (wasAsked && cancelReason === '')
      this.world.count('etcd watch: cancelled by the client');
    else this.dropFor(watch, cancelReason);
  }

  /** Only a limit may end a watch. */
  private dropFor(watch: WatchedEvents, reason: string): void {
    this.watches.delete(watch);
    if (reason === TOO_MUCH_UNREAD) this.world.count('etcd watch: cancelled for a slow client');
    else if (!reason.includes('too many requests')) watch.broken(`was cancelled: "${reason}"`);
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
