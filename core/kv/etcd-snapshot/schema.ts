/**
 * What etcd 3.4 to 3.7 keep in their database, a bbolt file. A snapshot is that file, followed by its SHA-256. Source: etcd's
 * server/storage/schema and server/storage/mvcc. All numbers are big-endian.
 *
 *     key        revision -> KeyValue: each version of each key that no compaction has removed
 *     lease      id -> StoredLease
 *     authUsers  name -> StoredUser
 *     authRoles  name -> StoredRole
 *     auth       whether authentication is enabled, and the revision of users and roles
 *     meta       the revision of the last compaction, and the version of this schema
 *
 * The other buckets describe the members and their alarms, which a restore does not keep.
 */
import { viewOf } from '../../bbolt/index.js';

/** In order. */
export const BUCKETS = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;
export type BucketName = (typeof BUCKETS)[number];

export const AUTH_ENABLED = 'authEnabled';
export const AUTH_REVISION = 'authRevision';
export const FINISHED_COMPACTION = 'finishedCompactRev';
/** It is later than the finished one while etcd removes versions. etcd completes it at its next start. */
export const SCHEDULED_COMPACTION = 'scheduledCompactRev';
export const STORAGE_VERSION = 'storageVersion';

/** The schema of written files. etcd 3.7 has the same, but 3.6 would refuse that number. Older releases ignore it. */
export const WRITTEN_VERSION = '3.6.0';
/** Files of 3.4 and 3.5 name no version. */
export const READ_VERSIONS = /^(3\.[4-7]\.\d+)?$/;

export const CHECKSUM_BYTES = 32;

/** A database consists of whole pages, so its size shows whether a checksum follows. */
export const hasChecksum = (fileBytes: number): boolean => fileBytes % 512 === CHECKSUM_BYTES;

/** The key of a version: the revision, `_`, its sub-revision, and `t` for a deletion. */
export interface RevisionKey {
  readonly revision: number;
  readonly sub: number;
  readonly isDeletion: boolean;
}

const REVISION_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION = 0x74;

export function encodeRevision({ revision, sub, isDeletion }: RevisionKey): Uint8Array {
  const bytes = new Uint8Array(REVISION_BYTES + Number(isDeletion));
  setNumber(bytes, 0, revision);
  bytes[8] = SEPARATOR;
  setNumber(bytes, 9, sub);
  if (isDeletion) bytes[REVISION_BYTES] = DELETION;
  return bytes;
}

/** Null if the bytes have another form. Numbers above 2^53 are rounded. */
export function decodeRevision(bytes: Uint8Array): RevisionKey | null {
  const isDeletion = bytes.length === REVISION_BYTES + 1 && bytes[REVISION_BYTES] === DELETION;
  if ((bytes.length !== REVISION_BYTES && !isDeletion) || bytes[8] !== SEPARATOR) return null;
  return { revision: numberAt(bytes, 0), sub: numberAt(bytes, 9), isDeletion };
}

/** Eight bytes. A negative number has the form of a large one. */
export function encodeInteger(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  viewOf(bytes).setBigInt64(0, BigInt(value));
  return bytes;
}

export function numberAt(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let place = at; place < at + 8; place++) value = value * 256 + (bytes[place] as number);
  return value;
}

function setNumber(bytes: Uint8Array, at: number, value: number): void {
  for (let place = at + 7, rest = value; rest > 0; place--, rest = Math.floor(rest / 256)) {
    bytes[place] = rest % 256;
  }
}
