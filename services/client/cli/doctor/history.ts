/** Reports how far back `relevo undo` can go, and warns if heavy writers have shortened the history. */
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { okFinding, warnFinding, type Finding } from './finding.js';

/** A full history should still cover this many minutes, because people often notice a mistake only on the next day. */
const FULL_HISTORY_MINUTES_MIN = 24 * 60;
/**
 * A history counts as full at half of a limit: of the default HISTORY_BYTES, or of half the room that the data leaves.
 */
const FULL_BYTES = 128 * 1024 * 1024;
const FULL_SHARE_OF_ROOM = 1 / 4;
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
  const age = minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`;
  const seen = `undo can go back ${age}`;
  // `dataBytes` includes the history. A limit of 0 means no quota.
  const roomBytes = (dataLimitBytes || Infinity) - dataBytes + historyBytes;
  const isFull = historyBytes >= Math.min(roomBytes * FULL_SHARE_OF_ROOM, FULL_BYTES);
  // A restore, HISTORY_REVISIONS and a compaction by a client shorten the history too, but on purpose.
  if (!isFull || minutes >= FULL_HISTORY_MINUTES_MIN) return [okFinding('history', seen)];
  return [warnFinding('history', `${seen}; it was shortened by heavy writers`, REMEDY)];
}
