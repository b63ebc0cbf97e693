/**
 * Converts etcd's database file (`schema.ts`) into the snapshot lines with which a new cluster starts. `relevo restore`
 * uses this conversion.
 */
import { deadlineOf, isDeadline, isGrantedLease, isReservedLease } from '../../api/reserved.js';
import { DatabaseDamaged, DatabaseReader, type FileBytes } from '../../bbolt/index.js';
import type { Auth } from '../auth/auth.js';
import { movedHead, restoredHead, tableLines } from '../snapshot/backup.js';
import { BYTES_OF_ENTRY, BYTES_OF_VERSION } from '../data/change-log.js';
import { MEMORY_OF_KEY } from '../data/keyspace.js';
import { MEMORY_OF_ATTACHMENT, MEMORY_OF_LEASE } from '../lease-table.js';
import { encodeCurrentKey, encodeOldVersion } from '../snapshot/state-lines.js';
import { NO_LEASE, type LeaseId } from '../types.js';
import { StoredTables } from './stored-tables.js';
import { toPair, StoredVersions, type StoredVersion } from './stored-versions.js';
import { fromBytes } from '../text/conversions.js';

/** Statistics of the import, for the report to the operator. Memory is in bytes, as the quota counts it. */
class ImportCounts {
  keys = 0;
  /**
   * Replaced versions and deletions in the history. The new state has these versions only if the import keeps the
   * revisions.
   */
  oldVersions = 0;
  /** The memory of the state without its history. */
  memory = 0;
  historyMemory = 0;
  /** The largest key with its value, in bytes. */
  pairBytesMax = 0;
  /**
   * Keys whose lease is not in the file. etcd never deletes such keys either. These keys are restored without a lease.
   */
  keysWithoutLease = 0;
  /** Changes that were overwritten within their own revision. Only a watch could see them. */
  replacedChanges = 0;
}

export class EtcdImport {
  readonly revision: number;
  readonly compacted: number;
  /** The time to live of each lease, in seconds. */
  readonly leases: ReadonlyMap<LeaseId, number>;
  readonly auth: Auth;
  readonly alarms: readonly string[];
  readonly counts: Readonly<ImportCounts>;
  readonly #versions: StoredVersions;
  readonly #deadlines: number[] = [];

