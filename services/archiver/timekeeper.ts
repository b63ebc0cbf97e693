/**
 * Decides the times in an archive. A restore of a time returns the state of the last stamp before that time,
 * so a wrong stamp is a wrong restore. A time therefore counts only while the clocks agree.
 * Any other time is `UNKNOWN_TIME`, which a restore refuses.
 */
import { UNKNOWN_TIME } from './archive.js';
import { cluster, type ClusterIdentity, type Host, type Steps } from './ports.js';

/** Two clocks agree if they differ by at most this. */
const SKEW_MS_MAX = 500;
/** A time may be late by this much, because a commit or a message was slow. */
export const DELAY_MS_MAX = 5_000;
/** Two readings that each agree with a third clock differ by at most this. A larger difference is a jump. */
const JITTER_MS_MAX = 2 * SKEW_MS_MAX;

export interface Probe extends ClusterIdentity {
  /** The offset to add to `Host.now` to get ms since 1970, or null if our clock and the proxy's clock disagree. */
  readonly offsetMs: number | null;
}

/** Reads the cluster's identity, and compares our clock with that of the proxy. */
export function* probe(host: Host): Steps<Probe> {
  const sentAt = host.now();
  const identity = yield* cluster('identify');
  const wallMs = host.wallClock();
  const now = host.now();
  const roundTripMs = now - sentAt;
  const aheadMs = wallMs - identity.clockMs;
  const agrees = aheadMs >= -SKEW_MS_MAX && aheadMs <= SKEW_MS_MAX + roundTripMs;
  return { ...identity, offsetMs: agrees ? wallMs - now : null };
}

/**
 * The known times that this class returns never decrease. All parameters that end with `At` are values of `Host.now`.
 */
export class Timekeeper {
  #highestMs: number;
  /** No revision that is still to come was committed before this time. */
  #completeMs: number;
  #offsetMs: number | null = null;
  #proxyAgrees = false;
  /**
   * True if the leader's clock agrees with ours. Only a revision shows the leader's clock, so the value stays until the
   * next revision.
   */
  #leaderAgrees = true;
  #hasJumped = false;

  /** `timeMs` is the time of the archive's end. */
  constructor(timeMs: number) {
    this.#highestMs = timeMs;
    this.#completeMs = timeMs;
  }

  get clocksAgree(): boolean {
    return this.#proxyAgrees && this.#leaderAgrees;
  }

  /** Returns false if the clocks have gone back behind the archive's end. Only a new series can have such times. */
  setClock(offsetMs: number | null, now: number): boolean {
    this.#proxyAgrees = offsetMs !== null;
    if (offsetMs === null) return true;
    if (this.#offsetMs !== null)
      this.#hasJumped ||= Math.abs(offsetMs - this.#offsetMs) > JITTER_MS_MAX;
    this.#offsetMs = offsetMs;
    return !isBehind(now + offsetMs, this.#highestMs);
  }

  /**
   * Returns the time of the next revision: the leader's time, as in the history, or else the time of the revision's
   * arrival if that time is precise enough.
   */
  stamp(leaderMs: number | null, receivedAt: number): number {
    if (!this.#proxyAgrees || this.#offsetMs === null || this.#hasJumped) return UNKNOWN_TIME;
    const receivedMs = receivedAt + this.#offsetMs;
    if (leaderMs !== null)
      this.#leaderAgrees =
        leaderMs >= this.#completeMs - DELAY_MS_MAX && leaderMs <= receivedMs + SKEW_MS_MAX;
    if (!this.#leaderAgrees || this.#completeMs === UNKNOWN_TIME) return UNKNOWN_TIME;
    // An earlier time is from a slow commit, or from a clock that is behind.
    if (leaderMs !== null && leaderMs >= this.#completeMs - SKEW_MS_MAX)
      return this.#advance(leaderMs);
    return receivedMs - this.#completeMs <= DELAY_MS_MAX ? this.#advance(receivedMs) : UNKNOWN_TIME;
  }

  /**
   * Call it when all revisions have arrived that existed at `askedAt`. Returns the time up to which the archive is
   * complete, or null if no clock can say. After a jump of the clocks, this method returns `UNKNOWN_TIME` once.
   */
  complete(askedAt: number): number | null {
    if (!this.#proxyAgrees || this.#offsetMs === null) return null;
    this.#completeMs = askedAt + this.#offsetMs;
    if (!this.#hasJumped) return this.#leaderAgrees ? this.#advance(this.#completeMs) : null;
    this.#hasJumped = false;
    return UNKNOWN_TIME;
  }

  #advance(timeMs: number): number {
    this.#highestMs = Math.max(this.#highestMs, Math.floor(timeMs));
    return this.#highestMs;
  }
}

export const isBehind = (clockMs: number, archivedMs: number): boolean =>
  clockMs < archivedMs - JITTER_MS_MAX;
