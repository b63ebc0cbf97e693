/**
 * The contents of a backup, for the commands that save and restore a backup. A backup has the lines of a snapshot
 * (`state-lines.ts`), but only the current keys, the leases and the users. This file writes a backup's first line, the
 * head. This file also checks a backup, and converts the backup into the first state of a new cluster.
 */
import { deadlineOf, isDeadline, isGrantedLease } from '../../api/reserved.js';
import { Auth } from '../auth/auth.js';
import { authLineCount, authLines, AuthReader, type AuthLine } from './auth-lines.js';
import { SnapshotMalformed } from './snapshot-restorer.js';
import { NO_EPOCHS, RESTORED_REVISION_MAX } from '../epoch.js';
import { Malformed } from '../text/json-readers.js';
import { MEMORY_OF_KEY } from '../data/keyspace.js';
import { MEMORY_OF_ATTACHMENT, MEMORY_OF_LEASE } from '../lease-table.js';
import {
  encodeHead,
  keyLine,
  encodeLease,
  parseStateLine,
  type StateHead,
  type StateLine,
} from './state-lines.js';
import { NO_LEASE, type ByteString, type LeaseId } from '../types.js';

export interface BackupTables {
  /** The time to live of each lease, in seconds. */
  readonly leases: ReadonlyMap<LeaseId, number>;
  /** Users and roles. Their logins are left out. */
  readonly auth: Auth;
}

const NO_TABLES: BackupTables = { leases: new Map(), auth: new Auth() };

/**
 * Returns the head of a backup. A backup of a running cluster has no counts yet, so its caller passes only `keys` =
 * null.
 */
export function backupHead(revision: number, keys: number | null, tables = NO_TABLES): string {
  return encodeHead(createHead(revision, keys, tables));
}

/** Returns the head for a restored cluster, whose first leader skips to a higher revision (`epoch.ts`). */
export function restoredHead(
  revision: number,
  keys: number,
  tables: BackupTables,
  highestMember = 0,
): string {
  const epochs = { ...NO_EPOCHS, source: 'restored' } as const;
  return encodeHead({ ...createHead(revision, keys, tables), epochs, highestMember });
}

/**
 * Returns the head for a new cluster that continues at the revision of a stopped cluster, with that cluster's history.
 */
export function movedHead(
  { revision, compacted, keys }: Pick<StateHead, 'revision' | 'compacted' | 'keys'>,
  tables: BackupTables,
): string {
  const epochs = { ...NO_EPOCHS, source: 'moved' } as const;
  return encodeHead({ ...createHead(revision, keys, tables), compacted, epochs });
}

function createHead(revision: number, keys: number | null, tables: BackupTables): StateHead {
  const [leases, auth] = [tables.leases.size, authLineCount(tables.auth.withoutLogins())];
  const counts = { keys, sessions: 0, members: 0, leases, auth };
  return {
    revision,
    compacted: revision,
    highestMember: 0,
    epochs: NO_EPOCHS,
    alarms: [],
    ...counts,
  };
}

/** The log index before the first entry of a new cluster. All leases of a backup count as granted there. */
const GRANT_INDEX = 1;

/** Returns the lines of the leases and the users, which follow the lines of the keys. */
export function tableLines({ leases, auth }: BackupTables): string[] {
  const lines = [...leases]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([lease, ttl]) => encodeLease({ lease, ttl, granted: GRANT_INDEX }));
  return [...lines, ...authLines(auth.withoutLogins())];
}

/** What a restore needs to know before it writes the new state. */
export interface RestorePlan extends BackupTables {
  /** The first line of the new state. */
  readonly line: string;
  readonly keys: number;
  /** The keys whose deadline has passed. They are restored, and the first leader deletes them. */
  readonly dueKeys: number;
  /** The highest node id of the old cluster. The id is 0 unless the file is a node's snapshot. */
  readonly highestMember: number;
  readonly revision: number;
  /** An upper bound for the memory of the new state, in bytes, as the quota counts it. */
  readonly memory: number;
  /** The largest key with its value, in bytes. */
  readonly pairBytesMax: number;
}

/**
 * Checks the lines of a backup or of a snapshot, without storing them, and computes the head of the new state.
 *
 * The new cluster gets the current keys. Older versions, sessions and members of the old cluster are left out. Users
 * and roles are kept. Leases are kept, with their full time to live. A key whose lease is missing is left out, because
 * that lease ended during the backup. A key with a time to live keeps its deadline.
 */
