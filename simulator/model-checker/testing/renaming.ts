/** Renames the nodes in serializable data. This simple version checks the fast one. */
import type { NodeState } from '../node-state.js';
import type { Permutation } from '../permutation.js';
import { renamed } from '../permutation.js';
import type { ModelEvent, MessageInFlight } from '../steps.js';

interface Ask {
  readonly from: number | null;
  readonly id: number;
}

const NAMES = new Set(['id', 'leader', 'votedFor', 'node', 'to']);
const LISTS_OF_NAMES = new Set(['granted', 'confirmed']);
const WITHOUT_ORDER = new Set(['peers', 'held', 'asks']);

/** True for ReadIndex requests and their messages. Their `id` is not a node id. */
const isNumbered = (value: object): boolean =>
  'reads' in value || ('type' in value && String(value.type).startsWith('read-index'));
/** A ReadIndex request that the leader has received. In other objects, `from` may be a log index. */
const isAsk = (value: object): value is Ask => Object.keys(value).sort().join() === 'from,id';

function walk(value: unknown, key: string, order: Permutation): unknown {
  if (NAMES.has(key) && typeof value === 'number') return renamed(order, value);
  if (key === 'text') return String(renamed(order, Number(value)));
  if (Array.isArray(value)) {
    const all = value as unknown[];
    if (LISTS_OF_NAMES.has(key)) {
      return all.map((name) => renamed(order, name as number)).sort();
    }
    const changed = all.map((each) => walk(each, '', order));
    return WITHOUT_ORDER.has(key) ? changed.sort(byText) : changed;
  }
  if (typeof value !== 'object' || value === null) return value;
  if (isAsk(value)) return { from: value.from && renamed(order, value.from), id: value.id };
  const own = isNumbered(value) ? ['id'] : [];
  const entries = Object.entries(value as Record<string, unknown>);
  return Object.fromEntries(
    entries.map(([name, inner]) => [name, own.includes(name) ? inner : walk(inner, name, order)]),
  );
}

const byText = (one: unknown, other: unknown): number =>
  JSON.stringify(one) < JSON.stringify(other) ? -1 : 1;

export function nodeRenamed(node: NodeState, order: Permutation): NodeState {
  return walk(node, '', order) as NodeState;
}

export function letterRenamed(
  { from, to, message }: MessageInFlight,
  order: Permutation,
): MessageInFlight {
  const other = walk(message, '', order) as MessageInFlight['message'];
  return { from: renamed(order, from), to: renamed(order, to), message: other };
}

export function eventRenamed(event: ModelEvent, order: Permutation): ModelEvent {
  if (event.kind !== 'message') return event;
  return { ...event, letter: letterRenamed(event.letter, order) };
}
