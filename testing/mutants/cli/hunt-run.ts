/** The hunt for one bug from one starting seed. It makes attempts until it finds the bug, or reaches its limits. */
import type { Mutant, Finding } from '../../../simulator/mutants/bug.js';
import { hasManyAttempts } from '../checkers/index.js';
import type { Outcome, Task } from './worker.js';

/** A hunt ends when it has reached both limits. */
export interface Patience {
  readonly ms: number;
  readonly attempts: number;
}

/** `undecided`: the run ended before the hunt reached its limits. */
export type Verdict = 'caught' | 'missed' | 'undecided';

export class HuntRun {
  finding: Finding | null = null;
  /** What is wrong with the kept counter-example; null if nothing is. */
  fault: string | null = null;
  /** The attempts so far, or until the bug was found. */
  attempts = 0;
  /** The time since the first attempt. */
  ms = 0;
  private began: number | null = null;
  private given = 0;
  private keptGiven = false;
  private isPatient = true;

  /** `start`: the number of its first attempt. */
  constructor(
    readonly bug: Mutant,
    private readonly place: number,
    private readonly start: number,
    readonly patience: Patience,
  ) {}

  get verdict(): Verdict {
    if (this.finding !== null) return 'caught';
    return this.isPatient ? 'undecided' : 'missed';
  }

  /** It took longer than its time limit. */
  get isLate(): boolean {
    return this.finding !== null && this.ms > this.patience.ms;
  }

  /** The kept counter-example is tried once. */
  nextKept(): Task | null {
    if (this.keptGiven) return null;
    this.keptGiven = true;
    return { hunt: this.place, bug: this.bug.name, number: 'kept' };
  }

  /** Null: no attempt is left. */
  next(now: number): Task | null {
    const { bug, place, patience } = this;
    // The kept counter-example of a search is the search itself.
    if (this.finding !== null || !hasManyAttempts(bug)) return null;
    this.began ??= now;
    this.isPatient = now - this.began <= patience.ms || this.given < patience.attempts;
    if (!this.isPatient) return null;
    return { hunt: place, bug: bug.name, number: this.start + this.given++ };
  }

  /** Returns true if the hunt has ended. */
  take({ task, finding, fault, ms }: Outcome, now: number): boolean {
    const isKept = task.number === 'kept';
    if (isKept) this.fault = fault;
    if (this.finding !== null || (isKept && hasManyAttempts(this.bug))) return false;
    this.attempts += 1;
    this.ms = isKept ? ms : now - (this.began ?? now);
    this.finding = finding;
    if (isKept) this.isPatient = false;
    return finding !== null;
  }
}
