/**
 * Serves watches that have one login with a few streams (docs/decisions.md#shared-watches).
 * A *watch* is a request of the router, and a *watcher* is its counterpart at etcd.
 *
 * 1. Each watch creates a *live* watcher, which starts "from now on". So etcd checks the rights of each watch.
 * 2. If the group has an equal watcher, the watch joins that watcher, and cancels its own watcher.
 * 3. A watch that needs earlier events reads a *replay* watcher on another stream, until it has caught up. On the live
 *    stream, a watcher that is behind would make etcd drop all progress requests.
 * 4. If its client reads too slowly, the watch leaves its watchers. It starts again when the client has read.
 *
 * A replay stream takes no new watcher after its first progress request. etcd's answer names no watcher, so a later
 * watcher would take that answer as its own, and skip events.
 */
import { emptyReply, Outcome, type Reply } from '#core/envelope/frames.js';
import type { WatchCreateRequest } from '#proto/generated/messages.js';
import { check, checkEqual, checkSameMembers, sumOf } from '#core/invariants/checks.js';
import {
  readEventRevision,
  type EncodedEvent,
  type WatchUpdate,
} from '../../api/watches/watch-updates.js';
import { ALL_FILTERS, type MemberWatch, type Selection } from './member-watch.js';
import { EventMessage } from './messages.js';
import { Outbox } from './outbox.js';
import type { WatchPorts } from './ports.js';
import { SharedStream, type StreamOwner } from './shared-stream.js';

/** With this many replay streams, the newest is not sealed, and takes all further replays. */
const REPLAY_STREAMS_MAX = 6;
/**
 * A slow replay keeps its stream for itself only below this number of streams, so that some streams remain for other
 * replays.
 */
const SLOW_REPLAY_STREAMS_MAX = 4;

type Stream = SharedStream<Watcher>;

interface Watcher {
  /** A `check` gets no events. It only lets etcd check the rights of a watch that will join a live watcher. */
  kind: 'live' | 'check' | 'replay';
  /** Equal watchers have the same name. */
  readonly name: string;
  readonly selection: Selection;
  readonly stream: Stream;
  readonly watches: Set<MemberWatch>;
  /**
   * The revision from which the watcher will send events. It has sent none of those yet. 0 means "from now on", until
   * etcd confirms the watcher.
   */
  nextRevision: number;
  isConfirmed: boolean;
}

export class WatchGroup implements StreamOwner<Watcher> {
  readonly token: string;
  readonly address: string;
  readonly outbox: Outbox;
  readonly #ports: WatchPorts;
  readonly #onEnded: (watch: MemberWatch) => void;
  /** A watch without a live watcher is *detached*. It is attached again when its client reads. */
  readonly #liveWatchers = new Map<MemberWatch, Watcher>();
  readonly #replayWatchers = new Map<MemberWatch, Watcher>();
  /** By name: the confirmed live watchers, and the replay watchers that have sent nothing yet. */
  readonly #joinable = new Map<string, Watcher>();
  #liveStream: Stream | null = null;
  readonly #replayStreams = new Set<Stream>();
  /** The replay stream that takes new watchers. The others are *sealed*. */
  #unsealedStream: Stream | null = null;

