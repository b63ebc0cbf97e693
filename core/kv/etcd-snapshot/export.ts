/**
 * Writes the state as etcd's database file (`schema.ts`), for `etcdctl snapshot save`. The node sends the file in parts
 * while writes continue, and never has the whole file in memory.
 *
 * etcd has no deadlines. So the file has a lease for each deadline, with the remaining time, and with the id that the
 * keys have already.
 */
import { KeyValue, StoredLease, StoredRole, StoredUser } from '#proto/generated/messages.js';
import {
  entryOf,
  computeLayout,
  PAGE_BYTES,
  writePages,
  type NewBucket,
  type NewEntry,
} from '../../bbolt/index.js';
import { deadlineOf, isDeadline, secondsUntil } from '../../api/reserved.js';
import { encode } from '../../protobuf/index.js';
import type { AuthTables } from '../auth/auth.js';
import { fromText, toBytes } from '../text/conversions.js';
import { startOf } from '../data/history-position.js';
import { isTombstone } from '../data/item.js';
import type { Keyspace } from '../data/keyspace.js';
import { permissionMessage } from '../operations/auth-queries.js';
import { READER_CLOSED, refused } from '../refusal.js';
import type { Handle } from '../data/slabs.js';
import { StoredPair } from '../data/stored-pair.js';
import type { State } from '../state.js';
import {
  NO_LEASE,
  type ByteString,
  type LeaseId,
  type LeaseView,
  type Pair,
  type Refused,
} from '../types.js';
import { unitsOf, type Steps } from '../work.js';
import { mergeRuns } from './merge.js';
import * as schema from './schema.js';
import { concatenate } from '../../collections/concatenate.js';

/** The limits for one part of the download. A unit of work takes about a microsecond (`work.ts`). */
const UNITS_PER_PART = 2_000;
const BYTES_PER_PART = 256 * 1024;
/** How many keys or leases are sorted at once. Each sorted list is a run of a merge sort (`merge.ts`). */
const RUN_LENGTH = 1_024;
const UNITS_PER_HISTORY_READ = 256;
const UNITS_PER_ENTRY = 2;

/**
 * This many downloads may always run. Further downloads may start only if all downloads together index at most
 * `INDEXED_KEYS_MAX` keys.
 */
const DOWNLOADS_GUARANTEED = 2;
const INDEXED_KEYS_MAX = 4_000_000;

/** The state at the start of the download. */
interface CapturedState {
  readonly revision: number;
  readonly compacted: number;
  readonly leases: Iterator<LeaseView, undefined>;
  readonly auth: AuthTables;
  readonly wallClockMs: number;
}

type Lease = Pick<LeaseView, 'lease' | 'ttl'>;

export interface DatabasePart {
  readonly kind: 'database-part';
  readonly revision: number;
  /** The next bytes of the file. The array is empty while the node still sorts and measures the data. */
  readonly bytes: Uint8Array;
  /** How many bytes follow this part, or 0 while that is unknown. */
  readonly remaining: number;
}

/**
 * One download. The cursor needs 8 bytes per key and per deadline, and pins the history while it is open.
 * The cursor closes itself at the end.
 */
export class DatabaseCursor {
  /** A download can't resume on another node after a failover, because leases and users have no history. */
  readonly progress = null;
  readonly #keyspace: Keyspace;
  readonly #captured: CapturedState;
  readonly #onClose: (cursor: DatabaseCursor) => void;
  readonly #steps: Generator<Uint8Array | undefined, void>;
  #partCount = 0;
  #remainingBytes = 0;
  #isOpen = true;

  static open(
    state: State,
    wallClockMs: number,
    running: number,
    onClose: (cursor: DatabaseCursor) => void,
  ): DatabaseCursor | Refused {
    const keys = state.keyspace.size + state.leases.size;
    if (running < DOWNLOADS_GUARANTEED || (running + 1) * keys <= INDEXED_KEYS_MAX)
      return new DatabaseCursor(state, wallClockMs, onClose);
    return refused(
      'snapshot-memory',
      `this node sends ${running} snapshots already; wait until one is complete.`,
    );
  }

  private constructor(
    state: State,
    wallClockMs: number,
    onClose: (cursor: DatabaseCursor) => void,
  ) {
    const { keyspace, leases, auth } = state;
    const { revision, compacted } = keyspace;
    this.#keyspace = keyspace;
    this.#captured = { revision, compacted, leases: leases.view(), auth: auth.tables, wallClockMs };
    this.#onClose = onClose;
    this.#steps = this.#writeFile();
  }

  /** Versions that are visible from this revision to `newestRevision` stay in memory while the cursor is open. */
  get oldestRevision(): number {
    return this.#captured.compacted;
  }

