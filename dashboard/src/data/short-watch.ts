/**
 * Reads past events with a watch, and then ends it. A browser has only six connections to a host for all its tabs, so
 * no tab may keep a watch open.
 */
import type { Pair } from './key-store.js';

/** A silence also ends a watch, because an old etcd reports no progress, and other servers drop a late report. */
export const SILENCE_MS = { withProgress: 10_000, withoutProgress: 750 };

export interface KeyEvent extends Pair {
  /** The key before the change. It is missing for a new key, after a compaction, and unless the watch asks for it. */
  readonly previous?: Pair | undefined;
}

export interface WatchUpdate {
  /** The events of whole revisions. A deletion has version 0. */
  readonly events: readonly KeyEvent[];
  /** The revision to which the watch skips because of a compaction, or 0. */
  readonly compacted: number;
  /** The revision that the watch has reached, or 0 if this update does not tell. */
  readonly reached: number;
}

/** Passes on the updates up to the revision `newest`. Resolves with what has ended the watch. Rejects if it fails. */
export async function watchBriefly(
  watch: (signal: AbortSignal) => AsyncIterable<WatchUpdate>,
  { newest, silenceMs, signal }: { newest: number; silenceMs: number; signal: AbortSignal },
  onUpdate: (update: WatchUpdate) => void,
): Promise<'answer' | 'silence'> {
  const silence = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    for await (const update of watch(AbortSignal.any([signal, silence.signal]))) {
      onUpdate(update);
      if (update.reached >= newest) break;
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), silenceMs);
    }
    return 'answer';
  } catch (error) {
    if (silence.signal.aborted) return 'silence';
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
