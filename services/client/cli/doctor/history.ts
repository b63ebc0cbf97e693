/** Reports how far back `relevo undo` can go, and warns if heavy writers have made that short. */
import type { ClusterView } from '../../../../runtime/rpc/admin/admin.js';
import { okFinding, warnFinding, type Finding } from './finding.js';

/** People often notice a mistake only on the next day. */
const SHORT_MINUTES = 24 * 60;
/** Even Kubernetes, which compacts on purpose, keeps this much. */
const MINUTES_MIN = 5;
/** Half of the default of HISTORY_BYTES. */
const LARGE_BYTES = 128 * 1024 * 1024;
const REMEDY =
  'find the writers with `relevo history`; keep an archive, or give the nodes more memory and a higher HISTORY_BYTES';

/** Returns nothing if the history is complete, or has no times. */
export function checkHistory({ nodes, clockMs }: ClusterView): Finding[] {
  const state = nodes.find(
    (node) => node.connected && node.state?.historyStartMs !== undefined,
  )?.state;
  if (state?.historyStartMs === undefined) return [];
  const { historyStartMs, historyBytes = 0, dataBytes, dataLimitBytes } = state;
  const minutes = Math.max(0, Math.floor((clockMs - historyStartMs) / 60_000));
  const seen = `undo can go back ${minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`}`;
  // The leader leaves two fifths of the room (docs/decisions/history.md). A smaller history may have another cause.
  const roomBytes = (dataLimitBytes || Infinity) - dataBytes + historyBytes;
  const isFull = historyBytes >= Math.min(roomBytes / 4, LARGE_BYTES);
  if (minutes >= (isFull ? SHORT_MINUTES : MINUTES_MIN)) return [okFinding('history', seen)];
  const cause = isFull
    ? 'heavy writers'
    : 'a restore, heavy writers, HISTORY_REVISIONS or a compaction by a client';
  return [warnFinding('history', `${seen}; it was shortened by ${cause}`, REMEDY)];
}