  /**
   * Reads and checks the whole database. Throws `DatabaseDamaged`. `file` must not include the final checksum, and must
   * not change later. `runLength` is the number of versions that are sorted at once.
   */
  constructor(file: FileBytes, runLength?: number) {
    const tables = new StoredTables();
    const foundBuckets = new Set<string>();
    this.#versions = new StoredVersions(file);
    for (const [bytes, entries] of new DatabaseReader(file).buckets()) {
      const name = fromBytes(bytes);
      if (REQUIRED_BUCKETS.includes(name)) foundBuckets.add(name);
      if (name === 'key') this.#versions.addEntries(entries, runLength);
      else for (const entry of entries) tables.add(name, entry);
    }
    const missing = REQUIRED_BUCKETS.find((name) => !foundBuckets.has(name));
    if (missing !== undefined) throw new DatabaseDamaged(`it has no bucket "${missing}" of etcd`);
    this.compacted = tables.compacted;
    // A compaction may have removed all changes of the last revision.
    this.revision = Math.max(this.#versions.lastRevision, this.compacted);
    this.auth = tables.auth;
    this.alarms = [...tables.alarms];
    this.leases = tables.leases;
    this.counts = this.#countAndDropProxyLeases(tables.leases);
  }

  /**
   * A Relevo proxy in front of etcd stores deduplication records as keys. This is the number of their versions that
   * were skipped.
   */
  get proxyRecords(): number {
    return this.#versions.proxyRecords;
  }

  /**
   * Yields the lines. With `keepsRevisions`, the new cluster continues at the same revision, with the history.
   * Otherwise the new cluster begins at a much higher revision.
   */
  *lines(keepsRevisions: boolean): Generator<string, void> {
    const { revision, compacted, counts } = this;
    yield keepsRevisions
      ? movedHead({ revision, compacted, keys: counts.keys }, this)
      : restoredHead(revision, counts.keys, this);
    // The order within a revision matters only to watches, so only the kept history needs that order.
    const subRevision = (version: StoredVersion): number =>
      keepsRevisions && version.revision >= compacted ? version.sub : 0;
    for (const [version, status] of this.#classifyVersions()) {
      if (status !== 'current') continue;
      const pair = toPair(version);
      const isValid = !isGrantedLease(pair.lease) || this.leases.has(pair.lease);
      yield encodeCurrentKey(isValid ? pair : { ...pair, lease: NO_LEASE }, subRevision(version));
    }
    if (keepsRevisions && counts.oldVersions > 0) {
      for (const [version, status] of this.#classifyVersions()) {
        if (status === 'old') yield encodeOldVersion(toPair(version), subRevision(version));
      }
    }
    yield* tableLines(this);
  }

  /** Counts the keys whose deadline has passed. Only a database that comes from Relevo has deadlines. */
  countDueKeys(wallClockMs: number): number {
    return this.#deadlines.filter((deadlineMs) => deadlineMs <= wallClockMs).length;
  }

  /** Computes the statistics, and removes from `leases` the proxies' own leases that no imported key uses. */
  #countAndDropProxyLeases(leases: Map<LeaseId, number>): ImportCounts {
    const counts = new ImportCounts();
    const proxyLeases = new Set([...leases.keys()].filter(isReservedLease));
    for (const [{ key, revision, fields }, status] of this.#classifyVersions()) {
      const bytes = key.length + fields.value.length;
      if (status === 'replaced') counts.replacedChanges++;
      if (status !== 'current' && status !== 'old') continue;
      counts.pairBytesMax = Math.max(counts.pairBytesMax, bytes);
      if (revision > this.compacted) counts.historyMemory += BYTES_OF_ENTRY;
      if (status === 'old') {
        counts.oldVersions++;
        counts.historyMemory += BYTES_OF_VERSION + bytes;
        continue;
      }
      counts.keys++;
      counts.memory += MEMORY_OF_KEY + bytes;
      if (isDeadline(fields.lease)) this.#deadlines.push(deadlineOf(fields.lease));
      proxyLeases.delete(fields.lease);
      if (leases.has(fields.lease) || isDeadline(fields.lease))
        counts.memory += MEMORY_OF_ATTACHMENT;
      else if (fields.lease !== NO_LEASE) counts.keysWithoutLease++;
    }
    for (const lease of proxyLeases) leases.delete(lease);
    counts.memory += leases.size * MEMORY_OF_LEASE + this.auth.memory;
    return counts;
  }

  *#classifyVersions(): Generator<[StoredVersion, VersionStatus], void> {
    const versions = this.#versions.byKey()[Symbol.iterator]();
    let lastOldVersion: StoredVersion | null = null;
    for (let step = versions.next(); step.done !== true;) {
      const version = step.value;
      step = versions.next();
      const next = step.done !== true && step.value.key === version.key ? step.value : null;
      const status = classifyVersion(version, lastOldVersion, next, this.compacted);
      if (next === null) lastOldVersion = null;
      else if (status === 'old') lastOldVersion = version;
      yield [version, status];
    }
  }
}

const REQUIRED_BUCKETS = ['auth', 'authRoles', 'authUsers', 'key', 'lease', 'meta'];

/** The import keeps `current` and `old` versions. Another change of the same revision hides a `replaced` version. */
type VersionStatus = 'current' | 'old' | 'compacted' | 'replaced';

/** `lastOldVersion` and `next` are an earlier and the following version of the same key, or null. */
function classifyVersion(
  { revision, isDeletion }: StoredVersion,
  lastOldVersion: StoredVersion | null,
  next: StoredVersion | null,
  compacted: number,
): VersionStatus {
  if (next !== null && next.revision <= compacted) return 'compacted';
  if (next?.revision === revision) return 'replaced';
  if (!isDeletion) return next === null ? 'current' : 'old';
  if (revision < compacted) return 'compacted';
  // A watch that begins at the compacted revision gets the deletions of that revision. A later deletion needs a kept
  // put before it.
  return revision === compacted || lastOldVersion?.isDeletion === false ? 'old' : 'replaced';
}
