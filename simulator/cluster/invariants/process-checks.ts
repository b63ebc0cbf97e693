/**
 * The bookkeeping of each process is right: see `core/invariants/checks.ts`. A check costs more than an event, and a
 * wrong count usually stays wrong, so only some events are followed by one.
 */
import { RuleBroken } from '#core/invariants/checks.js';
import type { Process } from '../process.js';
import { PropertyBroken } from './broken.js';

/** A prime, so that the checks do not keep step with a regular series of events. */
const EVENTS_PER_CHECK = 31;

export class ProcessChecks {
  private events = 0;

  /** Call it after each event of a process. */
  stepped(process: Process): void {
    this.events += 1;
    if (this.events % EVENTS_PER_CHECK === 0)
      checkProcess(process, () => process.checkInvariants());
  }
}

/** Runs the check, and reports a broken rule with the name of the process. */
export function checkProcess({ name }: Process, checkInvariants: () => void): void {
  try {
    checkInvariants();
  } catch (error) {
    if (!(error instanceof RuleBroken)) throw error;
    const broken = new PropertyBroken('invariant', `${name} breaks this rule: ${error.message}`);
    // Only the first stack leads to the class that has the rule.
    broken.stack = (error.stack ?? '').replace(/.*/, () => String(broken));
    throw broken;
  }
}
