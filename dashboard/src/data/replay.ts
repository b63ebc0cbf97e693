/**
 * Finds the newest changes of a prefix, and then follows it. A watch reads only forwards, and transfers the values too.
 * So it starts a few revisions ago, and again from ever earlier revisions until it has enough changes.
 */
import { addEvents, type RevisionSummary } from './changes.js';
import type { WatchUpdate } from './etcd.js';

export const REVISIONS_MAX = 100;
const FIRST_WINDOW = 200;
const WINDOW_GROWTH = 4;
/**
 * A silence also ends a window, because an old etcd reports no progress, and other servers drop a late report. If that
 * is too early, no change is lost: each window includes the previous one, and the last watch stays open.
 */
const SILENCE_MS = { withProgress: 10_000, withoutProgress: 750 };

/** The watch changes this object in place. */
export interface Replay {
  readonly from: number;
  /** The revision at which the watch began instead of `from`, because of a compaction, or 0. */
  compacted: number;
  /** At most `REVISIONS_MAX`, the newest last. */
  readonly summaries: RevisionSummary[];
}

interface ReplayOptions {
  readonly watch: (from: number, signal: AbortSignal) => AsyncIterable<WatchUpdate>;
  /** The revision of the store. */
  readonly newest: number;
  /** Whether the server is known to report the end of the past changes. */
  readonly reportsProgress: boolean;
  /** Gets each window when its past changes have arrived. */
  readonly onWindow: (replay: Replay) => void;
  readonly signal: AbortSignal;
}

export const needsWiderWindow = ({ from, compacted, summaries }: Replay): boolean =>
  summaries.length < REVISIONS_MAX && compacted === 0 && from > 1;

/** Resolves when the server ends a watch. Rejects when a watch fails, or `signal` aborts it. */
export async function followChanges(options: ReplayOptions): Promise<void> {
  let size = FIRST_WINDOW;
  while ((await followWindow(size, options)) === 'too-narrow') size *= WINDOW_GROWTH;
}

async function followWindow(
  size: number,
  { watch, newest, reportsProgress, onWindow, signal }: ReplayOptions,
): Promise<'too-narrow' | 'ended'> {
  const replay: Replay = { from: Math.max(1, newest - size), compacted: 0, summaries: [] };
  const widen = new AbortController();
  const report = (): void => {
    onWindow(replay);
    if (needsWiderWindow(replay)) widen.abort();
  };
  const silenceMs = reportsProgress ? SILENCE_MS.withProgress : SILENCE_MS.withoutProgress;
  let silence: ReturnType<typeof setTimeout> | undefined;
  try {
    for await (const update of watch(replay.from, AbortSignal.any([signal, widen.signal]))) {
      replay.compacted = Math.max(replay.compacted, update.compacted);
      addEvents(replay.summaries, update.events);
      replay.summaries.splice(0, replay.summaries.length - REVISIONS_MAX);
      clearTimeout(silence);
      if (update.reached >= newest) report();
      else silence = setTimeout(report, silenceMs);
    }
  } catch (error) {
    if (!widen.signal.aborted) throw error;
  } finally {
    clearTimeout(silence);
  }
  return widen.signal.aborted ? 'too-narrow' : 'ended';
}
