/**
 * The bookkeeping of each process is right: see `core/invariants/checks.ts`. A recount costs more than an event, and a
 * wrong count usually stays wrong, so only some events are followed by one.
 */
import { RuleBroken } from '#core/invariants/checks.js';
import type { Process } from '../process.js';
import { PropertyBroken } from './broken.js';

/** A prime, so that the recounts do not keep step with a regular series of events. */
const EVENTS_PER_RECOUNT = 31;

export class Recounts {
  private events = 0;

  /** Call it after each event of a process. */
  stepped(process: Process): void {
    this.events += 1;
    if (this.events % EVENTS_PER_RECOUNT === 0) recount(process, () => process.checkInvariants());
  }
}

/** Runs the check, and reports a broken rule with the name of the process. */
export function recount({ name }: Process, checkInvariants: () => void): void {
  try {
    checkInvariants();
  } catch (error) {
    if (!(error instanceof RuleBroken)) throw error;
    const broken = new PropertyBroken('recount', `${name} breaks this rule: ${error.message}`);
    // Only the first stack leads to the class that has the rule.
    broken.stack = (error.stack ?? '').replace(/.*/, () => String(broken));
    throw broken;
  }
}