  get newestRevision(): number {
    return this.#captured.revision;
  }

  get parts(): number {
    return this.#partCount;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Returns the next part, or a refusal if the cursor is closed. After the last part, `isOpen` is false. */
  next(unitsMax = UNITS_PER_PART): DatabasePart | Refused {
    if (!this.#isOpen) return READER_CLOSED;
    const { counter } = this.#keyspace;
    const unitsEnd = counter.total + unitsMax;
    const chunks: Uint8Array[] = [];
    let size = 0;
    while (counter.total < unitsEnd && size < BYTES_PER_PART) {
      const { done, value } = this.#steps.next();
      if (done === true) {
        this.close();
        break;
      }
      if (value === undefined) continue;
      chunks.push(value);
      size += value.length;
    }
    this.#partCount++;
    this.#remainingBytes -= size;
    counter.total += unitsOf(size);
    const { revision } = this.#captured;
    const bytes = concatenate(chunks);
    return { kind: 'database-part', revision, bytes, remaining: this.#remainingBytes };
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#onClose(this);
  }

  /** Yields the bytes of the file. Yields undefined where the caller may pause although no bytes were produced. */
  *#writeFile(): Generator<Uint8Array | undefined, void> {
    const { compacted, auth, wallClockMs } = this.#captured;
    const { keyRuns, deadlineRuns } = yield* this.#sortKeyRuns();
    const leaseRuns = yield* this.#sortLeaseRuns();
    const contents: Partial<Record<schema.BucketName, () => Iterable<NewEntry>>> = {
      auth: () => authEntries(auth),
      authRoles: () => roleEntries(auth),
      authUsers: () => userEntries(auth),
      key: () => versionEntries(this.#listVersions(keyRuns), this.#captured.revision),
      lease: () =>
        leaseEntries([...leaseRuns, ...deadlineRuns.map((run) => toLeases(run, wallClockMs))]),
      meta: () => metaEntries(compacted),
    };
    const buckets = schema.BUCKETS.map((name): NewBucket => {
      return { name: toBytes(name), entries: () => this.#countWork(contents[name]?.() ?? []) };
    });
    const layout = yield* computeLayout(buckets);
    this.#remainingBytes = layout.pages * PAGE_BYTES;
    for (const pages of writePages(buckets, layout)) {
      for (let at = 0; at < pages.length; at += BYTES_PER_PART) {
        yield pages.subarray(at, at + BYTES_PER_PART);
      }
    }
  }

  *#countWork(entries: Iterable<NewEntry>): Generator<NewEntry, void> {
    for (const entry of entries) {
      this.#keyspace.counter.total += UNITS_PER_ENTRY;
      yield entry;
    }
  }

  /**
   * Lists the keys whose version at the compacted revision is older than that revision, in runs sorted by revision.
   * Also lists the deadlines of the current keys, as sorted runs of lease ids.
   */
  *#sortKeyRuns(): Steps<{ keyRuns: Handle[][]; deadlineRuns: Float64Array[] }> {
    const { compacted } = this.#captured;
    const keyRuns: Handle[][] = [];
    const deadlineRuns: Float64Array[] = [];
    for (let from: ByteString | null = ''; from !== null;) {
      const items = this.#keyspace.iterate(from, null);
      const run: { item: Handle; revision: number }[] = [];
      const deadlines = new Set<number>();
      let item = items.next();
      for (let visited = 0; item !== null && visited < RUN_LENGTH; visited++, item = items.next()) {
        const revision = item.asOf(compacted)?.modRevision ?? Infinity;
        if (revision < compacted) run.push({ item: item.id, revision });
        const lease = item.asOf(this.newestRevision)?.lease ?? NO_LEASE;
        if (isDeadline(lease)) deadlines.add(Number(lease));
      }
      from = item?.key ?? null;
      this.#keyspace.counter.total += run.length + deadlines.size;
      if (deadlines.size > 0) deadlineRuns.push(Float64Array.from(deadlines).sort());
      keyRuns.push(run.sort((a, b) => a.revision - b.revision).map((each) => each.item));
      yield;
    }
    return { keyRuns, deadlineRuns };
  }

  *#sortLeaseRuns(): Steps<LeaseView[][]> {
    const { leases } = this.#captured;
    const runs: LeaseView[][] = [];
    for (let lease = leases.next().value; lease !== undefined;) {
      const run: LeaseView[] = [];
      for (; lease !== undefined && run.length < RUN_LENGTH; lease = leases.next().value)
        run.push(lease);
      this.#keyspace.counter.total += UNITS_PER_ENTRY * run.length;
      runs.push(run.sort((a, b) => (isLeaseBefore(a, b) ? -1 : 1)));
      yield;
    }
    return runs;
  }

  /** Returns all versions and deletions, by revision. */
  *#listVersions(keyRuns: readonly Handle[][]): Generator<Pair, void> {
    const { compacted, revision } = this.#captured;
    const { allItems } = this.#keyspace;
    // First come the versions that survived the compaction, and then the changes of the history.
    const runs = keyRuns.map(function* (run) {
      for (const item of run) yield allItems.get(item).asOf(compacted) as Pair;
    });
    yield* mergeRuns(runs, (a, b) => a.modRevision < b.modRevision);
    let position = startOf(compacted);
    while (position.revision <= revision) {
      const { changes, next } = this.#keyspace.changesFrom(position, UNITS_PER_HISTORY_READ);
      for (const { pair } of changes) if (pair.modRevision <= revision) yield pair;
      position = next;
    }
  }
}

