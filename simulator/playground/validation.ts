/**
 * Validates scripts, start settings and actions before the playground uses them. They may come from a link that a
 * stranger has made, so every field has a limit. Each function returns a copy with only the known fields, or throws a
 * RangeError that names the invalid one.
 */
import { DEFAULTS } from './plan.js';
import type {
  Action,
  DiskState,
  ForkedNode,
  NodeActionType,
  RequestOptions,
  Script,
  ScriptedAction,
  Start,
} from './types.js';

export const SCRIPT_LIMITS = Object.freeze({
  actionsMax: 2_000,
  eventsMax: 5_000_000,
  /** The maximum length of a key and of a value, in characters. */
  keyMax: 1_024,
  valueMax: 16_384,
  /** The maximum size of all forked files together, in characters. */
  filesMax: 8 * 1024 * 1024,
  /** The maximum length of an encoded script, in characters. */
  encodedMax: 16 * 1024 * 1024,
});

const NODES_MAX = 7;
const RULES_MAX = 20;
/** The name of a rule may contain the recorded answers of an exercise. */
const RULE_LENGTH_MAX = 500_000;
const FILES_MAX = 10_000;
const NAME_LENGTH_MAX = 100;
const PATH_LENGTH_MAX = 200;
const SNAPSHOT_ENTRIES_MAX = 1_000_000;
const DELAY_MS_MIN = 0.01;
const DELAY_MS_MAX = 10_000;
const HEARTBEAT_MS_MIN = 10;
const HEARTBEAT_MS_MAX = 60_000;
const ELECTION_MS_MAX = 600_000;
const TIMEOUT_MS_MAX = 3_600_000;
/** This is about thirty years. */
const TIME_MAX_MS = 1e12;
const NODE_ACTIONS: ReadonlySet<string> = new Set<NodeActionType>([
  'kill',
  'stop',
  'start',
  'pause',
  'resume',
  'lose-power',
  'wipe',
  'isolate',
  'remove-node',
]);
const DISK_STATES: readonly DiskState[] = ['stalls', 'full', 'fails', 'works'];

/** Also checks that the actions are in the order of time. */
export function checkScript(from: unknown): Script {
  const { start, actions, events, atMs } = checkObject(from, 'the script');
  const { actionsMax, eventsMax } = SCRIPT_LIMITS;
  if (!Array.isArray(actions) || actions.length > actionsMax)
    throw new RangeError(`actions: give a list of at most ${actionsMax}`);
  const script = {
    start: checkStart(start),
    actions: actions.map(checkScriptedAction),
    events: checkInteger(events, 'events', 0, eventsMax),
    atMs: checkNumber(atMs, 'atMs', 0, TIME_MAX_MS),
  };
  let last: Pick<ScriptedAction, 'at' | 'atMs'> = { at: 0, atMs: 0 };
  for (const item of script.actions) {
    if (item.at < last.at || item.atMs < last.atMs || item.at > script.events)
      throw new RangeError(`actions: the action at event ${item.at} is out of order`);
    last = item;
  }
  return script;
}

function checkScriptedAction(from: unknown): ScriptedAction {
  const { at, atMs, action } = checkObject(from, 'an action of the script');
  return {
    at: checkInteger(at, 'at', 0, SCRIPT_LIMITS.eventsMax),
    atMs: checkNumber(atMs, 'atMs', 0, TIME_MAX_MS),
    action: checkAction(action),
  };
}

