/** Combines the rules of mutants into tables for a whole world. Lessons and the playground use them. */
import { SESSION_RULES } from '#library/session/session.js';
import { DETECTOR_RULES } from '#core/failure-detector/index.js';
import { productionRules } from '#core/kv/index.js';
import { NODE_RULES } from '#services/node/replica.js';
import { IDENTITY_RULES } from '#services/proxy/cluster-identity.js';
import { ROUTER_RULES } from '#services/proxy/router.js';
import { RULES, type Rules } from '#core/raft/index.js';
import type { WorldRules } from '../cluster/index.js';
import { RULES as STORAGE_RULES } from '#core/storage/index.js';
import { isRecording, replayRules } from '../exercises/recording.js';
import type { Mutant, Hunt } from './mutant.js';
import { mutantNamed, MUTANTS } from './catalogue/index.js';
import type { Mutation } from './catalogue/mutation.js';

/** The name of each mutant, and what it does wrong. */
export const RULES_OFF: readonly Pick<Mutant, 'name' | 'what' | 'rule'>[] = MUTANTS;

/**
 * `names` are mutants, or one recording of an exercise. Throws a RangeError for an unknown name, or if two mutants
 * replace the same rule.
 */
export function rulesOf(names: readonly string[]): WorldRules {
  const [first = ''] = names;
  if (names.length === 1 && isRecording(first)) return replayRules(first);
  const hunts = names.map((name) => mutantNamed(name).hunt);
  const [stateOf] = hunts.flatMap((hunt) => (hunt.by === 'simulator' && hunt.rules.stateOf) || []);
  const mutations = hunts.map((hunt) => mutationOf(hunt, 0));
  const coreOf = (node: number): Rules => {
    return { ...RULES, ...merged(hunts.map((hunt) => mutationOf(hunt, node).core)) };
  };
  // This also checks at once that no two mutants replace the same rule.
  const isCoreSound = Object.entries(coreOf(0)).every(
    ([rule, is]) => is === RULES[rule as keyof Rules],
  );
  return {
    ...(!isCoreSound && { raftOf: coreOf }),
    ...(stateOf && { stateOf }),
    ...table('detector', DETECTOR_RULES, mutations),
    ...table('state', productionRules, mutations),
    ...table('node', NODE_RULES, mutations),
    ...table('storage', STORAGE_RULES, mutations),
    ...table('router', ROUTER_RULES, mutations),
    ...table('identity', IDENTITY_RULES, mutations),
    ...table('session', SESSION_RULES, mutations),
  };
}

function table<Name extends Exclude<keyof Mutation, 'core'>, Rules extends object>(
  name: Name,
  production: Rules,
  mutations: readonly Mutation[],
): Partial<Record<Name, Rules>> {
  const replaced = merged<object>(mutations.map((one) => one[name]));
  if (Object.keys(replaced).length === 0) return {};
  return { [name]: { ...production, ...replaced } } as Record<Name, Rules>;
}

/** Returns only the rules that the mutant replaces. */
function mutationOf(hunt: Hunt, node: number): Mutation {
  switch (hunt.by) {
    case 'small world':
      return { core: hunt.rules(node) };
    case 'crash states':
      return { storage: hunt.rules };
    case 'recovery':
    case 'one fault':
    case 'simulator': {
      const { raft, detector, state, node: nodes, storage, router, identity, session } = hunt.rules;
      return {
        ...(raft && { core: replacedIn(raft, RULES) }),
        ...(detector && { detector: replacedIn(detector, DETECTOR_RULES) }),
        ...(state && { state: replacedIn(state, productionRules) }),
        ...(nodes && { node: replacedIn(nodes, NODE_RULES) }),
        ...(storage && { storage: replacedIn(storage, STORAGE_RULES) }),
        ...(router && { router: replacedIn(router, ROUTER_RULES) }),
        ...(identity && { identity: replacedIn(identity, IDENTITY_RULES) }),
        ...(session && { session: replacedIn(session, SESSION_RULES) }),
      };
    }
  }
}

function replacedIn<Rules extends object>(rules: Rules, production: Rules): Partial<Rules> {
  const names = Object.keys(rules) as (keyof Rules)[];
  const replaced = names.filter((name) => rules[name] !== production[name]);
  return Object.fromEntries(replaced.map((name) => [name, rules[name]])) as Partial<Rules>;
}

function merged<Rules extends object>(
  tables: readonly (Partial<Rules> | undefined)[],
): Partial<Rules> {
  const all: Partial<Rules> = {};
  for (const replaced of tables) {
    const twice = Object.keys(replaced ?? {}).find((name) => name in all);
    if (twice !== undefined)
      throw new RangeError(`two of these mutants replace the rule ${twice}: take one of them`);
    Object.assign(all, replaced);
  }
  return all;
}
