/**
 * A mutant of the simulator, as a replaced text in one source file. The product needs no switch, and the sources stay
 * as they are. But a lesson cannot use such a mutant: it needs a rule that `simulator/mutants` can swap.
 */
import { NODE_RULES } from '#services/node/replica.js';
import type { PlanOverrides } from '#simulator/cluster/index.js';
import type * as Worlds from './worlds.js';

export interface Edit {
  /** What goes wrong, in a few words. */
  readonly name: string;
  /** The project that had this bug, or the text that warns of it. */
  readonly source?: string;
  /** The path from the root of the repository. */
  readonly file: string;
  /** It must occur exactly once in the file. */
  readonly right: string;
  readonly wrong: string;
  /** Words that the simulator's report must contain: the broken rule. */
  readonly symptom: string;
  /** The faults and the load that trigger the bug in many seeds. Default: the worlds of `npm run simulate`. */
  readonly course?: Worlds.Course;
}

/**
 * For a mutant that tests a later checker: an invariant check or the judge of decisions would end the run first. The
 * simulator leaves both out if it gets a table of rules, so this course passes one of production.
 */
export function withoutInnerChecks(course: PlanOverrides): Worlds.Course {
  return { ...course, rules: { node: NODE_RULES } };
}
