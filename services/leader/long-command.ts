/**
 * Spreads the work for a very long command over three events: the leader encodes and queues it, checks the text, and
 * appends the queue. For 9 MB of JSON, the first two take about 60 ms each. In one event, they would keep the leader
 * silent for so long that the followers elect another one.
 *
 * The pause before each step begins with a tick, which sends the heartbeat that has become due. A step itself cannot be
 * divided, so a slow or overloaded host may still lose its leadership.
 */

/** No put within the default limit of a request has a longer text. Each step for this length takes up to 20 ms. */
export const LONG_COMMAND_BYTES = 3.25 * 1024 * 1024;
/** A message needs a few turns of the event loop until it reaches its socket. */
export const PAUSE_MS = 3;
/** As a deadline, this asks for a tick at once. */
const PAUSE_NOT_BEGUN = -Infinity;

type Step = 'check' | 'release';

export class LongCommandSteps {
  #nextStep: Step = 'check';
  #pauseEnd = PAUSE_NOT_BEGUN;

  /** When `tick` is due, in ms. */
  get deadline(): number {
    return this.#pauseEnd;
  }

  /** Returns the step that the caller must do now, if any. `release` is the last one. */
  tick(now: number): Step | null {
    if (this.#pauseEnd === PAUSE_NOT_BEGUN) this.#pauseEnd = now + PAUSE_MS;
    if (now < this.#pauseEnd) return null;
    const step = this.#nextStep;
    this.#nextStep = 'release';
    this.#pauseEnd = PAUSE_NOT_BEGUN;
    return step;
  }
}
