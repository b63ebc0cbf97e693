/** One interface for all checkers: an attempt has a number, and either finds the bug or does not. */
import type { Plan } from '../../../simulator/cluster/index.js';
import type { Mutant, Finding } from '../../../simulator/mutants/bug.js';
import { crashTrace, tryOrder, tryOrderSound } from './crash-states.js';
import { faultTrace, tryFault, tryFaultSound } from './one-fault.js';
import { planTrace, shortest, tryPlan, trySeed } from './simulator.js';
import { searchSound, searchWorld, worldTrace } from './small-world.js';

/** The data that replays a bug's counter-example. */
export interface Kept {
  /** The seed that found it, or the order of the history's steps; 0 for a search. */
  readonly number: number;
  /** That seed's plan, after shrinking. */
  readonly plan?: Plan;
}

/** A search covers everything in one attempt. The other checkers make many attempts. */
export function hasManyAttempts({ hunt }: Mutant): boolean {
  return hunt.by !== 'small world';
}

export function attempt({ hunt }: Mutant, number: number): Finding | null {
  switch (hunt.by) {
    case 'simulator':
      return trySeed(hunt, number);
    case 'small world':
      return searchWorld(hunt);
    case 'one fault':
      return tryFault(hunt, number);
    case 'crash states': {
      const found = tryOrder(hunt, number);
      return found && { property: found.property, reason: found.reason };
    }
  }
}

/** `rules`: those of the bug, with which it must fail, or those of production, with which it must pass. */
export function replay({ hunt }: Mutant, kept: Kept, rules: 'wrong' | 'sound'): Finding | null {
  const isWrong = rules === 'wrong';
  switch (hunt.by) {
    case 'simulator':
      return tryPlan(planOf(kept), isWrong ? hunt : null);
    case 'small world':
      return isWrong ? searchWorld(hunt) : searchSound(hunt);
    case 'crash states':
      return isWrong ? tryOrder(hunt, kept.number) : tryOrderSound(hunt, kept.number);
    case 'one fault':
      return isWrong ? tryFault(hunt, kept.number) : tryFaultSound(hunt, kept.number);
  }
}

/** A trace for people. */
export function traceOfKept(bug: Mutant, kept: Kept): string[] {
  const { hunt } = bug;
  switch (hunt.by) {
    case 'simulator':
      return planTrace(planOf(kept), hunt);
    case 'small world':
      return worldTrace(hunt);
    case 'crash states':
      return crashTrace(hunt, kept.number);
    case 'one fault':
      return faultTrace(hunt, kept.number);
  }
}

/** The shortest form of what an attempt found; null if it found nothing. */
export function keep({ hunt }: Mutant, number: number, runs: number): Kept | null {
  if (hunt.by === 'small world') return { number: 0 };
  if (hunt.by !== 'simulator') return { number };
  const plan = shortest(hunt, number, runs);
  return plan && { number, plan };
}

function planOf({ plan, number }: Kept): Plan {
  if (plan !== undefined) return plan;
  throw new RangeError(`what was kept of seed ${number} has no plan: keep it again (--keep)`);
}
