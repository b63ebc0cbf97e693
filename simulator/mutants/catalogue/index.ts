/** All mutants, in the order of the table. */
import type { Mutant } from '../mutant.js';
import { DETECTION_BUGS } from './detection.js';
import { DISK_BUGS } from './disk.js';
import { EDGE_BUGS } from './edges.js';
import { ELECTION_BUGS } from './elections.js';
import { LOG_BUGS } from './log.js';
import { MEMBERSHIP_BUGS } from './membership.js';
import { READ_BUGS } from './reads.js';
import { DEADLINE_BUGS, STATE_BUGS } from './state.js';

export const MUTANTS: readonly Mutant[] = [
  ...ELECTION_BUGS,
  ...LOG_BUGS,
  ...READ_BUGS,
  ...STATE_BUGS,
  ...DEADLINE_BUGS,
  ...MEMBERSHIP_BUGS,
  ...DISK_BUGS,
  ...EDGE_BUGS,
  ...DETECTION_BUGS,
];

/** Throws a RangeError that lists the known names. */
export function mutantNamed(name: string): Mutant {
  const bug = MUTANTS.find((one) => one.name === name);
  if (bug !== undefined) return bug;
  const names = MUTANTS.map((one) => one.name).join(', ');
  throw new RangeError(`there is no bug ${JSON.stringify(name)}; there are ${names}`);
}
