/**
 * Runs a pure state machine, such as that of a node or a proxy, in a real process.
 * The machine has no clock and no timers. This loop passes the current time with each event, and sends a `tick` event
 * when the machine's deadline is reached.
 */
import { performance } from 'node:perf_hooks';
import { EventDurations } from './event-durations.js';
import { PERMANENT_CLAIM, type DirectoryClaim } from './lock/directory-lock.js';
import { TIMER_MS_MAX } from '../timers/timers.js';

type EventOrTick<Event> = Event | { readonly type: 'tick' };

/** A deterministic state machine. Times are ms of one monotonic clock. */
export interface StateMachine<Event> {
  handle(event: EventOrTick<Event>, now: number): void;
  /** When the next tick is due. If work is pending, this is now or earlier. */
  deadline(): number;
}

export class EventLoop<Event extends { readonly type: string }> {
  readonly durations = new EventDurations();
  /** The running state machine, or null before `run` and after `close`. */
  #machine: StateMachine<Event> | null = null;
  /** Called for a broken invariant or another bug. The process must stop. */
  readonly #onError: (error: unknown) => void;
  readonly #claim: DirectoryClaim;
  #deferredEvents: EventOrTick<Event>[] = [];
  #isAwaitingClaim = false;
  #timer: NodeJS.Timeout | null = null;
  /** When the timer fires, or Infinity if none is set. */
  #timerAt = Infinity;
  #isTickScheduled = false;

  /**
   * `claim` is the time-limited lock on the data directory. After a pause, or while the disk hangs, another process
   * may have taken over the directory and act as this node. Until the claim is renewed, the machine must not answer,
   * vote or count replies, so events wait. If the directory is lost, the waiting events are never handled,
   * and the process exits.
   */
  constructor(onError: (error: unknown) => void, claim: DirectoryClaim = PERMANENT_CLAIM) {
    this.#onError = onError;
    this.#claim = claim;
  }

  /**
   * Starts to pass events to `machine`. Earlier events are dropped, so their sources can be created before the machine.
   */
  run(machine: StateMachine<Event>): void {
    this.#machine = machine;
  }

  /** Passes an event to the machine. If the machine throws, the loop closes and calls `onError`. */
  handle(event: EventOrTick<Event>): void {
    const machine = this.#machine;
    if (machine === null) return;
    if (!this.#claim.isValid()) {
      this.#deferUntilClaimIsValid(event);
      return;
    }
    const startedAt = performance.now();
    try {
      if (this.#deferredEvents.length > 0) {
        for (const earlier of this.#deferredEvents.splice(0)) machine.handle(earlier, startedAt);
      }
      machine.handle(event, startedAt);
    } catch (error) {
      this.close();
      this.#onError(error);
      return;
    }
    const now = performance.now();
    this.durations.record(event.type, now - startedAt);
    this.#scheduleTick(machine, now);
  }

  close(): void {
    this.#machine = null;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #deferUntilClaimIsValid(event: EventOrTick<Event>): void {
    this.#deferredEvents.push(event);
    if (this.#isAwaitingClaim) return;
    this.#isAwaitingClaim = true;
    this.#claim.waitUntilValid().then(
      () => {
        this.#isAwaitingClaim = false;
        // Any event makes `handle` deliver the deferred events first.
        this.handle({ type: 'tick' });
      },
      // The lock itself reports that the directory is lost.
      () => undefined,
    );
  }

  /** Moves the timer only if it would fire too late. A timer that fires before the deadline sets a new timer. */
  #scheduleTick(machine: StateMachine<Event>, now: number): void {
    const deadline = machine.deadline();
    if (deadline <= now) {
      this.#tickSoon();
      return;
    }
    if (deadline >= this.#timerAt) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerAt = deadline;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        this.#timerAt = Infinity;
        const firedAt = performance.now();
        if (machine.deadline() <= firedAt) this.handle({ type: 'tick' });
        else this.#scheduleTick(machine, firedAt);
      },
      Math.min(Math.ceil(deadline - now), TIMER_MS_MAX),
    );
  }

  #tickSoon(): void {
    if (this.#isTickScheduled) return;
    this.#isTickScheduled = true;
    setImmediate(() => {
      this.#isTickScheduled = false;
      this.handle({ type: 'tick' });
    });
  }
}
