/** Finds the wrong rules of lessons by name. */
import type { ResolveRules } from '../../../simulator/playground/index.js';
import { rulesOf } from '../../../simulator/mutants/rules.js';

export const resolveRules: ResolveRules = (rulesOff) => rulesOf(rulesOff);
