/** Turns etcd's database into the first state of a new cluster. Equal files give equal lines. */
import { isOurLease } from '../../api/reserved.js';
import { DatabaseDamaged, DatabaseReader, type FileBytes } from '../../bbolt/index.js';
import type { Auth } from '../auth/auth.js';
import { movedHead, restoredHead, tableLines } from '../snapshot/backup.js';
import { BYTES_OF_ENTRY, BYTES_OF_VERSION } from '../data/change-log.js';
import { MEMORY_OF_KEY } from '../data/keyspace.js';
import { MEMORY_OF_ATTACHMENT, MEMORY_OF_LEASE } from '../lease-table.js';
import { changedKeyLine, oldLine } from '../snapshot/state-lines.js';
import type { LeaseId } from '../types.js';
import { StoredTables } from './stored-tables.js';
import { pairOf, StoredVersions, stringOf, type StoredVersion } from './stored-versions.js';

/** What the new state has. Memory is approximate, in bytes, as the quota counts it. */
export interface ImportCounts {
  keys: number;
  /** Replaced versions and deletions in the history. The new state has them only if it keeps the revisions. */
  oldVersions: number;
  /** Of everything but the history. */
  memory: number;
  historyMemory: number;
  /** The largest key with its value, in bytes. */
  pairBytesMax: number;
  /** Keys whose lease is not in the file. etcd never deletes them either. They are restored without a lease. */
  keysWithoutLease: number;
  /** Changes that a later one of the same key and revision has replaced. No read could see them, only a watch. */
  replacedChanges: number;
}

export class EtcdImport {
  readonly revision: number;
  readonly compacted: number;
  /** Seconds to live by id. */
  readonly leases: ReadonlyMap<LeaseId, number>;
  readonly auth: Auth;
  readonly alarms: readonly string[];
  readonly counts: Readonly<ImportCounts>;
  readonly #versions: StoredVersions;

  /**
   * Reads and checks the whole database. Throws `DatabaseDamaged`. `file` must not change later, and has no checksum at its end.
   * `runLength`: tests lower it.
   */
  constructor(file: FileBytes, runLength?: number) {
    const tables = new StoredTables();
    const names = new Set<string>();
    this.#versions = new StoredVersions(file);
    for (const [bytes, entries] of new DatabaseReader(file).buckets()) {
      const name = stringOf(bytes);
      if (REQUIRED.includes(name)) names.add(name);
      if (name === 'key') this.#versions.index(entries, runLength);
      else for (const entry of entries) tables.add(name, entry);
    }
    const missing = REQUIRED.find((name) => !names.has(name));
    if (missing !== undefined) throw new DatabaseDamaged(`it has no bucket "${missing}" of etcd`);
    this.compacted = tables.compacted;
    // A compaction may have removed all changes of the last revision.
    this.revision = Math.max(this.#versions.revision, this.compacted);
    this.auth = tables.auth;
    this.alarms = [...tables.alarms];
    this.leases = tables.leases;
    this.counts = this.#count(tables.leases);
  }

  /** How many versions of the records of a proxy are left out. Only that proxy could use them, and only in front of that etcd. */
  get proxyRecords(): number {
    return this.#versions.proxyRecords;
  }

  /** `keepsRevisions`: the new cluster goes on at the same revision, with the history. Otherwise it begins at a much higher one. */
  *lines(keepsRevisions: boolean): Generator<string, void> {
    const { revision, compacted, counts } = this;
    yield keepsRevisions
      ? movedHead({ revision, compacted, keys: counts.keys }, this)
      : restoredHead(revision, counts.keys, this);
    const subOf = (version: StoredVersion): number =>
      keepsRevisions && version.revision >= compacted ? version.sub : 0;
    for (const [version, fate] of this.#fates()) {
      if (fate !== 'current') continue;
      const pair = pairOf(version);
      const isAttached = pair.lease === 0 || this.leases.has(pair.lease);
      yield changedKeyLine(isAttached ? pair : { ...pair, lease: 0 }, subOf(version));
    }
    for (const [version, fate] of keepsRevisions && counts.oldVersions > 0 ? this.#fates() : []) {
      if (fate === 'old') yield oldLine(pairOf(version), subOf(version));
    }
    yield* tableLines(this);
  }

  /** Also removes the leases of proxies. */
  #count(leases: Map<LeaseId, number>): ImportCounts {
    const counts = { ...NO_COUNTS };
    const ofProxies = new Set([...leases.keys()].filter(isOurLease));
    for (const [{ key, revision, fields }, fate] of this.#fates()) {
      const bytes = key.length + fields.value.length;
      if (fate === 'replaced') counts.replacedChanges++;
      if (fate !== 'current' && fate !== 'old') continue;
      counts.pairBytesMax = Math.max(counts.pairBytesMax, bytes);
      if (revision > this.compacted) counts.historyMemory += BYTES_OF_ENTRY;
      if (fate === 'old') {
        counts.oldVersions++;
        counts.historyMemory += BYTES_OF_VERSION + bytes;
        continue;
      }
      counts.keys++;
      counts.memory += MEMORY_OF_KEY + bytes;
      ofProxies.delete(fields.lease);
      if (leases.has(fields.lease)) counts.memory += MEMORY_OF_ATTACHMENT;
      else if (fields.lease !== 0) counts.keysWithoutLease++;
    }
    for (const lease of ofProxies) leases.delete(lease);
    counts.memory += leases.size * MEMORY_OF_LEASE + this.auth.memory;
    return counts;
  }

  /** All versions by key and revision. */
  *#fates(): Generator<[StoredVersion, Fate], void> {
    const versions = this.#versions.byKey()[Symbol.iterator]();
    let kept: StoredVersion | null = null;
    for (let step = versions.next(); step.done !== true;) {
      const version = step.value;
      step = versions.next();
      const next = step.done !== true && step.value.key === version.key ? step.value : null;
      const fate = fateOf(version, kept, next, this.compacted);
      if (next === null) kept = null;
      else if (fate === 'old') kept = version;
      yield [version, fate];
    }
  }
}

const REQUIRED = ['auth', 'authRoles', 'authUsers', 'key', 'lease', 'meta'];

const NO_COUNTS: ImportCounts = {
  keys: 0,
  oldVersions: 0,
  memory: 0,
  historyMemory: 0,
  pairBytesMax: 0,
  keysWithoutLease: 0,
  replacedChanges: 0,
};

/** The new state has the first two. */
type Fate = 'current' | 'old' | 'compacted' | 'replaced';

/** `kept`: the last earlier version of this key that is `old`. `next`: the following version of this key. */
function fateOf(
  { revision, isDeletion }: StoredVersion,
  kept: StoredVersion | null,
  next: StoredVersion | null,
  compacted: number,
): Fate {
  if (next !== null && next.revision <= compacted) return 'compacted';
  if (next?.revision === revision) return 'replaced';
  if (!isDeletion) return next === null ? 'current' : 'old';
  if (revision < compacted) return 'compacted';
  // A watch that begins at the compacted revision gets its deletions.
  return revision === compacted || kept?.isDeletion === false ? 'old' : 'replaced';
}
