/**
 * Recovery writes the last segment of the log to a new file, because a sync of the old file may have failed:
 * 1. The sync of entry 7 fails. Linux reports that once, and marks the pages as clean.
 * 2. The node restarts, and reads entry 7 from the cache. It syncs the file, or even writes the entry again in place.
 *    Both succeed, but ext4 still counts the blocks as unwritten.
 * 3. The node acknowledges entry 7. After a reboot, the file has zeros there.
 *
 * No file shows whether that has happened, so every start makes the copy. Even a last note may be only in the cache,
 * and would be a hole before the next entries. Earlier segments need no copy: a segment begins only after the sync of
 * the previous one has succeeded.
 *
 * Rewriting the old file could lose acknowledged entries in a crash. `committed.json`, `lock.json`, `keys.txt` and
 * an undo's journal are written in place: their readers recognise zeros, and no acknowledgement depends on them.
 */
import { replaceFile } from '../disk/file-operations.js';
import { diskError, perform, type Steps } from '../disk/steps.js';
import type { Scan, SegmentFile } from '../log/log-scanner.js';
import { KEYS, LOG, segmentPath, UNFINISHED } from '../paths.js';
import type { StorageRules } from '../rules.js';
import type { DiskFailure } from '../types.js';

/**
 * Replaces the last valid segment by the bytes of the scan, because the cache may have dropped its pages since. The old
 * file stays whole until the copy is durable. Throws `Refused` if the disk fails.
 */
export function* copyLastSegment(
  files: readonly SegmentFile[],
  { segments }: Scan,
  rules: StorageRules,
): Steps<void> {
  const file = files.find(({ first }) => first === segments.at(-1)?.first);
  if (file === undefined || !rules.copiesLastSegment()) return;

  let failure = yield* tryCopy(file, rules);
  // keys.txt goes only if its room is needed: people read it, and a node writes a large one rarely.
  if (failure?.code === 'full') {
    yield { op: 'remove', path: KEYS };
    failure = yield* tryCopy(file, rules);
  }
  if (failure !== null) throw diskError(failure, file.bytes.length);
}

/** Removes an incomplete copy, which would fill the disk, and whose blocks must not be written again. */
function* tryCopy({ first, bytes }: SegmentFile, rules: StorageRules): Steps<DiskFailure | null> {
  const path = segmentPath(first);
  for (const operation of replaceFile(path, bytes, LOG, rules)) {
    const result = yield operation;
    if (result.ok) continue;
    yield* perform({ op: 'remove', path: path + UNFINISHED });
    return result;
  }
  return null;
}
