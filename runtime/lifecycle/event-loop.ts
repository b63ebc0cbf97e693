/** Runs a state machine: passes events to it, and ticks at its deadline. */
import { performance } from 'node:perf_hooks';
import { addDuration, noDurations } from '../../core/diagnostics/durations.js';
import { EVENT_BOUNDS_MS, EventDurations } from './event-durations.js';
import { UNDISPUTED, type DirectoryLease } from './lock/directory-lock.js';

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
  readonly #broken: (error: unknown) => void;
  readonly #lease: DirectoryLease;
  /** Events that wait, in order, until the lease is sure again. */
  #waiting: EventOrTick<Event>[] = [];
  #isAsking = false;
  #timer: NodeJS.Timeout | null = null;
  #timerAt = Infinity;
  #immediate = false;

  /**
   * `lease`: of the machine's data directory. After a pause, or while the disk hangs, another process may have taken
   * over the directory and act as this node. Until that is clear, the machine must not answer, vote or count replies,
   * so events wait. If the directory is lost, none is handled any more, and the process exits. Default: no directory.
   */
  constructor(broken: (error: unknown) => void, lease: DirectoryLease = UNDISPUTED) {
    this.#broken = broken;
    this.#lease = lease;
  }

  /** Events before this are dropped. So what creates events can exist before the machine that needs it. */
  run(machine: StateMachine<Event>): void {
    this.#machine = machine;
  }

  handle(event: EventOrTick<Event>): void {
    const machine = this.#machine;
    if (machine === null) return;
    if (!this.#lease.isSure()) {
      this.#wait(event);
      return;
    }
    const begun = performance.now();
    try {
      if (this.#waiting.length > 0) {
        for (const earlier of this.#waiting.splice(0)) machine.handle(earlier, begun);
      }
      machine.handle(event, begun);
    } catch (error) {
      this.close();
      this.#broken(error);
      return;
    }
    const now = performance.now();
    this.#count(event.type, now - begun);
    this.#schedule(machine, now);
  }

  close(): void {
    this.#machine = null;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #wait(event: EventOrTick<Event>): void {
    this.#waiting.push(event);
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#lease.sure().then(
      () => {
        this.#isAsking = false;
        this.handle({ type: 'tick' });
      },
      () => undefined,
    );
  }

  #count(type: string, ms: number): void {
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
        const then = performance.now();
        if (machine.deadline() <= then) this.handle({ type: 'tick' });
        else this.#schedule(machine, then);
      },
      Math.min(Math.ceil(deadline - now), TIMER_MS_MAX),
    );
  }

  #tickSoon(): void {
    if (this.#immediate) return;
    this.#immediate = true;
    setImmediate(() => {
      this.#immediate = false;
      this.handle({ type: 'tick' });
    });
  }
}
