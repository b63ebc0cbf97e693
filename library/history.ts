/** Implements `client.history`. etcd's API has no such request, so a watch from an old revision replays the changes. */
import { performance } from 'node:perf_hooks';
import type { Calls } from './calls.js';
import { timeoutUntil } from './durations.js';
import { RelevoError } from './error.js';
import { toDeleteChange, toPutChange } from './pairs.js';
import type { CallOptions, Change, Data, GetResult, HistoryOptions, KeyHistory } from './types.js';
import { Watch } from './watch.js';

const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_LIMIT = 1_000;
/**
 * A progress reply shows that the replay is complete. A watch that is behind sends no such reply, so the request is
 * repeated.
 */
const PROGRESS_INTERVAL_MS = 20;

/**
 * Reads the changes of `key`. If the first revision is compacted, the replay starts again at the oldest revision that
 * exists. `readCurrent` gets the key with the revision at which the replay ends.
 */
export async function readHistory(
  calls: Calls,
  key: Data,
  readCurrent: (options: CallOptions) => Promise<GetResult>,
  options: HistoryOptions,
): Promise<KeyHistory> {
  const {
    from: requestedFrom = 1,
    limit = DEFAULT_LIMIT,
    timeoutMs = DEFAULT_TIMEOUT_MS,
    signal,
  } = options;
  const endsAt = performance.now() + timeoutMs;
  const timeout = AbortSignal.timeout(Math.ceil(timeoutMs));
  const stopSignal = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
  for (let from = requestedFrom; ;) {
    const readMs = Math.min(timeoutUntil(endsAt), options.timeoutMs ?? calls.timeoutMs);
    const current = await readCurrent({ timeoutMs: readMs, signal });
    const watch = new Watch(
      calls,
      { key },
      { from, previous: true, signal: stopSignal },
      stopSignal,
    );
    // The replay of an existing key ends with its last put. That also works with an etcd that reports no progress.
    const progressTimer =
      current.pair === null
        ? setInterval(() => watch.askProgress(), PROGRESS_INTERVAL_MS)
        : undefined;
    try {
      const isCompacted = from > requestedFrom;
      const history = await readUntil(watch, current, { from, limit, isCompacted });
      if (history !== null) return history;
      // `close` ends the watches that it finds, but it waits for this call. So the replay starts again.
      if (!stopSignal.aborted && calls.lifeCycle.acceptsAllCalls) continue;
      const stopCode = stopSignal.aborted ? 'cancelled' : 'closed';
      const code = timeout.aborted ? 'timeout' : stopCode;
      const text = 'the history was not read to its end';
      throw calls.explainTimeout(new RelevoError(code, 'not-done', text));
    } catch (error) {
      // `oldestRevision` is set only if a compaction has ended the watch.
      if (watch.oldestRevision === null) throw error;
      from = watch.oldestRevision;
    } finally {
      clearInterval(progressTimer);
    }
  }
}

interface ReplayRange {
  readonly from: number;
  readonly limit: number;
  /** Whether changes that the caller requested, before `from`, are compacted. */
  readonly isCompacted: boolean;
}

/** Reads all changes up to the revision of `current`. Returns null if the watch ends earlier. */
async function readUntil(
  watch: Watch,
  current: GetResult,
  { from, limit, isCompacted }: ReplayRange,
): Promise<KeyHistory | null> {
  const newestChanges: Change[] = [];
  let totalCount = 0;
  const record = (change: Change): void => {
    totalCount += 1;
    // The history omits `previous`, which would repeat the change before.
    const isPut = change.kind === 'put';
    newestChanges.push(
      isPut ? toPutChange(change.pair, null) : toDeleteChange(change.key, change.revision, null),
    );
    if (newestChanges.length > limit) newestChanges.shift();
  };
  const lastRevision = current.pair?.modRevision ?? current.revision;
  for await (const { revision, changes, isPartial } of watch) {
    for (const change of changes) {
      // The put that wrote the oldest remaining value is compacted, so it is rebuilt from the previous pair.
      const { previous } = change;
      if (isCompacted && totalCount === 0 && previous !== null) {
        record(toPutChange(previous, null));
      }
      record(change);
    }
    if (revision < lastRevision || isPartial) continue;
    // The key has not changed since the compaction, so its current value is its whole history.
    if (isCompacted && totalCount === 0 && current.pair !== null) {
      record(toPutChange(current.pair, null));
    }
    return {
      revision: Math.max(revision, current.revision),
      from,
      changes: newestChanges,
      omitted: totalCount - newestChanges.length,
    };
  }
  return null;
}
