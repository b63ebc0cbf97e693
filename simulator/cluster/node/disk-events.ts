/** Recognises rare work of a node by its disk requests, because the node does not report that work. */
import {
  CUT,
  PARTIAL,
  QUARANTINE,
  SNAPSHOTS,
  UNFINISHED,
  type DiskRequest,
  type DiskResult,
} from '#core/storage/index.js';

/** Returns the event of `sometimes.ts` that the request shows, or null. */
export function eventOf(request: DiskRequest, result: DiskResult): string | null {
  if (request.op === 'rename' && request.to.startsWith(QUARANTINE))
    return request.from.startsWith(SNAPSHOTS) ? 'snapshot in quarantine' : null;
  if (request.lane !== 'snapshot' || !result.ok) return null;
  if (request.op === 'remove' && request.path.endsWith(UNFINISHED)) return 'snapshot abandoned';
  return request.op === 'read' && result.data === null ? 'snapshot gone during its transfer' : null;
}

/**
 * Whether the request begins a change of several files, which recovery must finish after a crash. It renames the record
 * of a truncation, or a received snapshot that replaces the log.
 */
export function beginsRepair(request: DiskRequest): boolean {
  return request.op === 'rename' && (request.to === CUT || request.from.endsWith(PARTIAL));
}
