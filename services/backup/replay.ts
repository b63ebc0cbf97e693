/** Reads past changes of many keys. etcd's API has no such request, so a watch replays them. */
import assert from 'node:assert';
import type { Change, KeySelector, WatchOptions } from '#library/index.js';
import { Watch } from '#library/watch.js';
import { Interrupted } from '#runtime/lifecycle/command-errors.js';
import type { Source } from './source.js';

/** A watch that is behind ignores a request for progress, so the request is repeated. */
const PROGRESS_INTERVAL_MS = 20;

export interface ReplayEnd {
  readonly to: number;
  /** One of the keys is known to change at `to` or later, so the replay ends without a report of progress. */
  readonly endsWithChange?: boolean;
}

interface ReplayOptions extends ReplayEnd, Pick<WatchOptions, 'previous'> {
  readonly from: number;
  readonly only?: 'deletes' | undefined;
}

/**
 * Yields the changes of the revisions `from` to `to`, as far as they are not compacted. Throws a `RelevoError` with the
 * code `unimplemented` if the replay needs a report of progress from an etcd that is too old for that.
 */
export async function* replay(
  source: Source,
  keys: KeySelector,
  options: ReplayOptions,
): AsyncGenerator<Change> {
  const { to, endsWithChange = false, ...watchOptions } = options;
  if (options.from > to) return;
  const client = await source.client();
  // The server must not filter out the change that ends the replay.
  const only = endsWithChange ? undefined : options.only;
  const watch = client.watch(keys, { ...watchOptions, only, signal: source.signal });
  // The public type `Watcher` cannot ask for progress.
  assert(watch instanceof Watch);
  const timer = endsWithChange
    ? undefined
    : setInterval(() => watch.askProgress(), PROGRESS_INTERVAL_MS);
  const progress = source.progress();
  try {
    for await (const { revision, changes, isPartial } of watch) {
      progress.count(
        'searched',
        Math.min(revision, to) - options.from + 1,
        to - options.from + 1,
        'revisions',
      );
      yield* changes.filter(
        (each) => each.revision <= to && (!options.only || each.kind === 'delete'),
      );
      if (revision > to || (revision === to && !isPartial)) return;
    }
    throw new Interrupted();
  } catch (error) {
    if (watch.oldestRevision === null) throw error;
  } finally {
    clearInterval(timer);
  }
  // The watch has met a compaction, so the replay continues at the oldest revision that is left.
  yield* replay(source, keys, { ...options, from: watch.oldestRevision });
}
