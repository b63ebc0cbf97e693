/**
 * Implements `client.history`. etcd's API has no request for the history of a key, so this file replays it with a watch
 * that begins in the past.
 */
import type { Calls } from './calls.js';
import { RelevoError } from './error.js';
import { deletedKey } from './results.js';
import type { Change, Data, GetResult, HistoryOptions, KeyHistory } from './types.js';
import { Watch } from './watch.js';

const TIMEOUT_MS = 30_000;
const CHANGES_MAX = 1_000;
/** A watch that is still catching up ignores a progress request, so the request is repeated. */
const ASK_EVERY_MS = 20;

/**
 * Reads the changes of `key`. If the first revision is compacted, it starts again at the oldest one that exists.
 * `readCurrent` gets the key with the revision at which the replay ends.
 */
export async function readHistory(
  calls: Calls,
  key: Data,
  read: () => Promise<GetResult>,
  options: HistoryOptions,
): Promise<KeyHistory> {
  const { from: wanted = 1, limit = CHANGES_MAX, timeoutMs = TIMEOUT_MS, signal } = options;
  const timeout = AbortSignal.timeout(timeoutMs);
  const stopped = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
  for (let from = wanted; ;) {
    const now = await read();
    const watch = new Watch(calls, { key }, { from, previous: true, signal: stopped });
    const asking = setInterval(() => watch.askProgress(), ASK_EVERY_MS);
    try {
      const history = await readUntil(watch, now, { from, limit, isCut: from > wanted });
      if (history !== null) return history;
      const code = timeout.aborted ? 'timeout' : 'cancelled';
      throw new RelevoError(code, 'not-done', 'the history was not read to its end');
    } catch (error) {
      if (watch.oldest === null) throw error;
      from = watch.oldest;
    } finally {
      clearInterval(asking);
    }
  }
}

interface Part {
  readonly from: number;
  readonly limit: number;
  /** Whether changes that the caller requested, before `from`, are compacted. */
  readonly isCut: boolean;
}

/** Reads all changes up to the revision of `current`. Returns null if the watch was stopped before. */
async function readUntil(
  watch: Watch,
  now: GetResult,
  { from, limit, isCut }: Part,
): Promise<KeyHistory | null> {
  const kept: Change[] = [];
  let count = 0;
  const keep = (change: Change): void => {
    count += 1;
    const isPut = change.kind === 'put';
    kept.push(
      isPut ? { ...change, previous: null } : deletedKey(change.key, change.revision, null),
    );
    if (kept.length > limit) kept.shift();
  };
  for await (const { revision, changes, isPartial } of watch) {
    for (const change of changes) {
      // A compaction keeps the pair that existed at its revision.
      const { previous } = change;
      if (isCut && count === 0 && previous !== null) {
        keep({ kind: 'put', pair: previous, previous: null });
      }
      keep(change);
    }
    if (revision < now.revision || isPartial) continue;
    if (isCut && count === 0 && now.pair !== null) {
      keep({ kind: 'put', pair: now.pair, previous: null });
    }
    return { revision, from, changes: kept, omitted: count - kept.length };
  }
  return null;
}
