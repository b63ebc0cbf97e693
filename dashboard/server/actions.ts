/** What a page can do to the running cluster: the acts of the playground that are possible with a real one. */
import { z } from 'zod';
import { escapeControl } from '../../core/text/safe-text.js';
import { RelevoError, type Compare, type Relevo } from '../../services/client/index.js';
import { NodeObserver } from '../../runtime/rpc/admin/observer.js';
import type { InflictRequest } from '../../proto/generated/relevo/v1/observe.js';
import type { Processes } from './cluster-watch.js';
import { PROCESS_ACTS, type ProcessAct } from './supervisor.js';

const KEY_CHARACTERS_MAX = 4_096;
const VALUE_CHARACTERS_MAX = 65_536;

const key = z.string().min(1).max(KEY_CHARACTERS_MAX);
const value = z.string().max(VALUE_CHARACTERS_MAX);
const node = z.number().int().positive();
/** The id of a node: the request goes only to that node. */
const via = z.union([z.literal('proxy'), node]).default('proxy');
/** Without a session, so that the node adds no other entry to its log before the write. */
const once = z.boolean().default(false);

const ACT = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('set'), key, value, via, once }),
  z.strictObject({ type: z.literal('get'), key, via, stale: z.boolean().default(false) }),
  z.strictObject({ type: z.literal('delete'), key, via, once }),
  z.strictObject({ type: z.literal('cas'), key, expected: value.nullable(), value, via }),
  z.strictObject({ type: z.enum(PROCESS_ACTS), node }),
  z.strictObject({ type: z.literal('add-node') }),
  z.strictObject({ type: z.literal('expire'), node, timer: z.literal('election').optional() }),
  z.strictObject({ type: z.enum(['cut', 'mend']), from: node, to: node }),
  z.strictObject({
    type: z.literal('disk'),
    node,
    how: z.enum(['stalls', 'full', 'fails', 'works']),
  }),
  z.strictObject({ type: z.literal('isolate'), node }),
  z.strictObject({ type: z.literal('heal') }),
  z.strictObject({ type: z.literal('transfer'), to: node }),
]);

export type LiveAct = z.infer<typeof ACT>;

export interface ActAnswer {
  readonly ok: boolean;
  readonly reason?: string;
  readonly revision?: number;
  /** The name of the node that answered. */
  readonly servedBy?: string;
  /** The value that a get found; null: there is none, or it is not text. */
  readonly value?: string | null;
  readonly succeeded?: boolean;
}

export interface ActDependencies extends Processes {
  /** Nodes that run but no longer write anything, for example after their disk was full. */
  readonly failed: () => readonly number[];
  /** A client of this proxy, or of one node. The caller must close it. */
  readonly client: (via: 'proxy' | number) => Promise<Relevo>;
  /** Rejects if the leader still leads. */
  readonly transfer: (to: number) => Promise<ActAnswer>;
}

/** Throws an error whose message says what is wrong. */
export function parseAct(text: string): LiveAct {
  let given: unknown;
  try {
    given = JSON.parse(text);
  } catch {
    throw new Error('expected a JSON object such as {"type":"set","key":"x","value":"1"}');
  }
  const parsed = ACT.safeParse(given);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const where = issue?.path.join('.') ?? '';
  throw new Error(
    `invalid action${where === '' ? '' : ` (field ${where})`}: ${escapeControl(issue?.message ?? 'unknown type')}`,
  );
}

const OUTCOMES = {
  'not-done': 'not done',
  refused: 'refused',
  unknown: 'unknown whether it was done',
} as const;

/** Never rejects: an error becomes an answer. */
export async function perform(act: LiveAct, dependencies: ActDependencies): Promise<ActAnswer> {
  try {
    return await attempt(act, dependencies);
  } catch (error) {
    if (error instanceof RelevoError) {
      const id = error.requestId === undefined ? '' : ` (request ${error.requestId})`;
      return { ok: false, reason: `${OUTCOMES[error.outcome]}: ${error.message}${id}` };
    }
    return { ok: false, reason: error instanceof Error ? error.message : String(error) };
  }
}

function attempt(act: LiveAct, dependencies: ActDependencies): Promise<ActAnswer> {
  switch (act.type) {
    case 'set':
    case 'get':
    case 'delete':
    case 'cas':
      return throughClient(act, dependencies);
    case 'kill':
    case 'stop':
    case 'start':
    case 'pause':
    case 'resume':
    case 'remove-node':
      return onProcess(act.type, act.node, dependencies);
    case 'add-node':
      return onProcess(act.type, 0, dependencies);
    case 'transfer':
      return dependencies.transfer(act.to);
    case 'heal':
      return heal(dependencies);
    case 'isolate':
      return isolate(act.node, dependencies);
    case 'expire':
      return inflict(dependencies, act.node, { $case: 'expireTimer', value: {} });
    case 'cut':
    case 'mend': {
      const cut = { to: act.to, cut: act.type === 'cut' };
      return inflict(dependencies, act.from, { $case: 'cutLink', value: cut });
    }
    case 'disk':
      return inflict(dependencies, act.node, { $case: 'breakDisk', value: { how: act.how } });
  }
}

