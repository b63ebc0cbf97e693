import { courseOf } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';

export const STORAGE_EDITS: readonly Edit[] = [
  {
    name: 'after a failed sync, recovery writes the last line of the log again in place',
    source: 'found here with ext4 in Linux 6.12',
    file: 'core/storage/recovery/last-segment.ts',
    right: 'replaceFile(path, bytes, LOG, rules)',
    wrong: `[bytes.lastIndexOf(10, -2) + 1].flatMap((size) => [
      { op: 'truncate', path, size },
      { op: 'append-sync', path, size, data: bytes.subarray(size) },
    ])`,
    symptom: 'durable is on disk',
    course: courseOf(['failing-disk', 'full-disk']),
  },
  {
    name: 'a follower does not count the lines that it receives',
    file: 'core/storage/log/log-cache.ts',
    right: 'this.#cachedBytes += countBytes(piece);',
    wrong: '',
    symptom: 'the cached bytes are the sum of the cached lines',
  },
  {
    name: 'a leader counts committed entries as uncommitted',
    file: 'core/raft/replication.ts',
    right: 'leadership.uncommittedBytes -= log.bytesBetween(oldCommitIndex, index);',
    wrong: '',
    symptom: 'the uncommitted bytes are the sum of the uncommitted entries',
  },
  {
    name: 'a replaced list of versions is never freed',
    file: 'core/kv/data/item.ts',
    right: 'if (oldList !== NO_BLOCK) slabs.free(oldList);',
    wrong: '',
    symptom: 'each block has one owner',
  },
  {
    name: 'an acknowledged answer still counts for its session',
    file: 'core/kv/sessions/session-table.ts',
    right: 'session.bytes -= bytes;',
    wrong: '',
    symptom: 'the bytes of a session are the sum of its answers',
  },
];