export function checkStart(from: unknown): Start {
  const start = checkObject(from, 'start');
  const files = optional(start.files, checkForkedNodes);
  const nodes =
    files === undefined ? checkInteger(start.nodes, 'nodes', 1, NODES_MAX) : files.length;
  const heartbeatMs = optional(start.heartbeatMs, (ms) =>
    checkNumber(ms, 'heartbeatMs', HEARTBEAT_MS_MIN, HEARTBEAT_MS_MAX),
  );
  const electionMs = optional(start.electionMs, (list) =>
    checkTimeouts(list, nodes, heartbeatMs ?? DEFAULTS.heartbeatMs),
  );
  const electionMsMin = optional(start.electionMsMin, (ms) =>
    checkNumber(
      ms,
      'electionMsMin',
      ELECTION_HEARTBEATS * (heartbeatMs ?? DEFAULTS.heartbeatMs),
      ELECTION_MS_MAX,
    ),
  );
  const diskMs = optional(start.diskMs, (ms) =>
    checkNumber(ms, 'diskMs', DELAY_MS_MIN, DELAY_MS_MAX),
  );
  const linkMs = optional(start.linkMs, (ms) =>
    checkNumber(ms, 'linkMs', DELAY_MS_MIN, DELAY_MS_MAX),
  );
  const rulesOff = optional(start.rulesOff, checkRuleNames);
  const snapshotEntries = optional(start.snapshotEntries, (entries) =>
    checkInteger(entries, 'snapshotEntries', 2, SNAPSHOT_ENTRIES_MAX),
  );
  return {
    seed: checkInteger(start.seed, 'seed', 0, Number.MAX_SAFE_INTEGER),
    nodes,
    ...(electionMs && { electionMs }),
    ...(heartbeatMs !== undefined && { heartbeatMs }),
    ...(electionMsMin !== undefined && { electionMsMin }),
    ...(start.adaptive === true && { adaptive: true }),
    ...(start.unbatched === true && { unbatched: true }),
    ...(snapshotEntries !== undefined && { snapshotEntries }),
    ...(diskMs !== undefined && { diskMs }),
    ...(linkMs !== undefined && { linkMs }),
    ...(rulesOff && { rulesOff }),
    ...(files && { files }),
  };
}

/** An election timeout must have at least this many heartbeats, otherwise healthy leaders would be replaced. */
export const ELECTION_HEARTBEATS = 3;

function checkTimeouts(from: unknown, nodes: number, heartbeatMs: number): (number | null)[] {
  if (!Array.isArray(from) || from.length > nodes)
    throw new RangeError(`electionMs: give a list of at most ${nodes}, one for each node`);
  return from.map((ms: unknown) =>
    ms === null
      ? null
      : checkNumber(ms, 'electionMs', ELECTION_HEARTBEATS * heartbeatMs, TIMEOUT_MS_MAX),
  );
}

function checkRuleNames(from: unknown): string[] {
  if (!Array.isArray(from) || from.length > RULES_MAX)
    throw new RangeError(`rulesOff: give a list of at most ${RULES_MAX} names`);
  return from.map((name) => checkText(name, 'rulesOff', RULE_LENGTH_MAX));
}

function checkForkedNodes(from: unknown): ForkedNode[] {
  if (!Array.isArray(from) || from.length === 0 || from.length > NODES_MAX)
    throw new RangeError(`files: give 1 to ${NODES_MAX} nodes`);
  const nodes = from.map(checkForkedNode);
  const size = nodes.reduce((all, { files }) => {
    return files.reduce((sum, item) => sum + item.text.length, all);
  }, 0);
  if (size > SCRIPT_LIMITS.filesMax)
    throw new RangeError(`files: at most ${SCRIPT_LIMITS.filesMax} characters in all`);
  if (new Set(nodes.map(({ node }) => node)).size < nodes.length)
    throw new RangeError('files: a node appears twice');
  return nodes;
}

function checkForkedNode(from: unknown): ForkedNode {
  const { node, name, files, wasLeader, down } = checkObject(from, 'files');
  if (!Array.isArray(files) || files.length > FILES_MAX)
    throw new RangeError(`files: give a list of at most ${FILES_MAX} files for each node`);
  return {
    node: checkNodeId(node, 'node'),
    name: checkText(name, 'name', NAME_LENGTH_MAX),
    files: files.map((file: unknown) => {
      const fields = checkObject(file, 'files');
      const path = checkText(fields.path, 'path', PATH_LENGTH_MAX);
      return { path, text: checkText(fields.text, path, SCRIPT_LIMITS.filesMax) };
    }),
    ...(wasLeader === true && { wasLeader }),
    ...(down === true && { down }),
  };
}

