/** Mutants that simulator/mutants does not give to the model checker. */
import type { Rules } from '#core/raft/index.js';
import { RULES } from '#core/raft/index.js';
import type { Bound } from './bound.js';
import { boundOf } from './plan.js';
import type { Property } from './properties.js';
import { PROPERTIES } from './properties.js';
import type { Found } from './search.js';
import { Search } from './search.js';
import { traceOf } from './trace.js';

interface Mutant {
  readonly name: string;
  readonly broken: (node: number) => Partial<Rules>;
  readonly bound: Bound;
  /** This property is not checked, so that the search finds one of its consequences. */
  readonly without?: readonly Property[];
  readonly property: Property;
}

const ELECTION = boundOf({ messages: 6 });
const READERS = boundOf({ terms: 2, timeouts: 2, reads: 1, messages: 3 });

const MUTANTS: readonly Mutant[] = [
  {
    name: 'rule 2: messages leave before the vote record is durable',
    broken: () => ({ maySend: () => true }),
    bound: ELECTION,
    property: 'durable before sent',
  },
  {
    name: 'rule 6: a node that lost entries votes by what it has left',
    broken: () => ({ lastEntryForVoting: (mine) => mine }),
    bound: boundOf({ terms: 2, timeouts: 2, crashes: 1, olderDisks: true, messages: 3 }),
    without: ['committed on a majority'],
    property: 'leader completeness',
  },
  {
    name: 'rules 16, 17: the commit index is told and taken as it is',
    broken: () => ({
      heartbeatCommit: (_, commit) => commit,
      followerCommit: (leaders) => leaders,
    }),
    bound: boundOf({ heartbeats: 1, messages: 6 }),
    property: 'the core goes on',
  },
  {
    name: 'rule 20: what is not on disk is acknowledged',
    broken: () => ({ acknowledged: (_, verified) => verified }),
    bound: ELECTION,
    property: 'durable before sent',
  },
  {
    name: 'rule 28: a new leader answers reads before it has committed an entry of its own',
    broken: () => ({ mayAnswerReads: () => true }),
    bound: READERS,
    property: 'reads are fresh',
  },
  {
    name: 'rule 31: a leader answers reads without asking whether it still is one',
    broken: () => ({ confirmsRead: () => true }),
    bound: READERS,
    property: 'reads are fresh',
  },
];

function searched(
  mutant: Mutant,
  rulesOf: (node: number) => Rules,
): { found: Found; trace: string[] } {
  const { bound, without = [] } = mutant;
  const properties = PROPERTIES.filter((property) => !without.includes(property));
  const search = new Search({ bound, statesMax: 3_000_000, rulesOf, properties });
  const found = search.run();
  return { found, trace: traceOf(search.worlds, found) };
}

describe('mutants are found, each with a shortest counter-example', () => {
  test.each(MUTANTS)('$name', (mutant) => {
    const { found, trace } = searched(mutant, (node) => ({ ...RULES, ...mutant.broken(node) }));
    expect(found.violation?.property).toBe(mutant.property);
    expect(found.way).toHaveLength(found.depth + 1);
    expect(trace.join('\n')).toMatchSnapshot();
  });
});

describe('the same worlds are safe with the production rules', () => {
  test.each(MUTANTS.filter(({ bound }) => bound.timeouts === 1))('$name', (mutant) => {
    const { found } = searched(mutant, () => RULES);
    expect(found.violation).toBe(null);
    expect(found.exhausted).toBe(true);
  });
});
