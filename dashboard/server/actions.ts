/**
 * Parses and performs a user's actions on a running cluster (`POST /api/action`): requests on keys, control of
 * processes, and injected faults. The simulated cluster accepts the same JSON, so the same buttons work for both.
 */
// With `import { z }`, the bundle would contain all of zod, and all its languages.
import * as z from 'zod';
import { phrase, type Phrase } from '#core/events/phrase.js';
import { escapeControl } from '#core/text/safe-text.js';
import type { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { RelevoError, type Relevo } from '#library/index.js';
import type { ClusterClient, Via } from './cluster-client.js';
import type { ClusterWatch } from './status/cluster-watch.js';
import { PROCESS_ACTIONS, type ProcessAction } from './supervisor.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

const KEY_CHARACTERS_MAX = 4_096;
const VALUE_CHARACTERS_MAX = 65_536;
export const NO_NODE = 0;

const key = z.string().min(1).max(KEY_CHARACTERS_MAX);
const value = z.string().max(VALUE_CHARACTERS_MAX);
const node = z.number().int().positive();
/** A request goes through the proxy, or directly to the node with this id. */
const via = z.union([z.literal('proxy'), node]).default('proxy');
/** With `once`, a write opens no session for deduplication, so it adds only one entry to the log. */
const once = z.boolean().default(false);

const ACTION = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('set'), key, value, via, once }),
  z.strictObject({ type: z.literal('get'), key, via, stale: z.boolean().default(false) }),
  z.strictObject({ type: z.literal('delete'), key, via, once }),
  z.strictObject({ type: z.enum(PROCESS_ACTIONS), node }),
  z.strictObject({ type: z.literal('add-node') }),
  z.strictObject({ type: z.literal('expire'), node, timer: z.literal('election').optional() }),
  z.strictObject({ type: z.enum(['cut', 'heal-link']), from: node, to: node }),
  z.strictObject({
    type: z.literal('disk'),
    node,
    how: z.enum(['stalls', 'full', 'fails', 'works']),
  }),
  z.strictObject({ type: z.literal('isolate'), node }),
  z.strictObject({ type: z.literal('heal') }),
  z.strictObject({ type: z.literal('transfer'), to: node }),
]);

export type LiveAction = z.infer<typeof ACTION>;

export interface ActionAnswer {
  readonly ok: boolean;
  readonly reason?: string;
  readonly revision?: number;
  /** The name of the node that answered. */
  readonly servedBy?: string;
  /** The value that a get has found. It is null if the key does not exist, or if the value is not text. */
  readonly value?: string | null;
  /** Whether a delete has found the key. */
  readonly succeeded?: boolean;
}

/** Parses the JSON of an action. Throws an error that names the invalid field. */
export function parseAction(text: string): LiveAction {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new Error('expected a JSON object such as {"type":"set","key":"x","value":"1"}');
  }
  const parsed = ACTION.safeParse(json);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const field = issue?.path.join('.') ?? '';
  throw new Error(
    `invalid action${field === '' ? '' : ` (field ${field})`}: ${escapeControl(issue?.message ?? 'unknown type')}`,
  );
}

const OUTCOME_TEXTS = {
  'not-done': 'not done',
  refused: 'refused',
  unknown: 'unknown whether it was done',
} as const;

/** Carries out an action. It never rejects: an error becomes an answer with a reason. */
export async function perform(
  action: LiveAction,
  client: ClusterClient,
  watch: ClusterWatch,
): Promise<ActionAnswer> {
  try {
    return await dispatch(action, client, watch);
  } catch (error) {
    if (error instanceof RelevoError) {
      const suffix = error.requestId === undefined ? '' : ` (request ${error.requestId})`;
      return { ok: false, reason: `${OUTCOME_TEXTS[error.outcome]}: ${error.message}${suffix}` };
    }
    return { ok: false, reason: error instanceof Error ? error.message : String(error) };
  }
}

function dispatch(
  action: LiveAction,
  client: ClusterClient,
  watch: ClusterWatch,
): Promise<ActionAnswer> {
  switch (action.type) {
    case 'set':
    case 'get':
    case 'delete':
      return client.withClient(action.via, (relevo) =>
        sendKeyRequest(action, relevo, client.access.nameOf),
      );
    case 'add-node':
      return controlProcess(action.type, NO_NODE, client);
    case 'transfer':
      return client
        .withClient('proxy', ({ cluster }) => cluster.transfer(action.to))
        .then(() => ({ ok: true }));
    case 'heal':
      return heal(client, watch);
    case 'isolate':
      return isolate(action.node, client);
    case 'expire':
      return injectFault(client, action.node, { $case: 'expireTimer', value: {} });
    case 'cut':
    case 'heal-link': {
      const cut = { to: action.to, cut: action.type === 'cut' };
      return injectFault(client, action.from, { $case: 'cutLink', value: cut });
    }
    case 'disk':
      return injectFault(client, action.node, { $case: 'breakDisk', value: { how: action.how } });
    default:
      return controlProcess(action.type, action.node, client);
  }
}