export function checkAction(from: unknown): Action {
  const action = checkObject(from, 'an action');
  const { type } = action;
  switch (type) {
    case 'set':
      return { type, ...checkRequest(action), value: checkValue(action.value, 'value') };
    case 'get':
      return { type, ...checkRequest(action), ...(action.stale === true && { stale: true }) };
    case 'delete':
      return { type, ...checkRequest(action) };
    case 'cas': {
      const expected = action.expected === null ? null : checkValue(action.expected, 'expected');
      return { type, ...checkRequest(action), expected, value: checkValue(action.value, 'value') };
    }
    case 'expire':
      if (action.timer !== 'election') throw new RangeError('timer: expected "election"');
      return { type, node: checkNodeId(action.node, 'node'), timer: action.timer };
    case 'cut':
    case 'heal-link':
      return { type, from: checkNodeId(action.from, 'from'), to: checkNodeId(action.to, 'to') };
    case 'drop':
      return { type, flight: checkInteger(action.flight, 'flight', 1, Number.MAX_SAFE_INTEGER) };
    case 'disk': {
      const how = DISK_STATES.find((item) => item === action.how);
      if (how === undefined) throw new RangeError(`how: give one of ${DISK_STATES.join(', ')}`);
      return { type, node: checkNodeId(action.node, 'node'), how };
    }
    case 'network':
      return {
        type,
        linkMs: checkNumber(action.linkMs, 'linkMs', DELAY_MS_MIN, DELAY_MS_MAX),
        jitter: checkNumber(action.jitter, 'jitter', 0, 1),
        loss: checkNumber(action.loss, 'loss', 0, 1),
      };
    case 'heal':
    case 'add-node':
    case 'align-timers':
      return { type };
    case 'transfer':
      return { type, to: checkNodeId(action.to, 'to') };
    default:
      if (!isNodeAction(type)) throw new RangeError(`unknown action ${JSON.stringify(type)}`);
      return { type, node: checkNodeId(action.node, 'node') };
  }
}

function isNodeAction(type: unknown): type is NodeActionType {
  return typeof type === 'string' && NODE_ACTIONS.has(type);
}

function checkRequest({
  key,
  via,
  timeoutMs,
  once,
}: Fields): { readonly key: string } & RequestOptions {
  const validKey = checkText(key, 'key', SCRIPT_LIMITS.keyMax);
  if (validKey === '') throw new RangeError('key: it must not be empty');
  const limit = optional(timeoutMs, (ms) => checkNumber(ms, 'timeoutMs', 1, TIMEOUT_MS_MAX));
  return {
    key: validKey,
    via: via === 'proxy' ? via : checkNodeId(via, 'via'),
    ...(limit !== undefined && { timeoutMs: limit }),
    ...(once === true && { once }),
  };
}

function checkValue(from: unknown, field: string): string {
  return checkText(from, field, SCRIPT_LIMITS.valueMax);
}

function checkNodeId(from: unknown, field: string): number {
  return checkInteger(from, field, 1, 2 ** 32 - 1);
}

type Fields = Readonly<Record<string, unknown>>;

function checkObject(from: unknown, field: string): Fields {
  if (typeof from !== 'object' || from === null || Array.isArray(from))
    throw new RangeError(`${field}: give an object`);
  return from as Fields;
}

function optional<Checked>(from: unknown, check: (from: unknown) => Checked): Checked | undefined {
  return from === undefined ? undefined : check(from);
}

function checkText(from: unknown, field: string, max: number): string {
  if (typeof from !== 'string' || from.length > max)
    throw new RangeError(`${field}: give a text of at most ${max} characters`);
  return from;
}

function checkNumber(from: unknown, field: string, min: number, max: number): number {
  if (typeof from !== 'number' || !(from >= min && from <= max))
    throw new RangeError(`${field}: give a number from ${min} to ${max}`);
  return from;
}

function checkInteger(from: unknown, field: string, min: number, max: number): number {
  if (!Number.isInteger(from))
    throw new RangeError(`${field}: give a whole number from ${min} to ${max}`);
  return checkNumber(from, field, min, max);
}
