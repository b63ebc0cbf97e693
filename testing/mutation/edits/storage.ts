import type { Edit } from './edit.js';

export const STORAGE_EDITS: readonly Edit[] = [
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
