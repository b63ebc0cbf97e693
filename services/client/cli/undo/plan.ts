/**
 * Computes the writes of `revert` and `import` by comparing sorted states. Only the differences stay in memory. A plan
 * has all its values, so a compaction cannot stop it halfway.
 */
import { hasCode, type LeaseId, type Pair } from '../../index.js';
import type { Invocation } from '../invocation.js';
import { keyAfter } from '../output/bytes.js';
import { readPairs } from '../pages.js';

export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
  /** 0 means no lease. It is missing if the source has no leases; an existing key then keeps its own. */
  readonly lease?: LeaseId;
}

/** Entries in the order of their keys. */
export type State<Item = Entry> = AsyncIterable<Item> | Iterable<Item>;

/** The write of one key. Null means that the key does not exist. */
export interface Edit {
  readonly key: Buffer;
  readonly current: Pair | null;
  readonly target: Entry | null;
}

export interface Plan {
  /** In the order of their keys. */
  readonly edits: readonly Edit[];
  /** The keys that do not come back, because their lease has ended. */
  readonly expired: readonly Buffer[];
  /** The keys that stay as they are, because they changed again after the revision to undo. */
  readonly conflicts: readonly Buffer[];
}

const LEASE_READS_IN_FLIGHT = 100;

/** Plans to make the keys with this prefix equal to `state`. */
export async function planState(
  invocation: Invocation,
  prefix: Uint8Array,
  state: State,
): Promise<Plan> {
  const edits: Edit[] = [];
  for await (const [key, current, target] of join(readPairs(invocation, { prefix }), state)) {
    if (!isSame(current, target)) edits.push({ key, current, target });
  }
  return { ...(await dropEndedLeases(invocation, edits)), conflicts: [] };
}

/** Plans to write these sorted entries, and to delete nothing. */
export async function planPuts(invocation: Invocation, entries: readonly Entry[]): Promise<Plan> {
  const puts: Omit<Edit, 'current'>[] = entries.map((target) => ({ key: target.key, target }));
  const { edits, expired } = await dropEndedLeases(invocation, await withCurrent(invocation, puts));
  return { edits: edits.filter(({ target }) => target !== null), expired, conflicts: [] };
}

/** Plans to undo the step from `before` to `after`. Keys that already have their old value need no write. */
export async function planUndo(invocation: Invocation, before: State, after: State): Promise<Plan> {
  const changes = [];
  for await (const [key, target, written] of join(before, after)) {
    if (!isSame(written, target)) changes.push({ key, target, written });
  }
  const { edits, expired } = await dropEndedLeases(
    invocation,
    await withCurrent(invocation, changes),
  );
  // The end of a lease is not a later change that somebody wants to keep.
  const ended = await findEndedLeases(
    invocation,
    edits.map(({ current, written }) => (current === null ? written : null)),
  );
  const isUntouched = ({ current, written }: (typeof edits)[number]): boolean =>
    isSame(current, ended.has(written?.lease ?? 0) ? null : written);
  const conflicts = edits.filter((edit) => !isUntouched(edit)).map(({ key }) => key);
  return { edits: edits.filter(isUntouched), expired, conflicts };
}

function isSame(current: Entry | null, target: Entry | null): boolean {
  if (current === null || target === null) return current === target;
  return current.value.equals(target.value) && current.lease === (target.lease ?? current.lease);
}

/** Adds the current pair to each of the sorted items. */
async function withCurrent<Item extends Keyed>(
  invocation: Invocation,
  items: readonly Item[],
): Promise<(Item & Pick<Edit, 'current'>)[]> {
  const [first, last] = [items[0], items.at(-1)];
  if (first === undefined || last === undefined) return [];
  const pairs = readPairs(invocation, { key: first.key, end: keyAfter(last.key) });
  const joined = [];
  try {
    for await (const [, current, item] of join(pairs, items)) {
      if (item !== null) joined.push({ ...item, current });
    }
    return joined;
  } catch (error) {
    if (!hasCode(error, 'permission-denied') || items.length === 1) throw error;
  }
  // A user may have the right to read these keys, but not those between them.
  const half = Math.floor(items.length / 2);
  const lower = await withCurrent(invocation, items.slice(0, half));
  return [...lower, ...(await withCurrent(invocation, items.slice(half)))];
}

/** Treats a target whose lease has ended as a missing key. Returns the edits that still change something. */
async function dropEndedLeases<Item extends Edit>(
  invocation: Invocation,
  edits: readonly Item[],
): Promise<{ edits: Item[]; expired: Buffer[] }> {
  const ended = await findEndedLeases(
    invocation,
    edits.map(({ target }) => target),
  );
  const hasEnded = ({ target }: Edit): boolean => ended.has(target?.lease ?? 0);
  return {
    edits: edits
      .map((edit) => (hasEnded(edit) ? { ...edit, target: null } : edit))
      .filter(({ current, target }) => !isSame(current, target)),
    expired: edits.filter(hasEnded).map(({ key }) => key),
  };
}

async function findEndedLeases(
  invocation: Invocation,
  entries: readonly (Entry | null)[],
): Promise<Set<LeaseId>> {
  const client = await invocation.client();
  const unread = [...new Set(entries.map((entry) => entry?.lease ?? 0))].filter((id) => id !== 0);
  const ended = new Set<LeaseId>();
  while (unread.length > 0) {
    await Promise.all(
      unread.splice(-LEASE_READS_IN_FLIGHT).map(async (lease) => {
        // Node warns about more than ten listeners on one signal.
        const options = {
          ...invocation.callOptions(),
          signal: AbortSignal.any([invocation.signal]),
        };
        if ((await client.lease.timeToLive(lease, options)) === null) ended.add(lease);
      }),
    );
  }
  return ended;
}

type Keyed = Pick<Entry, 'key'>;

/** A merge join: yields each key of either side in order, with its items. */
async function* join<Left extends Keyed, Right extends Keyed>(
  lefts: State<Left>,
  rights: State<Right>,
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
