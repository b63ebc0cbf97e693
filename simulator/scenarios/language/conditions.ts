/**
 * Parses the conditions of the statements `until` and `expect`, and the expected outcomes of calls. parser.ts has
 * the grammar. Each function reads from a `Line`, and throws a `ScenarioError` at the first wrong word.
 */
import { MESSAGE_KINDS } from '../../playground/index.js';
import { INTEGER_MAX, type Line, type Names } from './line.js';
import { ROLES, type Condition, type Outcome } from './syntax.js';

type Parser = (line: Line, names: Names) => Condition;

/** The parser for each first word of a condition. That word has already been read. */
const PARSERS: Readonly<Record<string, Parser>> = {
  leader: parseLeader,
  new: (line) => {
    line.expect('leader');
    return { type: 'new-leader' };
  },
  no: (line) => {
    line.expect('leader');
    return { type: 'no-leader' };
  },
  converged: () => ({ type: 'converged' }),
  role: (line, names) => {
    const node = line.node(names);
    const not = line.accept('not');
    return { type: 'role', node, role: line.oneOf(ROLES, 'a role'), not };
  },
  term: (line, names) => {
    const node = line.node(names);
    return { type: 'term', node, term: line.integer('a term', 0, INTEGER_MAX) };
  },
  timeout: (line, names) => {
    const node = line.node(names);
    const isBelow = line.oneOf(['below', 'above'], 'a comparison') === 'below';
    return { type: 'timeout', node, isBelow, ms: line.durationMs() };
  },
  same: (line, names) => {
    line.expect('term');
    return { type: 'same-term', nodes: [line.node(names), line.node(names)] };
  },
  log: parseLog,
  logs: (line, names) => {
    const nodes = [line.node(names), line.node(names)] as const;
    return {
      type: 'logs',
      nodes,
      equal: line.oneOf(['equal', 'differ'], 'a comparison') === 'equal',
    };
  },
  files: (line) => {
    line.expect('equal');
    return { type: 'files-equal' };
  },
  quorum: (line) => {
    line.expect('lost');
    return { type: 'quorum-lost' };
  },
  state: (line, names) => {
    const node = line.node(names);
    return { type: 'state', node, state: line.oneOf(['up', 'down', 'paused'], 'a state') };
  },
  reported: (line, names) => {
    const node = line.node(names);
    return { type: 'reported', node, description: line.text('a text that the node has reported') };
  },
  version: (line, names) => {
    const node = line.node(names);
    const key = line.text('a key');
    return {
      type: 'version',
      node,
      key,
      version: line.integer('a number of changes', 0, INTEGER_MAX),
    };
  },
  snapshot: (line, names) => ({ type: 'snapshot', node: line.node(names) }),
  uncommitted: (line, names) => ({ type: 'uncommitted', node: line.node(names) }),
  call: (line, names) => {
    const call = line.oneOf([...names.calls], 'a call that was named with "as"');
    return { type: 'call', call, outcome: parseOutcome(line) };
  },
  broken: (line) => {
    const property =
      line.isAtEnd || ['within', 'for'].includes(line.next ?? '') ? null : line.text('a property');
    return { type: 'broken', property };
  },
  sending: (line, names) => {
    const node = line.node(names);
    return { type: 'sending', node, kind: line.oneOf(MESSAGE_KINDS, 'a message') };
  },
  sound: () => ({ type: 'sound' }),
};

export function parseCondition(line: Line, names: Names): Condition {
  const keyword = line.oneOf(Object.keys(PARSERS), 'a condition');
  const parser = PARSERS[keyword];
  if (parser === undefined) throw line.problem('a condition');
  return parser(line, names);
}

/** Parses the rest of `leader`, `leader is ada` or `leader is not ada`. */
function parseLeader(line: Line, names: Names): Condition {
  if (!line.accept('is')) return { type: 'leader', is: null, not: false };
  const not = line.accept('not');
  return { type: 'leader', is: line.node(names), not };
}

/** Parses the rest of `log ada terms 1 1 2`, `log ada longer than bob` or `log ada begins behind 5`. */
function parseLog(line: Line, names: Names): Condition {
  const node = line.node(names);
  if (line.acceptAll('longer', 'than')) return { type: 'longer', nodes: [node, line.node(names)] };
  if (line.acceptAll('begins', 'behind')) {
    return { type: 'begins-behind', node, index: line.integer('an index', 0, INTEGER_MAX) };
  }
  if (!line.accept('terms')) throw line.problem('"terms", "longer than" or "begins behind"');
  const terms = line.integers();
  if (terms.length === 0) throw line.problem('the terms of its entries');
  return { type: 'log', node, terms };
}

const OUTCOMES = [
  'done',
  'missing',
  'pending',
  'not-done',
  'unknown',
  'unavailable',
  'refused',
  'value',
] as const;

/** Parses an outcome, such as `done`, `value "1"` or `refused [CODE]`. */
export function parseOutcome(line: Line): Outcome {
  const word = line.oneOf(OUTCOMES, 'an outcome');
  if (word === 'value') return { type: 'value', value: line.text('the value') };
  if (word !== 'refused') return { type: word };
  const isCode = /^[a-z][a-z-]+$/.test(line.next ?? '') && line.next !== 'within';
  return { type: 'refused', code: isCode ? line.text('a code') : null };
}
