/** Finds the newest revisions that changed some keys, with their times and users, for `history` and `undo`. */
import type { Change, KeySelector, Pair, RevisionKey, RevisionStamp } from '#library/index.js';
import { toPutChange } from '#library/pairs.js';
import { nullIf } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { FIRST_REVISION, NEWEST_REVISION } from '../moment.js';
import { hasLease } from './plan.js';
import { replay, type ReplayEnd } from '#services/backup/replay.js';

/** Without `diff`, a revision keeps only this many of its changes. */
const SAMPLE_CHANGES = 3;
/** Each window of `readNewest` has this many times the revisions of the previous window. */
const WINDOW_GROWTH = 4;
/**
 * A step of `searchLateChange` grows by this share of the distance. Larger steps would miss keys that
 * existed only briefly.
 */
const STEP_GROWTH = 1 / 8;
const NO_CHANGES = { created: 0, changed: 0, deleted: 0 } as const;

interface RevisionSummary {
  readonly revision: number;
  readonly counts: Record<ReturnType<typeof actionOf>, number>;
  readonly changes: Change[];
}

/** The changes of a revision, with its time and its user. */
export type StampedRevision = RevisionSummary & RevisionStamp;

/** How far the history reaches. */
export interface HistoryBounds {
  /** The newest revision of the cluster. */
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly oldest: Pick<RevisionStamp, 'revision' | 'time'>;
}

export interface RevisionList extends HistoryBounds {
  /** Whether `limit` has left out older revisions. */
  readonly more: boolean;
  /** The revisions in order, the newest last. */
  readonly revisions: readonly StampedRevision[];
}

interface ListOptions {
  readonly from: number;
  readonly limit: number;
  /** Keep all changes, with their previous values. */
  readonly diff: boolean;
  /** Leave out the keys with a lease, and the revision whose earlier state is compacted. */
  readonly onlyUndoable?: boolean;
  readonly only?: 'deletes';
}

export function actionOf(change: Change): 'created' | 'changed' | 'deleted' {
  if (change.kind === 'delete') return 'deleted';
  return change.pair.version === 1 ? 'created' : 'changed';
}

/** The user must have the right to read `keys`. */
export async function readBounds(
  invocation: Invocation,
  keys: KeySelector,
): Promise<HistoryBounds> {
  const { oldest, revision } =
    (await describe(invocation, [])) ?? (await searchBounds(invocation, keys));
  const described = await describe(invocation, [{ revision: oldest }]);
  return { revision, oldest: { revision: oldest, time: described?.stamps[0]?.time ?? null } };
}

/** Replays the history, so its time grows with the writes of all keys. */
export async function listRevisions(
  invocation: Invocation,
  keys: KeySelector,
  bounds: HistoryBounds,
  options: ListOptions,
): Promise<RevisionList> {
  const oldest = bounds.oldest.revision;
  const first = options.onlyUndoable ? oldest + 1 : oldest;
  const found = await replayUpTo(invocation, keys, oldest, bounds.revision, (end) =>
    readNewest(invocation, keys, { ...options, ...end, from: Math.max(first, options.from) }),
  );
  const revisions = await addStamps(invocation, found.slice(-options.limit));
  return { ...bounds, more: found.length > revisions.length, revisions };
}

/**
 * Returns the changes that can be undone among the newest `limit` versions of an existing key, the newest last. Each
 * version takes one read, however many writes other keys had. The list begins no earlier than the key's creation,
 * because a pair does not tell whether or when its key was deleted before.
 */
export async function listVersions(
  invocation: Invocation,
  current: Pair,
  limit: number,
): Promise<StampedRevision[]> {
  const client = await invocation.client();
  const found: RevisionSummary[] = [];
  let pair: Pair | null = current;
  for (let reads = 0; pair !== null && reads < limit; reads += 1) {
    const revision: number = pair.modRevision;
    const before = await client
      .getWithMeta(current.key, { ...invocation.callOptions(), revision: revision - 1 })
      .catch(nullIf('revision-compacted'));
    if (before === null) break;
    const change = toPutChange(pair, before.pair);
    const counts = { ...NO_CHANGES, [actionOf(change)]: 1 };
    if (!isLeased(change)) found.unshift({ revision, counts, changes: [change] });
    pair = before.pair;
  }
  return addStamps(invocation, found);
}

async function addStamps(
  invocation: Invocation,
  summaries: readonly RevisionSummary[],
): Promise<StampedRevision[]> {
  const wanted = summaries.flatMap(({ changes }) => changes.slice(0, 1));
  const stamps = (await describe(invocation, wanted))?.stamps ?? [];
  return summaries.map((summary, at) => ({ time: null, user: null, ...stamps[at], ...summary }));
}

