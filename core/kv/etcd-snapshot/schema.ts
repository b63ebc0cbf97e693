/**
 * What etcd 3.4 to 3.7 keep in their database, a bbolt file. A snapshot is that file, followed by its SHA-256.
 * Source: etcd's server/storage/schema and server/storage/mvcc. All numbers are big-endian.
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

/** All buckets, sorted by name as bbolt requires. */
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

/** The keys in the buckets `auth` and `meta`. */
export const AUTH_ENABLED = 'authEnabled';
export const AUTH_REVISION = 'authRevision';
export const FINISHED_COMPACTION = 'finishedCompactRev';
/**
 * This revision is above the revision of the finished compaction while etcd removes versions. etcd resumes that work
 * after a restart.
 */
export const SCHEDULED_COMPACTION = 'scheduledCompactRev';
export const STORAGE_VERSION = 'storageVersion';

/** etcd 3.6 and 3.7 have the same schema, but 3.6 refuses a file marked 3.7. Older releases ignore the version. */
export const EXPORTED_VERSION = '3.6.0';
/** The versions that can be imported. The empty text matches, because 3.4 and 3.5 store no version. */
export const SUPPORTED_VERSIONS = /^(3\.[4-7]\.\d+)?$/;

export const CHECKSUM_BYTES = 32;
const SECTOR_BYTES = 512;

/** The size of a database is a multiple of a sector. So the size of a file shows whether a checksum follows. */
export const hasChecksum = (fileBytes: number): boolean =>
  fileBytes % SECTOR_BYTES === CHECKSUM_BYTES;

/** The key of a version: the revision, `_`, the position of the change within that revision, and `t` for a deletion. */
export interface RevisionKey {
  readonly revision: number;
  readonly sub: number;
  readonly isDeletion: boolean;
}

export const INTEGER_BYTES = 8;
const SUB_OFFSET = INTEGER_BYTES + 1;
const REVISION_KEY_BYTES = SUB_OFFSET + INTEGER_BYTES;
const SEPARATOR = '_'.charCodeAt(0);
const TOMBSTONE_MARK = 't'.charCodeAt(0);

export function encodeRevision({ revision, sub, isDeletion }: RevisionKey): Uint8Array {
  const bytes = new Uint8Array(REVISION_KEY_BYTES + Number(isDeletion));
  writeUint64(bytes, 0, revision);
  bytes[INTEGER_BYTES] = SEPARATOR;
  writeUint64(bytes, SUB_OFFSET, sub);
  if (isDeletion) bytes[REVISION_KEY_BYTES] = TOMBSTONE_MARK;
  return bytes;
}

/** Returns null if the bytes have another form. Numbers above 2^53 are rounded. */
export function decodeRevision(bytes: Uint8Array): RevisionKey | null {
  const isDeletion =
    bytes.length === REVISION_KEY_BYTES + 1 && bytes[REVISION_KEY_BYTES] === TOMBSTONE_MARK;
  if ((bytes.length !== REVISION_KEY_BYTES && !isDeletion) || bytes[INTEGER_BYTES] !== SEPARATOR)
    return null;
  return { revision: readUint64(bytes, 0), sub: readUint64(bytes, SUB_OFFSET), isDeletion };
}

/** Encodes a 64-bit integer in two's complement. */
export function encodeInteger(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(INTEGER_BYTES);
  viewOf(bytes).setBigInt64(0, BigInt(value));
  return bytes;
}

export function readUint64(bytes: Uint8Array, offset: number): number {
  let value = 0;
  for (let i = 0; i < INTEGER_BYTES; i++) value = value * 256 + (bytes[offset + i] as number);
  return value;
}

function writeUint64(bytes: Uint8Array, offset: number, value: number): void {
  for (let i = INTEGER_BYTES - 1, rest = value; rest > 0; i--, rest = Math.floor(rest / 256)) {
    bytes[offset + i] = rest % 256;
  }
}
