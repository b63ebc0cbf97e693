/** Describes a plan for the person who must confirm it. */
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { formatTime, NO_LEASE, type LeaseId } from '#core/kv/index.js';
import { formatBytes } from '../output/bytes.js';
import type { Edit, Plan } from './plan.js';

const LISTED_MAX = 20;
const SHOWN_KEY_BYTES = 1_000;
const EXCERPT_BYTES = 60;
/** An excerpt begins this far before the first difference. */
const CONTEXT_BYTES = 20;

export const formatKeyCount = (count: number): string => (count === 1 ? '1 key' : `${count} keys`);

/** Shortens a key that would push all other lines off the screen. */
export const formatKey = (key: Buffer): string =>
  key.length > SHOWN_KEY_BYTES ? `${excerpt(key, 0)} (${key.length} bytes)` : formatBytes(key);

/** Yields a line for every key that loses a value. The other lists are shortened, unless `listsAll` is set. */
export function* describePlan(
  { edits, leased, conflicts, hasUnknownOutcome }: Plan,
  { listsAll, withValues }: { readonly listsAll: boolean; readonly withValues: boolean },
): Generator<string> {
  function* list<Item>(
    heading: string,
    items: readonly Item[],
    format: (item: Item) => string,
    limit = listsAll ? Infinity : LISTED_MAX,
  ): Generator<string> {
    if (items.length > 0) yield `${heading} (${formatKeyCount(items.length)}):`;
    for (const item of items.slice(0, limit)) yield `  ${format(item)}`;
    if (items.length > limit) yield `  and ${items.length - limit} more; --dry-run lists all`;
  }
  const { create, change, remove } = groupEdits(edits);
  const describe = (edit: Edit): string => (withValues ? describeEdit(edit) : formatKey(edit.key));
  yield* list('Create', create, describe);
  yield* list('Change', change, describe, Infinity);
  yield* list('Delete', remove, describe, Infinity);
  yield* list('Leave alone, because of a lease or a time to live', leased, ({ key }) =>
    formatKey(key),
  );
  const doubt = hasUnknownOutcome ? ' or an unknown outcome' : '';
  yield* list(`Keep, because of a later change${doubt}`, conflicts, formatKey);
}

/** Returns the numbers of keys, with their names in the JSON output. */
export function countPlan({ edits, leased, conflicts }: Plan) {
  const { create, change, remove } = groupEdits(edits);
  const writes = { create: create.length, change: change.length, delete: remove.length };
  return { ...writes, leased: leased.length, conflicts: conflicts.length };
}

export function summarizePlan(plan: Plan, transactions: number): string {
  const counts = countPlan(plan);
  const summary = `${counts.create} to create, ${counts.change} to change, ${counts.delete} to delete`;
  if (transactions === 1) return `${summary}, in one transaction.`;
  return `${summary}, in ${transactions} transactions. Other clients will see the states in between.`;
}

function groupEdits(edits: readonly Edit[]): Record<'create' | 'change' | 'remove', Edit[]> {
  return {
    create: edits.filter(({ current }) => current === null),
    change: edits.filter(({ current, target }) => current !== null && target !== null),
    remove: edits.filter(({ target }) => target === null),
  };
}

/** Returns `key = old -> new`. A long value is cut to an excerpt that contains the first difference. */
export function describeEdit({ key, current, target }: Edit): string {
  const sharedBytes = current && target ? commonPrefix(current.value, target.value).length : 0;
  const start = sharedBytes < EXCERPT_BYTES - CONTEXT_BYTES ? 0 : sharedBytes - CONTEXT_BYTES;
  const values = [current, target]
    .filter((entry) => entry !== null)
    .map(({ value, lease = 0 }) => excerpt(value, start) + describeLease(lease));
  return `${formatKey(key)} = ${values.join(' -> ')}`;
}

function excerpt(value: Buffer, start: number): string {
  const from = startOfCharacter(value, start);
  const to = startOfCharacter(value, start + EXCERPT_BYTES);
  const text = formatBytes(value.subarray(from, to));
  return `${from > 0 ? '...' : ''}${text}${to < value.length ? '...' : ''}`;
}

/** Returns the bytes with which both values begin, without a part of a UTF-8 character. */
function commonPrefix(a: Buffer, b: Buffer): Buffer {
  const at = a.findIndex((byte, index) => byte !== b[index]);
  return at === -1 ? a : a.subarray(0, startOfCharacter(a, at));
}

/** A UTF-8 character has up to three continuation bytes, which have the bits 10xxxxxx. */
function startOfCharacter(bytes: Buffer, position: number): number {
  let at = position;
  while (at > Math.max(0, position - 3) && ((bytes[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  return at;
}

function describeLease(lease: LeaseId): string {
  if (isDeadline(lease)) return ` (until ${formatTime(deadlineOf(lease))})`;
  return lease === NO_LEASE ? '' : ` (lease ${lease})`;
}
