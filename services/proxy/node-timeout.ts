/**
 * Decides how long a node may be silent before health tracking counts it as failed. The setting NODE_SILENCE chooses
 * between a fixed timeout and one that adapts to the measured delays. All times are milliseconds.
 */
import { STATE_INTERVAL_MS } from '#core/envelope/frames.js';
import * as detection from '#core/failure-detector/index.js';

const TICK_INTERVAL_MS = 50;

/** A node sends its state at a fixed interval, and replies at any time. */
type MessageKind = 'state' | 'replies';

export interface NodeTimeout {
  /** How long the node may be silent. */
  readonly timeoutMs: number;
  /** The extra time that the node's replies may take, compared with a quiet local network. */
  readonly slackMs: number;
  /** When `isAlive` must be called again if no message arrives. */
  readonly checkAt: number;
  /** How long a silent node keeps its running watches, if that is longer than its timeout. */
  readonly watchTimeoutMs?: number;
  /** When `tick` is due. Only a timeout that counts the router's ticks has `tickAt` and `tick`. */
  readonly tickAt?: number;
  tick?(now: number): void;
  /** Starts the timeout for a new connection. */
  start(now: number): void;
  recordMessage(kind: MessageKind, now: number): void;
  /** Records how long the node took for a linearizable read. */
  recordReadLatency(ms: number): void;
  /** Advances the timeout to `now`, and returns false if it has expired. */
  isAlive(now: number): boolean;
  /**
   * Returns how long a leader must be silent before writes go through a follower. If the leader has failed, its
   * followers have noticed by then. An adaptive timeout ignores `backoffFactor`, because it grows by itself.
   */
  unreachableAfterMs(backoffFactor: number): number;
  /** Whether a node that has missed an election counts as failed after `silentMs`, even before its timeout. */
  hasFailedAfterElection(silentMs: number): boolean;
}

export class FixedTimeout implements NodeTimeout {
  readonly timeoutMs: number;
  readonly slackMs = 0;
  checkAt = -Infinity;
  readonly #unreachableFactor: number;

  constructor(timeoutMs: number, unreachableFactor: number) {
    this.timeoutMs = timeoutMs;
    this.#unreachableFactor = unreachableFactor;
  }

  start(now: number): void {
    this.recordMessage('state', now);
  }

  recordMessage(_kind: MessageKind, now: number): void {
    this.checkAt = now + this.timeoutMs;
  }

  recordReadLatency(): void {
    // A fixed timeout does not depend on the latency.
  }

  isAlive(now: number): boolean {
    return now < this.checkAt;
  }

  unreachableAfterMs(backoffFactor: number): number {
    return this.#unreachableFactor * this.timeoutMs * backoffFactor;
  }

  hasFailedAfterElection(): boolean {
    return false;
  }
}

/**
 * For a node that only answers polls, such as a member of etcd. A busy proxy sends its polls late,
 * and needs several turns of its event loop to read an answer. So only ticks count the silence, and each tick counts
 * at most one interval.
 */
export class PolledTimeout extends FixedTimeout {
  /** Moving a watch makes etcd replay its events, and may need a new login. Waiting for a short stall is cheaper. */
  readonly watchTimeoutMs = 2_000;
  #silentMs = 0;
  #countedAt = 0;

  get tickAt(): number {
    return this.#countedAt + TICK_INTERVAL_MS;
  }

  tick(now: number): void {
    this.#silentMs += Math.min(now - this.#countedAt, TICK_INTERVAL_MS);
    this.#countedAt = now;
    if (this.#silentMs >= this.timeoutMs) this.checkAt = now;
  }

  override recordMessage(_kind: MessageKind, now: number): void {
    this.#silentMs = 0;
    this.#countedAt = now;
    this.checkAt = Infinity;
  }
}

/** Uses the failure detector with which followers watch their leader (docs/decisions.md#failure-detection). */
export class AdaptiveTimeout implements NodeTimeout {
  readonly #detector = detection.newDetector(STATE_INTERVAL_MS);
  /** The latency of a read if no process pauses: a round trip to the node, and perhaps one on to the leader. */
  #readLatencyMs = 0;

  get timeoutMs(): number {
    return STATE_INTERVAL_MS + this.#detector.marginMs;
  }

  get slackMs(): number {
    return 2 * (this.#readLatencyMs + this.#detector.meanMs);
  }

  get checkAt(): number {
    return this.#detector.checkAt ?? -Infinity;
  }

  start(now: number): void {
    // Discard the measurements of the previous connection.
    detection.stopWatching(this.#detector);
    detection.forget(this.#detector);
    detection.ignoreBurst(this.#detector, now);
    this.recordMessage('state', now);
  }

  recordMessage(kind: MessageKind, now: number): void {
    // A node that has just connected is busy catching up, so its first delays are not typical.
    if (now < this.#detector.settledAt) detection.forget(this.#detector);
    detection.clearSuspicion(this.#detector, now, detection.DETECTOR_RULES);
    // Replies have no regular interval, so they only prove that the node is alive.
    const intervalMs = kind === 'state' ? STATE_INTERVAL_MS : null;
    detection.recordMessage(this.#detector, intervalMs, now, detection.DETECTOR_RULES);
  }

  recordReadLatency(ms: number): void {
    this.#readLatencyMs = detection.nextRoundTrip(this.#readLatencyMs, ms);
  }

  isAlive(now: number): boolean {
    detection.check(this.#detector, now, detection.DETECTOR_RULES);
    // The detector clears `checkAt` when it suspects the node.
    return this.#detector.checkAt !== null;
  }

  unreachableAfterMs(): number {
    return this.timeoutMs + this.#detector.marginMs / 2;
  }

  hasFailedAfterElection(silentMs: number): boolean {
    return silentMs >= detection.MARGIN_MS_MIN;
  }
}