/** Returns null in front of etcd, which has no bounds, times or users to report. */
async function describe(invocation: Invocation, revisions: readonly RevisionKey[]) {
  const client = await invocation.client();
  return client
    .describeRevisions(revisions, invocation.callOptions())
    .catch(nullIf('unimplemented'));
}

/**
 * Runs `read`, which replays changes up to `newest`. If etcd is too old for that, `read` runs again with another end.
 */
export async function replayUpTo<Result>(
  invocation: Invocation,
  keys: KeySelector,
  oldest: number,
  newest: number,
  read: (end: ReplayEnd) => Promise<Result>,
): Promise<Result> {
  const result = await read({ to: newest }).catch(nullIf('unimplemented'));
  if (result !== null) return result;
  const to = await searchLateChange(invocation, keys, oldest, newest);
  invocation.print.note(
    'This etcd is too old to show for certain the newest changes of deleted keys.',
  );
  return read({ to, endsWithChange: true });
}

/**
 * A watch reads only forwards. So this replays ever longer windows, the newest first, until it has more than `limit`
 * revisions.
 */
async function readNewest(
  invocation: Invocation,
  keys: KeySelector,
  options: ListOptions & ReplayEnd,
): Promise<RevisionSummary[]> {
  const { limit, diff, onlyUndoable = false, ...range } = options;
  const previous = diff || onlyUndoable;
  let found: RevisionSummary[] = [];
  let { to } = range;
  for (let size = limit + 1; to >= range.from && found.length <= limit; size *= WINDOW_GROWTH) {
    const from = Math.max(range.from, to - size + 1);
    const window: RevisionSummary[] = [];
    for await (const change of replay(invocation, keys, { ...range, previous, from, to })) {
      if (onlyUndoable && isLeased(change)) continue;
      const { revision } = change;
      let summary = window.at(-1);
      if (summary?.revision !== revision) {
        summary = { revision, counts: { ...NO_CHANGES }, changes: [] };
        window.push(summary);
        if (window.length > limit + 1) window.shift();
      }
      summary.counts[actionOf(change)] += 1;
      if (diff || summary.changes.length < SAMPLE_CHANGES) summary.changes.push(change);
    }
    found = [...window, ...found];
    to = from - 1;
  }
  return found;
}

/** A put that gives an existing key its first lease may be a mistake, so the previous value decides. */
function isLeased(change: Change): boolean {
  return hasLease(change.previous ?? (change.kind === 'put' ? change.pair : null));
}

/**
 * Returns a late revision that changed one of the keys, or 0. An old etcd reports no progress, so a replay must end
 * with such a revision. After the newest put of an existing key, a different count of keys reveals a deletion.
 */
async function searchLateChange(
  invocation: Invocation,
  keys: KeySelector,
  oldest: number,
  newest: number,
): Promise<number> {
  const client = await invocation.client();
  const call = invocation.callOptions();
  const newestPut = { sortBy: 'modRevision', descending: true, limit: 1, keysOnly: true } as const;
  const { pairs, count } = await client.range(keys, { ...call, ...newestPut, revision: newest });
  const lastPut = pairs[0]?.modRevision ?? 0;
  const countDiffers = async (revision: number): Promise<boolean> =>
    (await client.range(keys, { ...call, countOnly: true, revision })).count !== count;
  const floor = Math.max(oldest, lastPut);
  let low = newest;
  let high: number;
  do {
    if (low === floor) return lastPut;
    high = low;
    const step = 1 + Math.floor((newest - low) * STEP_GROWTH);
    low = Math.max(floor, low - step);
  } while (!(await countDiffers(low)));
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (await countDiffers(middle)) low = middle;
    else high = middle;
  }
  return high;
}

/** etcd does not tell its compacted revision, so a binary search with reads finds it. */
async function searchBounds(invocation: Invocation, keys: KeySelector) {
  const client = await invocation.client();
  const read = (revision: number) =>
    client.range(keys, { ...invocation.callOptions(), countOnly: true, revision });
  const { revision } = await read(NEWEST_REVISION);
  let oldest = FIRST_REVISION;
  for (let readable = revision; oldest < readable;) {
    const middle = Math.floor((oldest + readable) / 2);
    if ((await read(middle).catch(nullIf('revision-compacted'))) === null) oldest = middle + 1;
    else readable = middle;
  }
  return { oldest, revision };
}
