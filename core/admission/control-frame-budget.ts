/**
 * Limits the control frames of one envelope stream: credits, cancellations and pings. They bypass the fair queue, so a
 * client could flood the server with them. A client earns frames with its calls, and gets a few more at a fixed rate.
 */
import { TokenBucket } from '../collections/token-bucket.js';

/**
 * Each request and each message earns the client two control frames, a credit and a cancellation, even if they arrive
 * after the end of the call.
 */
const FRAMES_PER_MESSAGE = 2;
/** A client keeps at most this many frames from calls that have ended, so that it cannot save up for a flood. */
const SAVED_FRAMES_MAX = 32_768;
/** The rate limit for frames that no call has earned, such as pings. */
const FRAME_BURST = 1_000;
const FRAMES_PER_SECOND = 100;

interface Clock {
  /** The time in ms, from any monotonic clock. */
  now(): number;
}

export class ControlFrameBudget {
  readonly #clock: Clock;
  readonly #unearnedFrames: TokenBucket;
  #earnedFrames = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#unearnedFrames = new TokenBucket(FRAME_BURST, FRAMES_PER_SECOND, clock.now());
  }

  /** An upper bound for the frames that the client can spend at once. */
  get framesMax(): number {
    return FRAME_BURST + this.#earnedFrames;
  }

  /** Call this method for each request, and for each message of a streaming call. */
  earn(openCallCount: number): void {
    const earnedMax = SAVED_FRAMES_MAX + openCallCount * FRAMES_PER_MESSAGE;
    if (this.#earnedFrames < earnedMax) this.#earnedFrames += FRAMES_PER_MESSAGE;
  }

  /** Counts one frame. Returns false if the budget is used up. */
  trySpend(): boolean {
    if (this.#earnedFrames === 0) return this.#unearnedFrames.tryTake(this.#clock.now());

    this.#earnedFrames -= 1;
    return true;
  }
}
