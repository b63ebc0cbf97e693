/**
 * Computes the writes of `undo` and `import` by comparing sorted states. Only the differences stay in memory.
 * A key with a lease belongs to a running program, so no plan creates, changes or deletes such a key.
 */
import { hasCode, type LeaseId, type Pair } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { keyAfter } from '../output/bytes.js';
import { readPairs } from '../pages.js';
import { readScope, type Scope } from './scope.js';

export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
  /** The key's lease, or 0 for no lease. The field is missing if the source has no leases. */
  readonly lease?: LeaseId;
}

/** The state of some keys, in the order of these keys. */
export type SortedEntries<Item = Entry> = AsyncIterable<Item> | Iterable<Item>;

/** The write of one key. Null means that the key does not exist. */
export interface Edit {
  readonly key: Buffer;
  readonly current: Pair | null;
  readonly target: Entry | null;
}

/** A write that is wanted only if the key still has the expected value. Null means that the key does not exist. */
export interface Step {
  readonly key: Buffer;
  readonly expected: Entry | null;
  readonly target: Entry | null;
}

export interface Plan {
  /** The writes, in the order of their keys. */
  readonly edits: readonly Edit[];
  /** The keys that stay as they are, because they have a lease now or in the source. */
  readonly leased: readonly Edit[];
  /** The keys that stay as they are, because they do not have the expected value. */
  readonly conflicts: readonly Buffer[];
  /** True if the source may lack a part of the mistake. */
  readonly isPartial?: boolean;
  /** True if a conflict may come from an earlier transaction whose outcome is unknown. */
  readonly hasUnknownOutcome?: boolean;
  /** Sentences about harm that the writes may do. */
  readonly warnings?: readonly string[];
}

export const hasLease = (entry: Entry | null): boolean => (entry?.lease ?? 0) !== 0;

/** Returns the keys that should get a value without a lease, but have a lease now. */
export const blockedKeys = ({ leased }: Plan): Buffer[] =>
  leased.filter(({ target }) => target !== null && !hasLease(target)).map(({ key }) => key);

/** Plans to make the keys of the scope equal to `state`. */
export async function planState(
  invocation: Invocation,
  scope: Scope,
  state: SortedEntries,
): Promise<Plan> {
  const edits: Edit[] = [];
  for await (const [key, current, target] of mergeJoin(readScope(invocation, scope), state)) {
    if (!isSame(current, target)) edits.push({ key, current, target });
  }
  return toPlan(edits);
}

/**
 * Plans these sorted steps. A key that already has its target needs no write. With `overwrite`,
 * any value is as expected.
 */
export async function planSteps(
  invocation: Invocation,
  steps: readonly Step[],
  overwrite = false,
): Promise<Plan> {
  return toPlan(await withCurrent(invocation, steps), ({ current, expected }) => {
    if (overwrite) return true;
    // The end of a lease is not a later change that somebody wants to keep.
    return isSame(current, hasLease(expected) ? null : expected);
  });
}

/** Returns the steps that create these entries. */
export const stepsToCreate = (entries: readonly Entry[]): Step[] =>
  entries.map((target) => ({ key: target.key, expected: null, target }));

/** Returns the steps that lead from `after` back to `before`. */
export async function stepsBack(before: SortedEntries, after: SortedEntries): Promise<Step[]> {
  const steps = [];
  for await (const [key, target, expected] of mergeJoin(before, after)) {
    if (!isSame(expected, target)) steps.push({ key, expected, target });
  }
  return steps;
}

export function toPlan<Item extends Edit>(
  items: readonly Item[],
  isAsExpected: (item: Item) => boolean = () => true,
): Plan {
  const edits: Edit[] = [];
  const leased: Edit[] = [];
  const conflicts: Buffer[] = [];
  for (const item of items) {
    if (isSame(item.current, item.target)) continue;
    if (hasLease(item.current) || hasLease(item.target)) leased.push(item);
    else if (isAsExpected(item)) edits.push(item);
    else conflicts.push(item.key);
  }
  return { edits, leased, conflicts };
}

export function isSame(a: Entry | null, b: Entry | null): boolean {
  if (a === null || b === null) return a === b;
  return a.value.equals(b.value) && (a.lease ?? 0) === (b.lease ?? 0);
}

/** Adds the current pair to each of the sorted items. */
export async function withCurrent<Item extends Keyed>(
  invocation: Invocation,
  items: readonly Item[],
): Promise<(Item & Pick<Edit, 'current'>)[]> {
  const progress = invocation.progress();
  let compared = 0;
  const parts = await readPermitted(items, async (keys, part) => {
    const pairs = 'end' in keys ? readPairs(invocation, keys) : readScope(invocation, keys);
    const joined = [];
    for await (const [, current, item] of mergeJoin(pairs, part)) {
      if (item !== null) joined.push({ ...item, current });
      progress.count('compared', compared + joined.length, items.length);
    }
    compared += joined.length;
    return joined;
  });
  return parts.flat();
}

type KeySpan = Keyed | (Keyed & { readonly end: Uint8Array });

/**
 * Calls `read` with the range of the sorted items. A user may have the right to read these keys, but not those between
 * them. So a range that is denied is halved. Returns the result of each range.
 */
export async function readPermitted<Item extends Keyed, Result>(
  items: readonly Item[],
  read: (keys: KeySpan, items: readonly Item[]) => Promise<Result>,
): Promise<Result[]> {
  const first = items[0];
  const last = items.at(-1);
  if (first === undefined || last === undefined) return [];
  const { key } = first;
  try {
    return [await read(first === last ? { key } : { key, end: keyAfter(last.key) }, items)];
  } catch (error) {
    if (!hasCode(error, 'permission-denied') || items.length === 1) throw error;
  }
  const half = Math.floor(items.length / 2);
  const lower = await readPermitted(items.slice(0, half), read);
  return [...lower, ...(await readPermitted(items.slice(half), read))];
}

type Keyed = Pick<Entry, 'key'>;

/** Yields each key of either side in order, with its items. */
async function* mergeJoin<Left extends Keyed, Right extends Keyed>(
  lefts: SortedEntries<Left>,
  rights: SortedEntries<Right>,
): AsyncGenerator<[Buffer, Left | null, Right | null]> {
  const rest =
    Symbol.asyncIterator in rights ? rights[Symbol.asyncIterator]() : rights[Symbol.iterator]();
  try {
    let right = await rest.next();
    for await (const left of lefts) {
      for (; !right.done && right.value.key.compare(left.key) < 0; right = await rest.next()) {
        yield [right.value.key, null, right.value];
      }
      const match = !right.done && right.value.key.equals(left.key) ? right.value : null;
      yield [left.key, left, match];
      if (match !== null) right = await rest.next();
    }
    for (; !right.done; right = await rest.next()) yield [right.value.key, null, right.value];
  } finally {
    await rest.return?.();
  }
}