export class BackupCheck {
  #lineCount = 0;
  /** The problem of the first invalid line, or null. Later lines are ignored, and `toPlan` throws. */
  #problem: string | null = null;
  #head: StateHead | null = null;
  #keyCount = 0;
  #dueKeys = 0;
  #memoryOfKeys = 0;
  #pairBytesMax = 0;
  readonly #leases = new Map<LeaseId, number>();
  readonly #auth = new AuthReader();
  readonly #keyCountByLease = new Map<LeaseId, number>();
  #lastKey: ByteString = '';
  #isPastKeys = false;

  /** `wallClockMs` is the time at which `dueKeys` are counted. */
  constructor(private readonly wallClockMs = 0) {}

  add(line: string): void {
    if (this.#problem !== null) return;
    this.#lineCount += 1;
    try {
      this.#readLine(line);
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      this.#problem = error.message;
    }
  }

  /** Call this after the last line. Throws SnapshotMalformed. */
  toPlan(): RestorePlan {
    if (this.#problem !== null) throw new SnapshotMalformed(this.#lineCount, this.#problem);
    const head = this.#head;
    if (head === null) throw new SnapshotMalformed(1, 'is missing: the head comes first');
    if (head.keys !== null && this.#keyCount !== head.keys) {
      const problem = `is missing: the first line announces ${head.keys} keys, not ${this.#keyCount}`;
      throw new SnapshotMalformed(this.#lineCount + 1, problem);
    }
    const { revision } = head;
    if (revision > RESTORED_REVISION_MAX) {
      const problem = `has revision ${revision}; a cluster can't continue from one above ${RESTORED_REVISION_MAX}`;
      throw new SnapshotMalformed(1, problem);
    }
    // The head of a running cluster's backup has 0 leases, because the head was written before the leases were read.
    if (head.leases !== 0 && head.leases !== this.#leases.size) {
      const problem = `is missing: the first line announces ${head.leases} leases, not ${this.#leases.size}`;
      throw new SnapshotMalformed(this.#lineCount + 1, problem);
    }
    let keys = this.#keyCount;
    for (const [lease, count] of this.#keyCountByLease) if (!this.#leases.has(lease)) keys -= count;
    // After a move to etcd, deadlines are leases there (`../etcd-snapshot/export.ts`). Now they are deadlines again.
    for (const lease of this.#leases.keys()) if (isDeadline(lease)) this.#leases.delete(lease);
    const tables = { leases: this.#leases, auth: this.#auth.auth };
    const line = restoredHead(revision, keys, tables);
    const memory = this.#memoryOfKeys + tables.leases.size * MEMORY_OF_LEASE + tables.auth.memory;
    return {
      line,
      keys,
      dueKeys: this.#dueKeys,
      highestMember: head.highestMember,
      ...tables,
      revision,
      memory,
      pairBytesMax: this.#pairBytesMax,
    };
  }

  #readLine(text: string): void {
    const line = parseStateLine(text);
    if (line.kind === 'head') {
      if (this.#head !== null) throw new Malformed('is a second head');
      this.#head = line.head;
      return;
    }
    if (this.#head === null) throw new Malformed('comes before the head');
    if (line.kind === 'lease') this.#leases.set(line.lease.lease, line.lease.ttl);
    if (isAuthLine(line)) this.#auth.add(line);
    if (line.kind !== 'key') {
      this.#isPastKeys = true;
      return;
    }
    const { key, value, modRevision, lease } = line.pair;
    if (key === '') throw new Malformed('has an empty key');
    if (this.#isPastKeys || key <= this.#lastKey) throw new Malformed('is out of order');
    if (modRevision > this.#head.revision) throw new Malformed('is newer than the state');
    if (line.pair.version > RESTORED_REVISION_MAX) throw new Malformed('has too high a "version"');
    this.#lastKey = key;
    this.#keyCount += 1;
    const bytes = key.length + value.length;
    this.#pairBytesMax = Math.max(this.#pairBytesMax, bytes);
    this.#memoryOfKeys += MEMORY_OF_KEY + bytes + (lease === NO_LEASE ? 0 : MEMORY_OF_ATTACHMENT);
    if (deadlineOf(lease) <= this.wallClockMs) this.#dueKeys += 1;
    if (isGrantedLease(lease))
      this.#keyCountByLease.set(lease, (this.#keyCountByLease.get(lease) ?? 0) + 1);
  }
}

export const isAuthLine = (line: StateLine): line is AuthLine =>
  line.kind === 'auth' || line.kind === 'user' || line.kind === 'role' || line.kind === 'login';

/**
 * Returns the line of a key for the new cluster, or null to omit the line. `BackupCheck` must have accepted the line.
 */
export function restoredLine(text: string, { leases }: Pick<RestorePlan, 'leases'>): string | null {
  const line = parseStateLine(text);
  if (line.kind !== 'key') return null;
  const { lease } = line.pair;
  return !isGrantedLease(lease) || leases.has(lease) ? keyLine(line.pair) : null;
}
