/** Attempts in a quiet world with one fault. Each attempt is one seed. */
import { complaintOf } from '../../../simulator/cluster/index.js';
import type { Finding, OneFaultHunt } from '../../../simulator/mutants/bug.js';

export function tryFault({ fault, rules }: OneFaultHunt, seed: number): Finding | null {
  return findingOf(complaintOf(fault, seed, { rules }));
}

export function tryFaultSound({ fault }: OneFaultHunt, seed: number): Finding | null {
  return findingOf(complaintOf(fault, seed));
}

/** The reports of the processes since the fault began, without the calls. */
export function faultTrace({ fault, rules }: OneFaultHunt, seed: number): string[] {
  const lines: string[] = [];
  const complaint = complaintOf(fault, seed, { rules }, (line) => {
    if (!DETAIL.test(line)) lines.push(line);
  });
  return [`a quiet world of 3 nodes: ${fault}`, ...lines, `broken: ${complaint ?? 'nothing'}`];
}

const DETAIL = /^.{11} .{7} {4}/;

function findingOf(complaint: string | null): Finding | null {
  return complaint === null ? null : { property: 'availability', reason: complaint };
}