/**
 * etcd's tools take the revision of a file from its last version. A restored cluster can be at a revision without a
 * change. Then the file ends with a deletion of the empty key, which no client can see.
 */
function* versionEntries(versions: Iterable<Pair>, lastRevision: number): Generator<NewEntry> {
  let [revision, sub] = [1, -1]; // An empty store has revision 1. The first sub-revision will be 0.
  for (const version of versions) {
    sub = version.modRevision === revision ? sub + 1 : 0;
    revision = version.modRevision;
    const isDeletion = isTombstone(version);
    const key = schema.encodeRevision({ revision, sub, isDeletion });
    const isPut = version instanceof StoredPair && !isDeletion;
    yield entryOf(key, isPut ? version.encoded : encode(KeyValue, { key: version.key }));
  }
  if (revision === lastRevision) return;
  const last = schema.encodeRevision({ revision: lastRevision, sub: 0, isDeletion: true });
  yield entryOf(last, new Uint8Array(0));
}

/** The file sorts ids as unsigned numbers, so negative ids come last. */
function isLeaseBefore({ lease: a }: Lease, { lease: b }: Lease): boolean {
  return a < 0 === b < 0 ? a < b : b < 0;
}

function* toLeases(deadlines: Float64Array, wallClockMs: number): Generator<Lease> {
  for (const lease of deadlines) yield { lease, ttl: secondsUntil(deadlineOf(lease), wallClockMs) };
}

function* leaseEntries(runs: readonly Iterable<Lease>[]): Generator<NewEntry> {
  let previous: LeaseId = NO_LEASE;
  for (const { lease, ttl } of mergeRuns(runs, isLeaseBefore)) {
    // Several runs can have the same deadline.
    if (lease === previous) continue;
    previous = lease;
    yield entryOf(schema.encodeInteger(lease), encode(StoredLease, { ID: lease, TTL: ttl }));
  }
}

function metaEntries(compacted: number): NewEntry[] {
  const version = entryOf(toBytes(schema.STORAGE_VERSION), toBytes(schema.EXPORTED_VERSION));
  if (compacted <= 0) return [version];
  const value = schema.encodeRevision({ revision: compacted, sub: 0, isDeletion: false });
  return [
    entryOf(toBytes(schema.FINISHED_COMPACTION), value),
    entryOf(toBytes(schema.SCHEDULED_COMPACTION), value),
    version,
  ];
}

function authEntries({ enabled, revision }: AuthTables): NewEntry[] {
  return [
    entryOf(toBytes(schema.AUTH_ENABLED), Uint8Array.of(Number(enabled))),
    entryOf(toBytes(schema.AUTH_REVISION), schema.encodeInteger(revision)),
  ];
}

function* userEntries({ users }: AuthTables): Generator<NewEntry> {
  for (const [name, { verifier, roles }] of sortByNameBytes(users)) {
    const user = {
      name,
      password: verifier,
      roles: roles.map(fromText).sort(),
      options: { noPassword: verifier === '' },
    };
    yield entryOf(toBytes(name), encode(StoredUser, user));
  }
}

function* roleEntries({ roles }: AuthTables): Generator<NewEntry> {
  for (const [name, permissions] of sortByNameBytes(roles)) {
    const role = { name, permissions: permissions.map(permissionMessage) };
    yield entryOf(toBytes(name), encode(StoredRole, role));
  }
}

function sortByNameBytes<Value>(table: ReadonlyMap<string, Value>): [ByteString, Value][] {
  const rows = [...table].map(([name, value]): [ByteString, Value] => [fromText(name), value]);
  return rows.sort(([a], [b]) => (a < b ? -1 : 1));
}
