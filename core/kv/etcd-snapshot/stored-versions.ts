/**
 * Reads the versions of the keys in etcd's database for `EtcdImport`. The file orders the versions by revision, and a
 * snapshot needs them ordered by key. The file may be larger than the memory, so only an index of 13 bytes per version
 * is sorted (`merge.ts`).
 */
import { KeyValue } from '#proto/generated/messages.js';
import { RECORDS_PREFIX } from '../../api/reserved.js';
import { DatabaseDamaged, type FileBytes, type StoredEntry } from '../../bbolt/index.js';
import { decodeViews, MalformedMessage, type MessageType } from '../../protobuf/index.js';
import { RESTORED_REVISION_MAX } from '../epoch.js';
import type { ByteString, Pair } from '../types.js';
import { mergeRuns } from './merge.js';
import { decodeRevision, type RevisionKey } from './schema.js';
import { fromBytes } from '../text/conversions.js';
import { tombstone } from '../data/item.js';

/** The limits of a run, which is sorted in memory: the number of its versions, and the size of their keys. */
const RUN_LENGTH = 32_768;
const RUN_BYTES = 8 * 1024 * 1024;

export interface StoredVersion extends RevisionKey {
  readonly key: ByteString;
  readonly fields: KeyValue<Uint8Array>;
}

/** Where some versions are in the file, ordered by key and revision. */
interface Run {
  readonly offsets: Float64Array;
  readonly sizes: Uint32Array;
  /** An entry begins with its encoded revision, which is its key in bbolt. The message KeyValue follows. */
  readonly keySizes: Uint8Array;
}

interface Location {
  readonly key: ByteString;
  readonly offset: number;
  readonly size: number;
  readonly keySize: number;
}

export class StoredVersions {
  lastRevision = 1;
  /**
   * A Relevo proxy in front of etcd stores deduplication records as keys. This is the number of their versions that
   * were skipped.
   */
  proxyRecords = 0;
  readonly #file: FileBytes;
  readonly #runs: Run[] = [];

  constructor(file: FileBytes) {
    this.#file = file;
  }

  /** Checks and indexes the entries of the bucket `key`. Throws `DatabaseDamaged`. */
  addEntries(entries: Iterable<StoredEntry>, runLength = RUN_LENGTH): void {
    let [locations, keyBytes]: [Location[], number] = [[], 0];
    for (const entry of entries) {
      const { key, revision } = decodeVersion(entry);
      this.lastRevision = Math.max(this.lastRevision, revision);
      // `etcdutl snapshot restore --bump-revision` and our own files use the empty key only to raise the revision.
      if (key === '') continue;
      if (key.startsWith(RECORDS_PREFIX)) {
        this.proxyRecords++;
        continue;
      }
      const keySize = entry.key.length;
      locations.push({ key, offset: entry.offset, size: keySize + entry.value.length, keySize });
      keyBytes += key.length;
      if (locations.length < runLength && keyBytes < RUN_BYTES) continue;
      this.#runs.push(sortRun(locations));
      [locations, keyBytes] = [[], 0];
    }
    this.#runs.push(sortRun(locations));
  }

  /** Reads all versions again, ordered by key and revision. */
  byKey(): Iterable<StoredVersion> {
    const runs = this.#runs.map((run) => this.#read(run));
    return mergeRuns(runs, (a, b) => a.key < b.key);
  }

  *#read({ offsets, sizes, keySizes }: Run): Generator<StoredVersion, void> {
    for (const [at, offset] of offsets.entries()) {
      const bytes = this.#file.read(offset, sizes[at] as number);
      const [key, value] = [bytes.subarray(0, keySizes[at]), bytes.subarray(keySizes[at])];
      yield decodeVersion({ key, value, offset, isBucket: false });
    }
  }
}

/** The sort is stable, so the versions of a key stay in the order of the file. */
function sortRun(locations: Location[]): Run {
  locations.sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)));
  return {
    offsets: Float64Array.from(locations, ({ offset }) => offset),
    sizes: Uint32Array.from(locations, ({ size }) => size),
    keySizes: Uint8Array.from(locations, ({ keySize }) => keySize),
  };
}

function decodeVersion(entry: StoredEntry): StoredVersion {
  const { revision, sub, isDeletion } = readRevision(entry.key, entry);
  const fields = decodeValue(KeyValue, entry);
  const { modRevision, createRevision, version } = fields;
  const isValidPut =
    modRevision === revision &&
    createRevision >= 0 &&
    createRevision <= revision &&
    version > 0 &&
    version <= RESTORED_REVISION_MAX;
  const isValidChange = revision > 0 && fields.key.length > 0 && (isDeletion || isValidPut);
  const onlyMarksRevision = entry.value.length === 0;
  if (!isValidChange && !onlyMarksRevision)
    throw damagedEntryError(entry, `is not a version of revision ${revision}`);
  return { key: fromBytes(fields.key), revision, sub, isDeletion, fields };
}

export function toPair({ key, revision, isDeletion, fields }: StoredVersion): Pair {
  if (isDeletion) return tombstone(key, revision);
  const { createRevision, version, lease } = fields;
  const value = fromBytes(fields.value);
  return { key, value, createRevision, modRevision: revision, version, lease };
}

/** Decodes the revision in `bytes`, which are the key or the value of the entry. Throws `DatabaseDamaged`. */
export function readRevision(bytes: Uint8Array, entry: StoredEntry): RevisionKey {
  const found = decodeRevision(bytes);
  // The store has 32 bits for the sub-revision.
  if (found === null || found.sub >= 2 ** 32) throw damagedEntryError(entry, 'has no revision');
  if (found.revision <= RESTORED_REVISION_MAX) return found;
  throw damagedEntryError(
    entry,
    `has a revision above ${RESTORED_REVISION_MAX}, from which a cluster can't continue`,
  );
}

/** Limits the fields of a decoded message, because each field costs memory. A valid value has far fewer fields. */
const DECODED_FIELDS_MAX = 1_000_000;

/** Decodes the value of an entry as a protobuf message. Throws `DatabaseDamaged`. */
export function decodeValue<Views>(type: MessageType<unknown, Views>, entry: StoredEntry): Views {
  if (entry.isBucket) throw damagedEntryError(entry, 'is a bucket');
  try {
    return decodeViews(type, entry.value, DECODED_FIELDS_MAX);
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    throw damagedEntryError(entry, `can't be decoded: ${error.message}`);
  }
}

export const damagedEntryError = ({ offset }: StoredEntry, problem: string): DatabaseDamaged =>
  new DatabaseDamaged(`the entry at byte ${offset} ${problem}`);
