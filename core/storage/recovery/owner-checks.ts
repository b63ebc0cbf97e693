/**
 * Checks during recovery that each file belongs to this cluster and to this data directory. A file that was copied from
 * elsewhere has valid checksums. But with another node's vote or log, this node could vote twice or lose acknowledged
 * entries.
 */
import { readSnapshotHeader, type SnapshotHeader } from '../snapshot/snapshot-file.js';
import { checkFormat, HEADER_BYTES_MAX } from '../other-format.js';
import { LINE_FEED } from '../sealed-line.js';
import { perform, Refused, RESTORE_ADVICE, type Steps } from '../disk/steps.js';
import type { Identity, Owner } from '../types.js';

/** A snapshot has the same bytes on every node, so it contains only the id of the cluster. */
export function checkCluster(path: string, clusterId: string, identity: Identity): void {
  if (clusterId === identity.clusterId) return;
  throw new Refused({
    code: 'other-cluster',
    message: `${path}, line 1: the file belongs to cluster ${printableId(clusterId)}, and this directory to cluster ${identity.clusterId}. ${RESTORE_ADVICE}`,
  });
}

/** Throws `Refused` unless this directory has written the file. */
export function checkOwner(path: string, { clusterId, storeId }: Owner, identity: Identity): void {
  checkCluster(path, clusterId, identity);
  if (storeId === identity.storeId) return;
  throw new Refused({
    code: 'other-node',
    message: `${path}, line 1: the file was written in another directory of this cluster (store ${printableId(storeId)}), and this one is store ${identity.storeId}. ${RESTORE_ADVICE}`,
  });
}

/** Returns the header of a snapshot, or null if the header is not valid. Throws `Refused` for another format. */
export function* loadSnapshotHeader(path: string): Steps<SnapshotHeader | null> {
  const { data } = yield* perform({ op: 'read', path, offset: 0, length: HEADER_BYTES_MAX });
  checkFormat(path, data);
  const feed = data?.indexOf(LINE_FEED) ?? -1;
  return data === undefined || data === null || feed < 0 ? null : readSnapshotHeader(data, 0, feed);
}

/** Returns the id for a message. A foreign file may contain control characters, so an invalid id is not printed. */
export const printableId = (id: string): string =>
  /^[\p{L}\p{N}._-]{1,64}$/u.test(id) ? id : '(invalid id)';
