/**
 * The streams on which a `WatchGroup` replays earlier events. At most one of them takes new watchers. The others are
 * *sealed*. Each seal makes the next replay open another stream, so seals are limited.
 */
import { check } from '#core/invariants/checks.js';
import type { WatchPorts } from './ports.js';
import { SharedStream, type StreamOwner } from './shared-stream.js';

/** With this many sealed streams, one further stream takes all new replays. */
const SEALED_STREAMS_MAX = 5;
/** Slow replays may keep only this many streams for themselves, so that some streams remain for other replays. */
const SLOW_STREAMS_MAX = 3;

export class ReplayStreams<Watcher> {
  readonly #streams = new Set<SharedStream<Watcher>>();
  #unsealed: SharedStream<Watcher> | null = null;

  /** The oldest stream comes first. */
  get all(): ReadonlySet<SharedStream<Watcher>> {
    return this.#streams;
  }

  /** Returns the unsealed stream, and opens it if there is none. */
  forNewWatcher(ports: WatchPorts, owner: StreamOwner<Watcher>): SharedStream<Watcher> {
    this.#unsealed ??= new SharedStream(ports, owner);
    this.#streams.add(this.#unsealed);
    return this.#unsealed;
  }

  delete(stream: SharedStream<Watcher>): void {
    this.#streams.delete(stream);
    if (stream === this.#unsealed) this.#unsealed = null;
  }

  /**
   * Asks etcd whether the replays are complete. Only a sealed stream may ask, because etcd's answer names no watcher:
   * 1. The stream asks, and etcd prepares the answer "all watchers have revision 100".
   * 2. A new watcher starts at revision 50, and its confirmation overtakes that answer.
   * 3. The new watcher would take the answer as its own, and skip the revisions 50 to 100.
   */
  requestProgress(): void {
    for (const stream of this.#streams) {
      const isSealed = this.#trySeal(stream, SEALED_STREAMS_MAX);
      if (!isSealed || !stream.isConfirmed) continue;
      stream.forgetProgressRequest();
      stream.requestProgress();
    }
  }

  /** Keeps new replays away from a slow stream, if the limit allows it. Returns whether the stream is sealed now. */
  trySealSlow(stream: SharedStream<Watcher>): boolean {
    return this.#trySeal(stream, SLOW_STREAMS_MAX);
  }

  /** Pauses a stream whose clients do not read, if it may be sealed as a slow stream. */
  tryPause(stream: SharedStream<Watcher>): void {
    // Progress requests may have sealed more streams than slow replays may keep. So only the oldest may pause.
    const olderStreams = [...this.#streams].indexOf(stream);
    if (olderStreams >= SLOW_STREAMS_MAX) return;
    if (this.trySealSlow(stream)) stream.read(false);
  }

  /** `used` are the streams that have watchers. */
  checkInvariants(used: readonly SharedStream<Watcher>[]): void {
    check('the unsealed stream is open', this.#unsealed === null || used.includes(this.#unsealed));
  }

  /** Returns whether the stream is sealed now. */
  #trySeal(stream: SharedStream<Watcher>, sealedMax: number): boolean {
    if (stream === this.#unsealed && this.#streams.size <= sealedMax) this.#unsealed = null;
    return stream !== this.#unsealed;
  }
}
