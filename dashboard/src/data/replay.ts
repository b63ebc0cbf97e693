/**
 * Finds the newest changes of a prefix. A watch reads only forwards, and transfers the values too. So it starts a few
 * revisions ago, and again from ever earlier revisions, until it has enough changes or meets those of the last poll.
 */
import { addEvents, type RevisionSummary } from './changes.js';
import { SILENCE_MS, watchBriefly, type WatchUpdate } from './short-watch.js';

export const REVISIONS_MAX = 100;
const FIRST_WINDOW = 200;
const WINDOW_GROWTH = 4;
/** etcd is silent while it searches a window, so a wide window gets more time. */
const SEARCH_MS_PER_REVISION = 0.05;
/** Revisions that were only silent are read again after this many polls, because the silence may have been a delay. */
const POLLS_PER_RECHECK = 30;

export interface Replay {
  readonly from: number;
  /** The revision at which the watch began instead of `from`, because of a compaction, or 0. */
  readonly compacted: number;
  /** At most `REVISIONS_MAX`, the newest last. */
  readonly summaries: readonly RevisionSummary[];
  /** The next poll continues after this revision. */
  readonly reached: number;
  /** Present if a silence has advanced `reached`: the last revision before that, and the polls since. */
  readonly doubt?: { readonly after: number; readonly polls: number } | undefined;
  /** The revision of the store at this poll. */
  readonly newest: number;
}

interface ReplayOptions {
  readonly watch: (from: number, signal: AbortSignal) => AsyncIterable<WatchUpdate>;
  /** The revision of the store. */
  readonly newest: number;
  /** Whether the server is known to report the end of the past changes. */
  readonly reportsProgress: boolean;
  /** Gets each window of the first search, which can take long. */
  readonly onWindow: (replay: Replay) => void;
  readonly signal: AbortSignal;
}

export const NOTHING_READ: Replay = { from: 1, compacted: 0, summaries: [], reached: 0, newest: 0 };

export const needsWiderWindow = ({ from, compacted, summaries }: Replay): boolean =>
  summaries.length < REVISIONS_MAX && compacted === 0 && from > 1;

/** Returns `known` with the changes since then. Rejects when a watch fails, or `signal` aborts it. */
export async function pollChanges(known: Replay, options: ReplayOptions): Promise<Replay> {
  // The cluster was replaced, for example from a backup.
  if (options.newest < known.newest) return pollChanges(NOTHING_READ, options);
  if (known.doubt === undefined) return readSince(known, options);

  const { after, polls } = known.doubt;
  if (polls < POLLS_PER_RECHECK)
    return readSince({ ...known, doubt: { after, polls: polls + 1 } }, options);
  const summaries = known.summaries.filter(({ revision }) => revision <= after);
  return readSince({ ...known, summaries, reached: after, doubt: undefined }, options);
}

async function readSince(known: Replay, options: ReplayOptions): Promise<Replay> {
  if (options.newest <= known.reached) return known;

  const next = known.reached + 1;
  for (let size = FIRST_WINDOW; ; size *= WINDOW_GROWTH) {
    const found = await readWindow(Math.max(next, options.newest - size), known, options);
    if (found.from === next && found.compacted === 0) {
      const summaries = [...known.summaries, ...found.summaries].slice(-REVISIONS_MAX);
      return {
        ...found,
        from: known.from,
        compacted: known.compacted,
        summaries,
        doubt: known.doubt ?? found.doubt,
      };
    }
    if (!needsWiderWindow(found)) return found;
    if (known === NOTHING_READ) options.onWindow(found);
  }
}

async function readWindow(
  from: number,
  known: Replay,
  { watch, newest, reportsProgress, signal }: ReplayOptions,
): Promise<Replay> {
  const { withProgress, withoutProgress } = SILENCE_MS;
  const searchMs = withoutProgress + (newest - from) * SEARCH_MS_PER_REVISION;
  const silenceMs = reportsProgress ? withProgress : Math.min(searchMs, withProgress);

  const summaries: RevisionSummary[] = [];
  let compacted = 0;
  let reached = from - 1;
  const add = (update: WatchUpdate): void => {
    compacted = Math.max(compacted, update.compacted);
    reached = Math.max(reached, update.reached, compacted - 1);
    addEvents(summaries, update.events);
    summaries.splice(0, summaries.length - REVISIONS_MAX);
  };
  const end = await watchBriefly((stop) => watch(from, stop), { newest, silenceMs, signal }, add);

  // One silence may be a delay. So revisions count as empty only when a second poll has found nothing in them.
  const found = { from, compacted, summaries, reached, newest };
  if (end !== 'silence' || reportsProgress || reached >= known.newest) return found;
  return { ...found, reached: known.newest, doubt: { after: reached, polls: 0 } };
}
