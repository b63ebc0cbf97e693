/** Runs a state machine: passes events to it, and ticks at its deadline. */
import { performance } from 'node:perf_hooks';
import { addDuration, noDurations } from '../../core/diagnostics/durations.js';
import { EVENT_BOUNDS_MS, EventDurations } from './event-durations.js';
import { PERMANENT_LEASE, type DirectoryLease } from './lock/directory-lock.js';

/** A deterministic state machine. Times are ms of one monotonic clock. */
export interface StateMachine<Event> {
  handle(event: Event | { readonly type: 'tick' }, now: number): void;
  /** When the next tick is due. If work is pending, this is now or earlier. */
  deadline(): number;
}

/** The longest delay of a Node timer, ms. A longer one would fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

type EventOrTick<Event> = Event | { readonly type: 'tick' };

export class EventLoop<Event extends { readonly type: string }> {
  readonly durations = new EventDurations();
  /** Null before `run` and after `close`. */
  #machine: StateMachine<Event> | null = null;
  /** Called for a broken invariant or another bug. The process must stop. */
  readonly #onError: (error: unknown) => void;
  readonly #lease: DirectoryLease;
  /** Events that wait, in order, until the lease is sure again. */
  #waiting: EventOrTick<Event>[] = [];
  #isAwaitingLease = false;
  #timer: NodeJS.Timeout | null = null;
  #timerAt = Infinity;
  #isTickScheduled = false;

  /**
   * `lease`: of the machine's data directory. After a pause, or while the disk hangs, another process may have taken
   * over the directory and act as this node. Until that is clear, the machine must not answer, vote or count replies,
   * so events wait. If the directory is lost, none is handled any more, and the process exits. Default: no directory.
   */
  constructor(onError: (error: unknown) => void, lease: DirectoryLease = PERMANENT_LEASE) {
    this.#onError = onError;
    this.#lease = lease;
  }

  /** Events before this are dropped. So what creates events can exist before the machine that needs it. */
  run(machine: StateMachine<Event>): void {
    this.#machine = machine;
  }

  handle(event: EventOrTick<Event>): void {
    const machine = this.#machine;
    if (machine === null) return;
    if (!this.#lease.isValid()) {
      this.#deferUntilLeaseIsValid(event);
      return;
    }
    const startedAt = performance.now();
    try {
      if (this.#waiting.length > 0) {
        for (const earlier of this.#waiting.splice(0)) machine.handle(earlier, startedAt);
      }
      machine.handle(event, startedAt);
    } catch (error) {
      this.close();
      this.#onError(error);
      return;
    }
    const now = performance.now();
    this.#recordDuration(event.type, now - startedAt);
    this.#schedule(machine, now);
  }

  close(): void {
    this.#machine = null;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #deferUntilLeaseIsValid(event: EventOrTick<Event>): void {
    this.#waiting.push(event);
    if (this.#isAwaitingLease) return;
    this.#isAwaitingLease = true;
    this.#lease.waitUntilValid().then(
      () => {
        this.#isAwaitingLease = false;
        this.handle({ type: 'tick' });
      },
      () => undefined,
    );
  }

  #recordDuration(type: string, ms: number): void {
    const { byType } = this.durations;
    let durations = byType.get(type);
    if (durations === undefined) {
      durations = noDurations(EVENT_BOUNDS_MS);
      byType.set(type, durations);
    }
    addDuration(durations, ms);
  }

  /** Moves the timer only if it would fire too late. If it fires too early, this method runs again. */
  #schedule(machine: StateMachine<Event>, now: number): void {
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
        else this.#schedule(machine, firedAt);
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
