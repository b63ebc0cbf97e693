/** When a silent node counts as failed: after a fixed time, or after one that follows the measured delays. */
import { STATE_EVERY_MS } from '../../../core/session/frames.js';
import * as detection from '../../../core/failure-detector/index.js';

/** All times are in ms. */
export interface NodeSilence {
  /** For how long the node may be silent. */
  readonly timeoutMs: number;
  /** By how much more than on a quiet local network its answers may be late. */
  readonly slackMs: number;
  /** When `isFresh` may change if no message arrives. */
  readonly checkAt: number;
  /** A new connection is open. */
  connected(now: number): void;
  /** A message has arrived. `isState`: it is the node's state, which it sends regularly. */
  heard(isState: boolean, now: number): void;
  /** It has answered a linearizable read after this time. */
  readTook(ms: number): void;
  /** Call it at `checkAt` at the latest. */
  isFresh(now: number): boolean;
  /** After this silence of a leader, its followers have noticed if it is gone. So writes may go through one of them. */
  outOfReachMs(patience: number): number;
  /** Whether this silence is enough to give the node up, if the others have just elected a leader without it. */
  isGoneAfterElection(silentMs: number): boolean;
}

export class FixedSilence implements NodeSilence {
  readonly timeoutMs: number;
  readonly slackMs = 0;
  checkAt = -Infinity;
  readonly #outOfReachFactor: number;

  constructor(timeoutMs: number, outOfReachFactor: number) {
    this.timeoutMs = timeoutMs;
    this.#outOfReachFactor = outOfReachFactor;
  }

  connected(now: number): void {
    this.heard(false, now);
  }

  heard(_: boolean, now: number): void {
    this.checkAt = now + this.timeoutMs;
  }

  readTook(): void {
    // Nothing adapts.
  }

  isFresh(now: number): boolean {
    return now < this.checkAt;
  }

  outOfReachMs(patience: number): number {
    return this.#outOfReachFactor * this.timeoutMs * patience;
  }

  isGoneAfterElection(): boolean {
    return false;
  }
}

export class AdaptiveSilence implements NodeSilence {
  readonly #detector = detection.newDetector(STATE_EVERY_MS);
  /** What a read takes if no process pauses: the way from here to the node, and from there to the leader. */
  #readMs = 0;

  get timeoutMs(): number {
    return STATE_EVERY_MS + this.#detector.marginMs;
  }

  get slackMs(): number {
    return 2 * (this.#readMs + this.#detector.meanMs);
  }

  get checkAt(): number {
    return this.#detector.checkAt ?? -Infinity;
  }

  connected(now: number): void {
    detection.stopWatching(this.#detector);
    detection.forget(this.#detector);
    detection.settle(this.#detector, now);
    this.heard(true, now);
  }

  heard(isState: boolean, now: number): void {
    // A node that has just come back is busy catching up.
    if (now < this.#detector.settledAt) detection.forget(this.#detector);
    detection.acquit(this.#detector, now, detection.DETECTOR_RULES);
    detection.hear(this.#detector, isState ? STATE_EVERY_MS : null, now, detection.DETECTOR_RULES);
  }

  readTook(ms: number): void {
    this.#readMs = detection.nextRoundTrip(this.#readMs, ms);
  }

  isFresh(now: number): boolean {
    detection.check(this.#detector, now, detection.DETECTOR_RULES);
    return this.#detector.checkAt !== null;
  }

  outOfReachMs(): number {
    return this.timeoutMs + this.#detector.marginMs / 2;
  }

  isGoneAfterElection(silentMs: number): boolean {
    return silentMs >= detection.MARGIN_MS_MIN;
  }
}
