/** The versions in etcd's database, ordered by key. They stay in the file: the index takes 13 bytes for each. */
import { KeyValue } from '../../../proto/generated/messages.js';
import { RECORDS_PREFIX } from '../../api/reserved.js';
import { DatabaseDamaged, type FileBytes, type StoredEntry } from '../../bbolt/index.js';
import { copies, decodeViews, MalformedMessage, type MessageType } from '../../protobuf/index.js';
import { RESTORED_REVISION_MAX } from '../epoch.js';
import type { ByteString, Pair } from '../types.js';
import { merged } from './merge.js';
import { decodeRevision, type RevisionKey } from './schema.js';

/** A run is sorted in memory. It ends at so many versions, or bytes of their keys. */
const RUN_LENGTH = 32_768;
const RUN_BYTES = 8 * 1024 * 1024;

/** A put or a deletion. */
export interface StoredVersion extends RevisionKey {
  readonly key: ByteString;
  readonly fields: KeyValue<Uint8Array>;
}

/** Where some versions are in the file, ordered by key and revision. */
interface Run {
  readonly offsets: Float64Array;
  readonly sizes: Uint32Array;
  /** Of the part that is the revision. */
  readonly keySizes: Uint8Array;
}

interface Place {
  readonly key: ByteString;
  readonly offset: number;
  readonly size: number;
  readonly keySize: number;
}

export class StoredVersions {
  /** The last revision with an entry. */
  revision = 1;
  /** How many versions were left out, because they are records of a proxy that stood in front of this etcd. */
  proxyRecords = 0;
  readonly #file: FileBytes;
  readonly #runs: Run[] = [];

  constructor(file: FileBytes) {
    this.#file = file;
  }

  /** Checks and indexes the entries of the bucket `key`. Throws `DatabaseDamaged`. */
  index(entries: Iterable<StoredEntry>, runLength = RUN_LENGTH): void {
    let [places, bytes]: [Place[], number] = [[], 0];
    for (const entry of entries) {
      const { key, revision } = versionOf(entry);
      this.revision = Math.max(this.revision, revision);
      // `etcdutl snapshot restore --bump-revision` and our own files mark a revision with the empty key.
      if (key === '') continue;
      if (key.startsWith(RECORDS_PREFIX)) {
        this.proxyRecords++;
        continue;
      }
      const keySize = entry.key.length;
      places.push({ key, offset: entry.offset, size: keySize + entry.value.length, keySize });
      bytes += key.length;
      if (places.length < runLength && bytes < RUN_BYTES) continue;
      this.#runs.push(runOf(places));
      [places, bytes] = [[], 0];
    }
    this.#runs.push(runOf(places));
  }

  /** Reads all versions again, ordered by key and revision. */
  byKey(): Iterable<StoredVersion> {
    const runs = this.#runs.map((run) => this.#read(run));
    return merged(runs, (one, other) => one.key < other.key);
  }

  *#read({ offsets, sizes, keySizes }: Run): Generator<StoredVersion, void> {
    for (const [at, offset] of offsets.entries()) {
      const bytes = this.#file.read(offset, sizes[at] as number);
      const [key, value] = [bytes.subarray(0, keySizes[at]), bytes.subarray(keySizes[at])];
      yield versionOf({ key, value, offset, isBucket: false });
    }
  }
}

/** The sort is stable, so the versions of a key stay in the order of the file. */
function runOf(places: Place[]): Run {
  places.sort((one, other) => (one.key < other.key ? -1 : Number(one.key > other.key)));
  return {
    offsets: Float64Array.from(places, ({ offset }) => offset),
    sizes: Uint32Array.from(places, ({ size }) => size),
    keySizes: Uint8Array.from(places, ({ keySize }) => keySize),
  };
}

function versionOf(entry: StoredEntry): StoredVersion {
  const { revision, sub, isDeletion } = revisionIn(entry.key, entry);
  const fields = valueOf(KeyValue, entry);
  const { modRevision, createRevision, version } = fields;
  const isPut = modRevision === revision && createRevision >= 0 && createRevision <= revision;
  const isMark = entry.value.length === 0;
  if (!isMark && (fields.key.length === 0 || !(isDeletion || (isPut && version > 0)))) {
    throw damaged(entry, `is not a version of revision ${revision}`);
  }
  return { key: stringOf(fields.key), revision, sub, isDeletion, fields };
}

export function pairOf({ key, revision, isDeletion, fields }: StoredVersion): Pair {
  if (isDeletion) {
    return { key, value: '', createRevision: 0, modRevision: revision, version: 0, lease: 0 };
  }
  const { createRevision, version, lease } = fields;
  const value = stringOf(fields.value);
  return { key, value, createRevision, modRevision: revision, version, lease };
}

/** `bytes`: the key or the value of the entry. Throws `DatabaseDamaged`. */
export function revisionIn(bytes: Uint8Array, entry: StoredEntry): RevisionKey {
  const found = decodeRevision(bytes);
  if (found === null || !Number.isSafeInteger(found.sub)) throw damaged(entry, 'has no revision');
  if (found.revision <= RESTORED_REVISION_MAX) return found;
  throw damaged(
    entry,
    `has a revision above ${RESTORED_REVISION_MAX}, from which a cluster can't go on`,
  );
}

/** A valid value has far fewer parts, and each costs memory. */
const PARTS_MAX = 1_000_000;

/** Throws `DatabaseDamaged`. */
export function valueOf<Views>(type: MessageType<unknown, Views>, entry: StoredEntry): Views {
  if (entry.isBucket) throw damaged(entry, 'is a bucket');
  try {
    return decodeViews(type, entry.value, PARTS_MAX);
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    throw damaged(entry, `can't be decoded: ${error.message}`);
  }
}

export const stringOf = (bytes: Uint8Array): ByteString => copies.read(bytes, 0, bytes.length);

export const damaged = ({ offset }: StoredEntry, problem: string): DatabaseDamaged =>
  new DatabaseDamaged(`the entry at byte ${offset} ${problem}`);