type KeyAct = Extract<LiveAct, { readonly via: 'proxy' | number }>;

async function throughClient(act: KeyAct, dependencies: ActDependencies): Promise<ActAnswer> {
  const relevo = await dependencies.client(act.via);
  try {
    return await onKey(act, relevo, dependencies.nameOf);
  } finally {
    void relevo.close(0);
  }
}

async function onKey(
  act: KeyAct,
  relevo: Relevo,
  nameOf: (node: number) => string,
): Promise<ActAnswer> {
  switch (act.type) {
    case 'set': {
      const { revision, servedBy } = await relevo.put(act.key, act.value, { once: act.once });
      return { ok: true, revision, servedBy: nameOf(servedBy) };
    }
    case 'get': {
      const consistency = act.stale ? 'stale' : 'linearizable';
      const { pair, revision, servedBy } = await relevo.getWithMeta(act.key, { consistency });
      return { ok: true, revision, servedBy: nameOf(servedBy), value: pair?.text ?? null };
    }
    case 'delete': {
      const { revision, servedBy, deleted } = await relevo.delete(act.key, { once: act.once });
      return { ok: true, revision, servedBy: nameOf(servedBy), succeeded: deleted > 0 };
    }
    case 'cas': {
      const { key, expected, value } = act;
      const compare: Compare =
        expected === null
          ? { key, result: 'equal', target: 'version', number: 0 }
          : { key, result: 'equal', target: 'value', value: expected };
      const { succeeded, revision, servedBy } = await relevo.txn({
        compares: [compare],
        success: [{ kind: 'put', key, value }],
      });
      return { ok: true, revision, servedBy: nameOf(servedBy), succeeded };
    }
  }
}

async function onProcess(
  type: ProcessAct,
  node: number,
  { supervisor }: ActDependencies,
): Promise<ActAnswer> {
  if (supervisor === null) {
    const reason =
      'the dashboard can control processes only in a cluster of npm start; on a deployment, use systemctl on the ' +
      'host, and relevo member';
    return { ok: false, reason };
  }
  const reason = await supervisor.act(type, node);
  return reason === null ? { ok: true } : { ok: false, reason };
}

/** Cuts the links between the node and all others, in both directions. */
async function isolate(node: number, dependencies: ActDependencies): Promise<ActAnswer> {
  const others = dependencies.nodes().filter(({ id }) => id !== node);
  const cuts = others.flatMap(({ id }) => [
    inflict(dependencies, node, { $case: 'cutLink', value: { to: id, cut: true } }),
    inflict(dependencies, id, { $case: 'cutLink', value: { to: node, cut: true } }),
  ]);
  return firstRefusal(await Promise.all(cuts));
}

/** Ends all faults. Nodes that are down stay down. */
async function heal(dependencies: ActDependencies): Promise<ActAnswer> {
  const { supervisor, nodes } = dependencies;
  const failed = dependencies.failed();
  const frozen = nodes().filter(({ id }) => supervisor?.stateOf(id) === 'paused');
  for (const { id } of frozen) await supervisor?.act('resume', id);
  const running = nodes().filter(({ id }) => supervisor?.stateOf(id) !== 'down');
  const healed = running.map(({ id }) => inflict(dependencies, id, { $case: 'heal', value: {} }));
  const answer = firstRefusal(await Promise.all(healed));
  for (const id of failed) {
    await supervisor?.act('kill', id);
    await supervisor?.act('start', id);
  }
  return answer;
}

function firstRefusal(answers: readonly ActAnswer[]): ActAnswer {
  return answers.find(({ ok }) => !ok) ?? { ok: true };
}

async function inflict(
  dependencies: ActDependencies,
  id: number,
  fault: InflictRequest['fault'],
): Promise<ActAnswer> {
  try {
    await askNode(dependencies, id, (node) => node.inflict(fault));
    return { ok: true };
  } catch (error) {
    return { ok: false, reason: `${dependencies.nameOf(id)}: ${(error as Error).message}` };
  }
}

/** Connects to the node for one request. */
export async function askNode<Answer>(
  { nodes, identity, token }: Processes,
  id: number,
  ask: (node: NodeObserver) => Promise<Answer>,
): Promise<Answer> {
  const node = nodes().find((each) => each.id === id);
  if (node === undefined) throw new Error(`there is no node ${id}`);
  const observer = new NodeObserver(node.address, identity, token());
  try {
    return await ask(observer);
  } finally {
    observer.close();
  }
}
