/** One interface for the checkers that mutants name. Each attempt can be repeated with the production rules. */
import { RULES as RAFT_RULES, type Rules } from '#core/raft/index.js';
import { RULES as STORAGE_RULES } from '#core/storage/index.js';
import { returnOldHosts } from '#simulator/cluster/cluster-replacement/old-hosts.js';
import { complaintOf, run, type WorldRules } from '#simulator/cluster/index.js';
import { productionWire } from '#simulator/cluster/wire.js';
import { PROPERTIES, Search } from '#simulator/model-checker/index.js';
import type {
  CrashStatesHunt,
  Hunt,
  OneFaultHunt,
  SimulatorHunt,
  SmallWorldHunt,
} from '#simulator/mutants/mutant.js';
import { crashRun, type CrashRunOptions, type Step } from '../power-cuts/crash-run.js';
import { scriptOf } from '../power-cuts/histories.js';
import { PromiseBroken } from '../power-cuts/recoveries.js';

export interface Attempt {
  /** The checker's report on the mutant; null: it found nothing. */
  readonly violation: string | null;
  /** Repeats the attempt with the production rules, and returns the checker's report on them. */
  readonly control: () => string | null;
}

/** The model checker ignores the seed, because one search covers everything. */
export function attempt(hunt: Hunt, seed: number): Attempt {
  switch (hunt.by) {
    case 'simulator':
      return simulate(hunt, seed);
    case 'one fault':
      return injectFault(hunt, seed);
    case 'recovery':
      return { violation: returnOldHosts(seed, hunt.rules), control: () => returnOldHosts(seed) };
    case 'crash states':
      return cutPower(hunt, seed);
    case 'small world':
      return search(hunt);
  }
}

function simulate({ course, rules: wrong }: SimulatorHunt, seed: number): Attempt {
  const check = (rules: WorldRules): string | null => {
    const { failure } = run(seed, { ...course, rules, wire: productionWire });
    // The stack is left out, because the name of a file could match a symptom.
    return failure && `${failure.property}: ${failure.reason.replace(/\n\s+at .*/g, '')}`;
  };
  return { violation: check(wrong), control: () => check({}) };
}

function injectFault({ fault, rules }: OneFaultHunt, seed: number): Attempt {
  return {
    violation: complaintOf(fault, seed, { rules }),
    control: () => complaintOf(fault, seed),
  };
}

/** The control ends with the step in which the mutant broke a promise. */
function cutPower({ history, rules }: CrashStatesHunt, seed: number): Attempt {
  const taken: Step[] = [];
  function* steps(): Generator<Step> {
    for (const step of scriptOf(history)) {
      taken.push(step);
      yield step;
    }
  }
  return {
    violation: brokenPromise({ script: steps(), seed, rules: { ...STORAGE_RULES, ...rules } }),
    control: () => brokenPromise({ script: taken, seed }),
  };
}

function brokenPromise(options: CrashRunOptions): string | null {
  try {
    crashRun(options);
    return null;
  } catch (error) {
    if (error instanceof PromiseBroken) return error.fault;
    throw error;
  }
}

/** The control searches all paths that are as long as the counter-example. */
function search({ bound, without = [], rules: wrong }: SmallWorldHunt): Attempt {
  const properties = PROPERTIES.filter((property) => !without.includes(property));
  const options = { bound, properties, statesMax: 3_000_000 };
  const rulesOf = (node: number): Rules => ({ ...RAFT_RULES, ...wrong(node) });
  const { violation, way } = new Search({ ...options, rulesOf }).run();
  return {
    violation: violation?.message ?? null,
    control: () =>
      new Search({ ...options, depthMax: way.length }).run().violation?.message ?? null,
  };
}
