/**
 * Serves watches that have one login with a few streams.
 * A *watch* is a request of the router, and a *watcher* is its counterpart at etcd.
 *
 * 1. Each watch creates a *live* watcher, which starts "from now on". So etcd checks the rights of each watch.
 * 2. If the group has an equal watcher, the watch joins that watcher, and cancels its own watcher.
 * 3. A watch that needs earlier events reads a *replay* watcher on another stream, until it has caught up. On the live
 *    stream, a watcher that is behind would make etcd drop all progress requests.
 * 4. If its client reads too slowly, the watch leaves its watchers. It starts again when the client has read.
 *
 * If the proxy passed each watch on, etcd would send a value of 1 MB to 4,000 watches as 4 GB.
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
import { ReplayStreams } from './replay-streams.js';
import { SharedStream, type StreamOwner } from './shared-stream.js';

/** As a start revision, this lets etcd start a watcher after its current revision. */
const FROM_NOW = 0;

type Stream = SharedStream<Watcher>;

type WatcherKind =
  /** Gets the events from now on. Other watches can join it after etcd has confirmed it. */
  | 'live'
  /**
   * Gets no events, and ends with etcd's confirmation. It only lets etcd check the rights of a watch. A live watcher
   * becomes a check if an equal watcher can be joined at the moment when its request is sent (`prepare`).
   */
  | 'check'
  /** Gets earlier events. Other watches can join it until it delivers its first events or progress. */
  | 'replay';

interface Watcher {
  kind: WatcherKind;
  /** Equal watchers have the same name. */
  readonly name: string;
  readonly selection: Selection;
  readonly stream: Stream;
  readonly watches: Set<MemberWatch>;
  /** The watcher has sent no event from this revision on. Only a replay knows it before the confirmation. */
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
  readonly #replayStreams = new ReplayStreams<Watcher>();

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
    if (live === undefined) this.#attach(watch);
    else if (watch.awaitsProgress) live.stream.requestProgress();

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

    if (this.#ports.hasOrderedProgress) this.#replayStreams.requestProgress();
    else for (const stream of this.#replayStreams.all) stream.releaseUnusedMemory(nowMs);
  }

  // The streams call the methods from here to `overflowed`. `StreamOwner` describes them.

  prepare(watcher: Watcher): Partial<WatchCreateRequest> {
    const { kind, name, selection, nextRevision } = watcher;
    if (kind === 'replay') return { ...selection, startRevision: nextRevision };
    if (!this.#joinable.has(name)) return selection;

    // The watch will join the equal watcher, so etcd need not send the same events twice.
    watcher.kind = 'check';
    return { ...selection, filters: ALL_FILTERS };
  }

  created(watcher: Watcher, revision: number): void {
    watcher.isConfirmed = true;
    if (watcher.nextRevision === FROM_NOW) watcher.nextRevision = revision + 1;
    if (watcher.kind === 'replay') return;

    const isFirstOfItsName = watcher.kind === 'live' && !this.#joinable.has(watcher.name);
    if (isFirstOfItsName) this.#joinable.set(watcher.name, watcher);
    for (const watch of watcher.watches) this.#admit(watch, watcher, revision);
  }

  received(watcher: Watcher, events: readonly EncodedEvent[], revision: number): void {
    const seen = { ...this.#ports.seen(), seenRevision: revision };
    const whole = new EventMessage(events, seen);
    watcher.nextRevision = Math.max(watcher.nextRevision, whole.nextRevision);

    // A watch may have some of these events already. Watches that need the same events share one message.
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

      const isAccepted = watch.offer(message);
      if (!isAccepted) this.#detach(watch);
    }

    if (watcher.kind === 'replay') this.#continueReplay(watcher);
  }

  /**
   * An older etcd may answer a progress request before it has sent the events. Such an unreliable answer advances no
   * watch. It only lets each watch report the position that it already has, which is safe even during a replay.
   */
  progressed(watcher: Watcher, revision: number, isNotification: boolean): void {
    const isReliable = isNotification || this.#ports.hasOrderedProgress;
    for (const watch of watcher.watches) {
      if (isReliable) {
        if (!this.#readsFrom(watch, watcher)) continue;
        watch.advance(revision);
      }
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
      } else {
        this.end(watch, result);
      }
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
    if (this.canResume(stream)) this.#replayStreams.trySealSlow(stream);
    else this.#attachAgain([...this.#liveWatchers.keys()]);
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
    this.#replayStreams.checkInvariants(used);
    for (const stream of this.#streams)
      stream.checkInvariants(watchers.filter((watcher) => watcher.stream === stream));
  }

  /** Gives the watch a live watcher of its own. `#admit` continues when etcd has confirmed that watcher. */
  #attach(watch: MemberWatch): void {
    this.#liveStream ??= new SharedStream(this.#ports, this);
    const own = this.#createWatcher('live', this.#liveStream, watch.selection, FROM_NOW);
    this.#join(watch, own);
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
    return [this.#liveStream, ...this.#replayStreams.all].filter((stream) => stream !== null);
  }

  /**
   * Joins a watch to the shared live watcher, without a gap or a duplicate. etcd has created `own` for this watch at
   * `revision`, so the watch has the right to its keys.
   *
   * Suppose that `revision` is 20, and that the live watcher will send the events from revision 18 on.
   * 1. A watch "from now on" starts at 21, or later if its client may know more. `received` skips 18 to 20 for it.
   * 2. A watch that resumes at 19 gets all its events from the live watcher too.
   * 3. A watch that starts or resumes at 15 would miss 15 to 17. So it reads a replay first.
   * 4. A new watch that starts at 19 also reads a replay, because only etcd knows whether 19 is compacted.
   */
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

    const mayBeCompacted = watch.isNew && watch.nextRevision <= revision;
    const needsReplay = mayBeCompacted || watch.nextRevision < live.nextRevision;
    if (!needsReplay) this.#leave(watch, this.#replayWatchers);
    else if (!this.#replayWatchers.has(watch)) this.#startReplay(watch);

    // This does not wait for the replay, because etcd's Go client resumes its watches one after the other.
    watch.confirm(revision);
  }

  #startReplay(watch: MemberWatch): void {
    const { selection, nextRevision } = watch;
    let replay = this.#joinable.get(nameOf(selection, nextRevision));
    if (replay === undefined) {
      const stream = this.#replayStreams.forNewWatcher(this.#ports, this);
      replay = this.#createWatcher('replay', stream, selection, nextRevision);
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
      const hasCaughtUp = live.isConfirmed && watch.nextRevision >= live.nextRevision;
      if (hasCaughtUp) this.#leave(watch, this.#replayWatchers);
    }

    const isUnread =
      stream.size === 1 && watches.size > 0 && [...watches].every(({ hasQueue }) => hasQueue);
    if (isUnread) this.#replayStreams.tryPause(stream);
  }

  /** During its replay, a watch ignores its live watcher. */
  #readsFrom(watch: MemberWatch, watcher: Watcher): boolean {
    return watcher.kind === 'replay' || !this.#replayWatchers.has(watch);
  }

  #createWatcher(
    kind: WatcherKind,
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
    if (watcher.kind === 'replay') this.#replayWatchers.set(watch, watcher);
    else this.#liveWatchers.set(watch, watcher);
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