  constructor(
    token: string,
    address: string,
    ports: WatchPorts,
    onEnded: (watch: MemberWatch) => void,
  ) {
    this.token = token;
    this.address = address;
    this.outbox = new Outbox(ports, address, () => {
      for (const stream of this.#streams) stream.updateReading();
    });
    this.#ports = ports;
    this.#onEnded = onEnded;
  }

  /** Asks etcd for what the watch needs next. Call it for a new watch, and after each grant. */
  serve(watch: MemberWatch): void {
    const replay = this.#replayWatchers.get(watch);
    if (!watch.hasCredit && replay === undefined) return;
    const live = this.#liveWatchers.get(watch);
    if (live === undefined) {
      this.#liveStream ??= new SharedStream(this.#ports, this);
      this.#join(watch, this.#createWatcher('live', this.#liveStream, watch.selection, 0));
    } else if (watch.awaitsProgress) live.stream.requestProgress();
    if (watch.hasCredit) replay?.stream.read(true);
  }

  end(watch: MemberWatch, result: Reply): void {
    this.#forget(watch);
    this.outbox.add(watch.connection, { ...result, id: watch.id });
  }

  /** Cancels all calls permanently. The caller must then end all watches. */
  stop(): void {
    for (const stream of this.#streams) stream.stop();
  }

  /** Detaches the watch if its client is too slow, and repeats its progress request. Call it after `tick`. */
  tickWatch(watch: MemberWatch, nowMs: number, isMemoryNeeded: boolean): void {
    if (watch.dropIfSlow(nowMs, isMemoryNeeded)) this.#detach(watch);
    else if (watch.awaitsProgress) this.serve(watch);
  }

  /** Ends the waits for memory that cannot succeed, and asks etcd whether the replays are complete. */
  tick(nowMs: number): void {
    for (const stream of this.#streams) stream.limitWait(nowMs);
    this.#liveStream?.forgetProgressRequest();
    if (!this.#ports.hasOrderedProgress) {
      for (const stream of this.#replayStreams) stream.releaseUnusedMemory(nowMs);
      return;
    }
    for (const stream of this.#replayStreams) {
      // etcd's answer does not say which watchers it covers. So no watcher may be created after the request.
      if (!this.#trySeal(stream, REPLAY_STREAMS_MAX) || !stream.isConfirmed) continue;
      stream.forgetProgressRequest();
      stream.requestProgress();
    }
  }

  prepare(watcher: Watcher): Partial<WatchCreateRequest> {
    const { kind, name, selection, nextRevision } = watcher;
    if (kind === 'replay') return { ...selection, startRevision: nextRevision };
    if (!this.#joinable.has(name)) return selection;
    watcher.kind = 'check';
    return { ...selection, filters: ALL_FILTERS };
  }

  created(watcher: Watcher, revision: number): void {
    watcher.isConfirmed = true;
    watcher.nextRevision ||= revision + 1;
    if (watcher.kind === 'live' && !this.#joinable.has(watcher.name))
      this.#joinable.set(watcher.name, watcher);
    if (watcher.kind === 'replay') return;
    for (const watch of watcher.watches) this.#admit(watch, watcher, revision);
  }

  received(watcher: Watcher, events: readonly EncodedEvent[], revision: number): void {
    const seen = { ...this.#ports.seen(), seenRevision: revision };
    const whole = new EventMessage(events, seen);
    watcher.nextRevision = Math.max(watcher.nextRevision, whole.nextRevision);
    const messagesByStart = new Map([[whole.firstRevision, whole]]);
    for (const watch of watcher.watches) {
      if (!this.#readsFrom(watch, watcher) || watch.nextRevision >= whole.nextRevision) continue;
      const start = Math.max(watch.nextRevision, whole.firstRevision);
      let message = messagesByStart.get(start);
      if (message === undefined) {
        const unseen = events.filter((event) => readEventRevision(event) >= start);
        message = new EventMessage(unseen, seen);
        messagesByStart.set(start, message);
      }
      if (!watch.offer(message)) this.#detach(watch);
    }
    if (watcher.kind === 'replay') this.#continueReplay(watcher);
  }

  progressed(watcher: Watcher, revision: number, isNotification: boolean): void {
    const isReliable = isNotification || this.#ports.hasOrderedProgress;
    for (const watch of watcher.watches) {
      if (isReliable && !this.#readsFrom(watch, watcher)) continue;
      if (isReliable) watch.advance(revision);
      watch.reportProgress(revision, isNotification);
    }
    if (watcher.kind === 'replay') this.#continueReplay(watcher);
  }

  canceled(watcher: Watcher, { compactRevision, payload }: WatchUpdate): void {
    this.#closeToJoins(watcher);
    for (const watch of watcher.watches) {
      const result = { ...emptyReply(watch.id, Outcome.ok), payload };
      const isRefusal = compactRevision === 0;
      if (isRefusal) {
        this.#forget(watch);
        this.outbox.add(watch.connection, result, () =>
          this.#ports.replyRefused(result, this.token, watch.isNew),
        );
      } else if (watch.hasQueue || watch.nextRevision >= compactRevision) {
        // The watch has messages to send first, or it does not need the compacted revisions.
        this.#detach(watch);
        this.serve(watch);
      } else this.end(watch, result);
    }
  }

  failed(watcher: Watcher, result: Reply): void {
    // Some watches of a live watcher may start after the revision that is too large. Their replays show which watches
    // need that revision.
    if (watcher.kind === 'live' && result.code === 'response-too-large')
      this.#attachAgain([...watcher.watches]);
    else for (const watch of watcher.watches) this.end(watch, result);
  }

  canResume(stream: Stream): boolean {
    return stream !== this.#liveStream;
  }

  overflowed(stream: Stream): void {
    if (this.canResume(stream)) {
      this.#trySeal(stream, SLOW_REPLAY_STREAMS_MAX);
      return;
    }
    this.#attachAgain([...this.#liveWatchers.keys()]);
  }

  /** `watches` are the open watches of this group. */
  checkInvariants(watches: readonly MemberWatch[]): void {
    this.outbox.checkInvariants();
    for (const watch of watches) {
      watch.checkInvariants();
      if (watch.hasCredit || this.#replayWatchers.has(watch))
        check('a watch that can read has a live watcher', this.#liveWatchers.has(watch));
    }

    const joins = [...this.#liveWatchers, ...this.#replayWatchers];
    const watchers = [...new Set(joins.map(([, watcher]) => watcher))];
    const joinCount = sumOf(watchers, (watcher) => watcher.watches.size);
    checkEqual('a watcher has only the watches that joined it', joinCount, joins.length);
    for (const [watch, watcher] of joins)
      check('a joined watch is open', watches.includes(watch) && watcher.watches.has(watch));
    for (const watcher of this.#joinable.values())
      check('a joinable watcher has watches', watchers.includes(watcher));

    const used = watchers.map(({ stream }) => stream);
    checkSameMembers('a group has the streams of its watchers', this.#streams, used);
    check(
      'the unsealed stream is open',
      this.#unsealedStream === null || used.includes(this.#unsealedStream),
    );
    for (const stream of this.#streams)
      stream.checkInvariants(watchers.filter((watcher) => watcher.stream === stream));
  }

  /**
   * A live watcher cannot resume. So these watches get new watchers, and replays fetch the events that the watches have
   * missed.
   */
  #attachAgain(watches: readonly MemberWatch[]): void {
    for (const watch of watches) this.#leave(watch, this.#liveWatchers);
    for (const watch of watches) this.serve(watch);
  }

  get #streams(): Stream[] {
    return [this.#liveStream, ...this.#replayStreams].filter((stream) => stream !== null);
  }

  /** etcd has created `own` for this watch, so the watch has the right to its keys. */
  #admit(watch: MemberWatch, own: Watcher, revision: number): void {
    const live = this.#joinable.get(own.name);
    if (live !== own) this.#leave(watch, this.#liveWatchers);
    if (live === undefined) {
      // The equal watcher has ended during the check.
      this.serve(watch);
      return;
    }
    this.#join(watch, live);
    watch.startAfter(Math.max(revision, live.nextRevision - 1));
    // Only etcd knows whether the start of a new watch is compacted.
    const startsInPast = watch.isNew && watch.nextRevision <= revision;
    if (!startsInPast && watch.nextRevision >= live.nextRevision)
      this.#leave(watch, this.#replayWatchers);
    else if (!this.#replayWatchers.has(watch)) this.#startReplay(watch);
    // This does not wait for the replay, because etcd's Go client resumes its watches one after the other.
    watch.confirm(revision);
  }

  #startReplay(watch: MemberWatch): void {
    const { selection, nextRevision } = watch;
    let replay = this.#joinable.get(nameOf(selection, nextRevision));
    if (replay === undefined) {
      this.#unsealedStream ??= new SharedStream(this.#ports, this);
      this.#replayStreams.add(this.#unsealedStream);
      replay = this.#createWatcher('replay', this.#unsealedStream, selection, nextRevision);
      this.#joinable.set(replay.name, replay);
    }
    this.#join(watch, replay);
  }

  /** Moves the watches that have caught up to their live watcher. Pauses the stream if that delays nobody. */
  #continueReplay(replay: Watcher): void {
    const { watches, stream } = replay;
    this.#closeToJoins(replay);
    for (const watch of watches) {
      const live = this.#liveWatchers.get(watch);
      if (live === undefined) throw new Error('a watch has a replay, but no live watcher');
      if (live.isConfirmed && watch.nextRevision >= live.nextRevision)
        this.#leave(watch, this.#replayWatchers);
    }
    const isUnread =
      stream.size === 1 && watches.size > 0 && [...watches].every(({ hasQueue }) => hasQueue);
    if (!isUnread) return;
    // A progress request may have sealed more streams than slow replays may keep.
    const isAmongOldest = [...this.#replayStreams].indexOf(stream) + 1 < SLOW_REPLAY_STREAMS_MAX;
    if (isAmongOldest && this.#trySeal(stream, SLOW_REPLAY_STREAMS_MAX)) stream.read(false);
  }

  /** Returns whether the replay stream is sealed now. */
  #trySeal(stream: Stream, streamsMax: number): boolean {
    if (stream === this.#unsealedStream && this.#replayStreams.size < streamsMax)
      this.#unsealedStream = null;
    return stream !== this.#unsealedStream;
  }

  /** During its replay, a watch ignores its live watcher. */
  #readsFrom(watch: MemberWatch, watcher: Watcher): boolean {
    return watcher.kind === 'replay' || !this.#replayWatchers.has(watch);
  }

  #createWatcher(
    kind: Watcher['kind'],
    stream: Stream,
    selection: Selection,
    nextRevision: number,
  ): Watcher {
    const name = nameOf(selection, nextRevision);
    const watches = new Set<MemberWatch>();
    const watcher = { kind, name, selection, stream, watches, nextRevision, isConfirmed: false };
    stream.add(watcher);
    return watcher;
  }

  #join(watch: MemberWatch, watcher: Watcher): void {
    watcher.watches.add(watch);
    (watcher.kind === 'replay' ? this.#replayWatchers : this.#liveWatchers).set(watch, watcher);
  }

  /** A watcher ends with its last watch, and a stream with its last watcher. */
  #leave(watch: MemberWatch, watchers: Map<MemberWatch, Watcher>): void {
    const watcher = watchers.get(watch);
    if (watcher === undefined) return;
    const { watches, stream } = watcher;
    watchers.delete(watch);
    watches.delete(watch);
    if (watches.size > 0) return;
    this.#closeToJoins(watcher);
    stream.remove(watcher);
    if (stream.size > 0) return;
    this.#replayStreams.delete(stream);
    if (stream === this.#liveStream) this.#liveStream = null;
    if (stream === this.#unsealedStream) this.#unsealedStream = null;
  }

  #closeToJoins(watcher: Watcher): void {
    if (this.#joinable.get(watcher.name) === watcher) this.#joinable.delete(watcher.name);
  }

  #detach(watch: MemberWatch): void {
    this.#leave(watch, this.#replayWatchers);
    this.#leave(watch, this.#liveWatchers);
  }

  #forget(watch: MemberWatch): void {
    this.#detach(watch);
    watch.dropQueue();
    this.#onEnded(watch);
  }
}

function nameOf({ key, rangeEnd, filters, prevKv }: Selection, startRevision: number): string {
  return [startRevision, prevKv, filters.join(), key.length, key, rangeEnd].join(' ');
}
