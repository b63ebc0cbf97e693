/**
 * Parses one statement of a scenario's step, such as `kill ada` or `set x 1 via bob`. parser.ts has
 * the grammar. A wrong word throws a `ScenarioError`.
 */
import { parseCondition, parseOutcome } from './conditions.js';
import type { Line, Names } from './line.js';
import {
  DISK_STATES,
  type CallSpec,
  type Command,
  type NodeAction,
  type Outcome,
} from './syntax.js';

const FILL_KEYS_MAX = 10_000;
const CALL_KEYWORDS = ['set', 'get', 'delete'] as const;
const NODE_KEYWORDS: readonly NodeAction[] = [
  'kill',
  'stop',
  'start',
  'pause',
  'resume',
  'lose-power',
  'wipe',
  'isolate',
  'transfer',
];
const OTHER_KEYWORDS = [
  'expire',
  'cut',
  'disk',
  'heal',
  'fill',
  'wait',
  'until',
  'expect',
] as const;

/** Parses the whole line. Adds the names that it defines to `names`. */
export function parseCommand(line: Line, names: Names): Command {
  const command = readCommand(line, names);
  line.expectEnd();
  return command;
}

function readCommand(line: Line, names: Names): Command {
  const keyword = line.oneOf(
    [...CALL_KEYWORDS, ...NODE_KEYWORDS, ...OTHER_KEYWORDS],
    'a statement',
  );
  switch (keyword) {
    case 'set':
    case 'get':
    case 'delete':
      return { type: 'call', call: parseCall(line, names, keyword) };
    case 'expire':
      line.expect('timer');
      return { type: 'node', verb: 'expire', node: line.node(names) };
    case 'cut':
      return parseLink(line, names, /* cut */ true);
    case 'disk':
      return {
        type: 'disk',
        node: line.node(names),
        how: line.oneOf(DISK_STATES, 'a state of the disk'),
      };
    case 'heal':
      return line.isAtEnd ? { type: 'heal' } : parseLink(line, names, /* cut */ false);
    case 'fill': {
      const count = line.integer('a number of keys', 1, FILL_KEYS_MAX);
      line.expect('keys');
      return { type: 'fill', count };
    }
    case 'wait':
      return { type: 'wait', ms: line.durationMs() };
    case 'until':
      return parseUntil(line, names);
    case 'expect': {
      const condition = parseCondition(line, names);
      return { type: 'expect', condition, forMs: line.accept('for') ? line.durationMs() : null };
    }
    default:
      return { type: 'node', verb: keyword, node: line.node(names) };
  }
}

/** `cut ada -> bob` cuts only the messages from ada to bob. `cut ada <-> bob` cuts both directions. */
function parseLink(line: Line, names: Names, cut: boolean): Command {
  const from = line.node(names);
  const both = line.oneOf(['->', '<->'], 'a direction') === '<->';
  return { type: 'link', cut, from, to: line.node(names), both };
}

function parseUntil(line: Line, names: Names): Command {
  const condition = parseCondition(line, names);
  const withinMs = line.accept('within') ? line.durationMs() : null;
  const findsLeader = condition.type === 'leader' || condition.type === 'new-leader';
  const as = findsLeader && line.accept('as') ? parseNewName(line, names) : null;
  if (as !== null) names.leaders.add(as);
  return { type: 'until', condition, withinMs, as };
}

/** Parses the rest of `set KEY VALUE`, `get KEY` or `delete KEY`, with its options in any order. */
function parseCall(line: Line, names: Names, kind: CallSpec['kind']): CallSpec {
  const key = line.text('a key');
  const value = kind === 'set' ? line.text('a value') : null;
  let via = 'proxy';
  let stale = false;
  let once = false;
  let as: string | null = null;
  let withinMs: number | null = null;
  let outcome: Outcome | null = null;
  for (;;) {
    if (line.accept('via')) via = line.accept('proxy') ? 'proxy' : line.node(names);
    else if (kind === 'get' && line.accept('stale')) stale = true;
    else if (kind === 'set' && line.accept('once')) once = true;
    else if (line.accept('as')) as = parseNewName(line, names);
    else if (line.accept('within')) withinMs = line.durationMs();
    else if (line.accept('expect')) outcome = parseOutcome(line);
    else break;
  }
  if (kind === 'get' && outcome === null && as === null) {
    throw line.problem('"expect" and what a get shows (value, missing, pending, ...)');
  }
  if (as !== null) names.calls.add(as);
  // A call with a name is checked by a later statement. A write without one must succeed.
  return {
    kind,
    key,
    value,
    via,
    stale,
    ...(once && { once }),
    as,
    withinMs,
    outcome: outcome ?? (as === null ? DONE : null),
  };
}

const DONE: Outcome = { type: 'done' };

/** Parses a new name for a leader or a call. Names can't be reused. */
function parseNewName(line: Line, names: Names): string {
  const taken = ['leader', 'proxy', ...names.nodes, ...names.leaders, ...names.calls];
  if (taken.includes(line.next ?? '')) throw line.problem('a name that is not given yet');
  return line.name('a name, such as L1');
}