type KeyAction = Extract<LiveAction, { readonly via: Via }>;

async function sendKeyRequest(
  action: KeyAction,
  relevo: Relevo,
  nameOf: (node: number) => string,
): Promise<ActionAnswer> {
  const { key } = action;
  switch (action.type) {
    case 'set': {
      const { revision, servedBy } = await relevo.put(key, action.value, { once: action.once });
      return { ok: true, revision, servedBy: nameOf(servedBy) };
    }
    case 'get': {
      const consistency = action.stale ? 'stale' : 'linearizable';
      const { pair, revision, servedBy } = await relevo.getWithMeta(key, { consistency });
      return { ok: true, revision, servedBy: nameOf(servedBy), value: pair?.text ?? null };
    }
    case 'delete': {
      const { revision, servedBy, deleted } = await relevo.delete({ key }, { once: action.once });
      return { ok: true, revision, servedBy: nameOf(servedBy), succeeded: deleted > 0 };
    }
  }
}

async function controlProcess(
  type: ProcessAction,
  node: number,
  { access: { supervisor } }: ClusterClient,
): Promise<ActionAnswer> {
  if (supervisor === null) {
    const reason =
      `the dashboard can control processes only in a cluster of ${COMMAND_NAMES.start}; on a deployment, use systemctl on the ` +
      'host, and relevo member';
    return { ok: false, reason };
  }
  const reason = await supervisor.applyAction(type, node);
  return reason === null ? { ok: true } : { ok: false, reason };
}

/** Cuts the links between the node and all others, in both directions. */
async function isolate(node: number, client: ClusterClient): Promise<ActionAnswer> {
  const others = client.access.nodes().filter(({ id }) => id !== node);
  const cuts = others.flatMap(({ id }) => [
    injectFault(client, node, { $case: 'cutLink', value: { to: id, cut: true } }),
    injectFault(client, id, { $case: 'cutLink', value: { to: node, cut: true } }),
  ]);
  return firstFailureOrOk(await Promise.all(cuts));
}

/** Removes injected faults, resumes paused nodes, and restarts those that stopped writing. Down nodes stay down. */
async function heal(client: ClusterClient, watch: ClusterWatch): Promise<ActionAnswer> {
  const { supervisor, nodes } = client.access;
  const failedNodes = watch.failedNodes();
  const paused = nodes().filter(({ id }) => supervisor?.processState(id) === 'paused');
  for (const { id } of paused) await supervisor?.applyAction('resume', id);
  const running = nodes().filter(({ id }) => supervisor?.processState(id) !== 'down');
  const requests = running.map(({ id }) => injectFault(client, id, { $case: 'heal', value: {} }));
  const answer = firstFailureOrOk(await Promise.all(requests));
  for (const [id] of failedNodes) {
    await supervisor?.applyAction('kill', id);
    await supervisor?.applyAction('start', id);
  }
  return answer;
}

function firstFailureOrOk(answers: readonly ActionAnswer[]): ActionAnswer {
  return answers.find(({ ok }) => !ok) ?? { ok: true };
}

async function injectFault(
  client: ClusterClient,
  id: number,
  fault: InflictRequest['fault'],
): Promise<ActionAnswer> {
  try {
    await client.withObserver(id, (observer) => observer.inflict(fault));
    return { ok: true };
  } catch (error) {
    return { ok: false, reason: `${client.access.nameOf(id)}: ${(error as Error).message}` };
  }
}

/** Describes an action for the list of events. It leaves out values, because all viewers see that list. */
export function describeAction(action: LiveAction): Phrase {
  if ('via' in action) {
    const values = { type: action.type, key: JSON.stringify(action.key), node: action.via };
    return phrase(action.via === 'proxy' ? 'request-via-proxy' : 'request-at-node', values);
  }
  switch (action.type) {
    case 'cut':
    case 'heal-link':
      return phrase(`do-${action.type}`, { from: action.from, to: action.to });
    case 'disk':
      return phrase(action.how === 'works' ? 'do-repair-disk' : 'do-break-disk', {
        node: action.node,
      });
    case 'add-node':
    case 'heal':
      return phrase(`do-${action.type}`);
    case 'transfer':
      return phrase('do-transfer', { node: action.to });
    default:
      return phrase(`do-${action.type}`, { node: action.node });
  }
}
