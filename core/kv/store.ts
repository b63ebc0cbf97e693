/**
 * `Store` is the state machine that Raft replicates. Each node has one store. The store applies the committed entries
 * in order, answers reads, and starts snapshots. Code outside core/kv reaches the state only through this class.
 *
 * A large entry is applied in several slices of work (`work.ts`), so that the node can send heartbeats in between. Work
 * is counted in units of about a microsecond. The store never skips an entry that it cannot read, because another node
 * may have applied that entry.
 */
import { isReadOnlyAlarm } from './alarms.js';
import type { Auth } from './auth/auth.js';
import { SnapshotCursor } from './snapshot/snapshot-cursor.js';
import type { SnapshotRestorer } from './snapshot/snapshot-restorer.js';
import type { Applied, Command, ExpireKeys, Write } from './commands/command.js';
import { CommandMalformed, decodeCommand } from './commands/command-text.js';
import { earliestDeadlineIn, findDueKeys } from './due-keys.js';
import { checkOperations } from './execution.js';
import type { Epochs } from './epoch.js';
import { DatabaseCursor } from './etcd-snapshot/export.js';
import { NEWEST, type Keyspace } from './data/keyspace.js';
import { computeQuota, type Member } from './members.js';
import { checkPermission, type Guarded, type Query, answerQuery } from './operations/index.js';
import { LONG_RANGE_KEYS, RangeCursor } from './ranges/range-cursor.js';
import { productionRules, type StateRules } from './rules.js';
import { SessionTable } from './sessions/session-table.js';
import { countFillingLeases, estimateMemory, type State, createEmptyContents } from './state.js';
import type {
  ByteString,
  KeyRange,
  LeaseId,
  LeaseView,
  Operation,
  OperationResult,
  Put,
  Range,
  Refused,
  SessionView,
  Txn,
} from './types.js';
import { isReadOnly, validateOperation } from './validation.js';
import type { Steps, WorkCounter } from './work.js';
import {
  answerUnlessNew,
  applyMemberChange,
  applyPut,
  applyWrite,
  findStoredAnswer,
  answerForbiddenWrite,
} from './sessions/deduplication.js';
import { History } from './history.js';
import { applyBookkeeping, expireLease } from './commands/bookkeeping.js';
import { countDueBatches, expireKey, expireKeys, isKeyDue } from './commands/expire-keys.js';
import { executeRead, countComparedKeys, countVisitedKeys } from './reads.js';
import type { NodeContext } from './operations/definition.js';
import { LeaseTable, type LeasePosition } from './lease-table.js';
import { hashLines } from './snapshot/state-hash.js';
import { TXN_READ_KEYS_MAX } from './ranges/answer-reader.js';
import { writeSentAsRead } from './refusal.js';
import { TxnCursor } from './txn-cursor.js';
import { check, checkEqual } from '../invariants/checks.js';

/** The fields of a command that say when it was proposed, and for whom. */
type Stamped = Pick<Write, 'timeMs' | 'user'>;

type Phase =
  /** The store can apply the next entry. */
  | { readonly kind: 'ready' }
  | Applying
  /** The store is a result of `withoutKeys`. It stays in this phase until the node replaces it. */
  | { readonly kind: 'keys-dropped' };

/** An entry is partly applied, and waits for `continueApply`. */
interface Applying {
  readonly kind: 'applying';
  readonly command: Stamped;
  readonly index: number;
  /** The work of one slice. */
  readonly sliceUnits: number;
  readonly steps: Steps<Applied>;
}

interface MembershipEntry {
  readonly membership: Readonly<Record<'voters' | 'learners', readonly number[]>>;
  readonly text?: string;
}

const READY: Phase = { kind: 'ready' };

const LINES_PER_BATCH = 1024;

export class Store {
  readonly history: History;
  readonly #state: State;
  #appliedIndex: number;
  #phase: Phase = READY;
  #isDuplicate = false;

  /** Creates an empty store. Only this class passes `contents` and `appliedIndex`. */
  constructor(
    rules: StateRules = productionRules,
    counter?: WorkCounter,
    contents = createEmptyContents(counter),
    appliedIndex = 0,
  ) {
    this.#state = { ...contents, rules, quota: computeQuota(contents.members) };
    this.history = new History(this.#state);
    this.#appliedIndex = appliedIndex;
  }

  /**
   * Restores the state from lines that `restorer` has already received. The state includes the sessions of the snapshot
   * (dissertation, 6.3), and has applied the entries up to `appliedIndex`. Throws `SnapshotMalformed`.
   */
  static restored(
    restorer: SnapshotRestorer,
    appliedIndex: number,
    rules: StateRules = productionRules,
  ): Store {
    return new Store(rules, restorer.counter, restorer.takeState(), appliedIndex);
  }

  /**
   * Returns a store with the same position, members and users, but without keys, leases and sessions. A node uses such
   * a store while loading a newer state. That store cannot apply entries. It would answer reads as if no key existed,
   * so the node must check `areKeysDropped` first.
   */
  withoutKeys(): Store {
    const { rules } = this.#state;
    const keyspace = this.#state.keyspace.withoutKeys();
    const leases = new LeaseTable(keyspace.allItems);
    const contents = { ...this.#state, keyspace, leases, sessions: new SessionTable() };

    const store = new Store(rules, keyspace.counter, contents, this.#appliedIndex);
    store.#phase = { kind: 'keys-dropped' };
    return store;
  }

  /** Whether this store is a result of `withoutKeys`. */
  get areKeysDropped(): boolean {
    return this.#phase.kind === 'keys-dropped';
  }

  /** The index of the last entry that was applied or skipped. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The newest revision. It starts at 1, and each write that changes a key increases it by one. */
  get revision(): number {
    return this.#state.keyspace.revision;
  }

  /** The oldest revision that can be read, or 0 if there was no compaction. */
  get compactedRevision(): number {
    return this.#state.keyspace.compacted;
  }

  /** The time of the newest write in the history, in ms since 1970, or null. The revision of a restore is no write. */
  get lastWriteMs(): number | null {
    const { timeline, revision, compacted } = this.#state.keyspace;
    return revision > compacted ? timeline.timeOf(revision) || null : null;
  }

  /** The time of `compactedRevision` in milliseconds since 1970, or null if that revision has no time. */
  get compactedTimeMs(): number | null {
    const { timeline, compacted } = this.#state.keyspace;
    return timeline.timeOf(compacted) || null;
  }

  get epochs(): Epochs {
    return this.#state.epochs;
  }

  get highestMember(): number {
    return this.#state.highestMember;
  }

  /** Whether an operator has closed the cluster for writes. The leader enforces that, and the store does not. */
  get isReadOnly(): boolean {
    return this.#state.alarms.some(isReadOnlyAlarm);
  }

  get auth(): Auth {
    return this.#state.auth;
  }

  /**
   * Returns the refusal if the user may not do this write, or null. If all entries are applied, the refusal is final,
   * and the write need not enter the log.
   */
  authorizeWrite(write: Write): Refused | null {
    const refused = checkPermission(write.operation, write.user, this.#state);
    if (refused === null) return null;

    // A retry of a write that was permitted and applied earlier may still get its stored answer.
    const outcome = answerForbiddenWrite(this.#state, write, refused);
    return outcome.kind === 'refused' ? outcome : null;
  }

  /** Returns the stored answer or the refusal that this write would get now, or null if it would be executed. */
  answerUnlessNew(write: Write): Applied | null {
    return answerUnlessNew(this.#state, write);
  }

  /** Returns the refusal if the user may not read this, or null. See `checkPermission` for `user`. */
  authorizeRead(operation: Guarded, user: string | undefined): Refused | null {
    return checkPermission(operation, user, this.#state);
  }

  get keyCount(): number {
    return this.#state.keyspace.size;
  }

  /** The size of the current keys and values, in bytes. */
  get pairBytes(): number {
    return this.#state.keyspace.bytes;
  }

  /** The sizes of the history, with which the leader schedules compactions. */
  get sizes(): Pick<
    Keyspace,
    'historyBytes' | 'compactedBytes' | 'deletedBytes' | 'revisionLeaving'
  > {
    return this.#state.keyspace;
  }

  /** Approximately how much memory the state takes, in bytes. The value is the same on all replicas. */
  get memory(): number {
    return estimateMemory(this.#state);
  }

  /**
   * Writes that add data are refused while `memory` is at least this quota. The quota is Infinity if there is no limit.
   */
  get quota(): number {
    return this.#state.quota;
  }

  /** The units of work done on this state, including reads (see `work.ts`). */
  get workDone(): number {
    return this.#state.keyspace.counter.total;
  }

  /** Applies the entry `index` like `beginApply`, but without a pause. */
  apply(index: number, text: string, decoded: Command | null = null): Applied {
    let applied = this.beginApply(index, text, decoded, Infinity);
    while (applied === null) applied = this.continueApply();
    return applied;
  }

  /**
   * Starts to apply entry `index`, which must follow `appliedIndex`, and does about `units` of work at most. Returns
   * null if the entry is not finished. Then `continueApply` continues, and reads do not see the entry's changes yet. If
   * `decoded` is given, `text` is not parsed. Throws `CommandMalformed`, and then changes nothing.
   */
  beginApply(index: number, text: string, decoded: Command | null, units: number): Applied | null {
    this.#assertIsNext(index);
    const command = decoded ?? decodeCommand(text);
    const state = this.#state;
    this.#isDuplicate = command.kind === 'write' && findStoredAnswer(state, command) !== undefined;

    // Single puts and bookkeeping (sessions, members, logins) are short, so they need no slices.
    switch (command.kind) {
      case 'write':
        if (command.operation.kind === 'put')
          return this.#applyPut(index, command, command.operation);
        return this.#beginSlices(index, command, units, applyWrite(state, command, index));
      case 'expire-lease':
        return this.#beginSlices(index, command, units, expireLease(state, command));
      case 'expire-keys':
        return this.#beginSlices(index, command, units, expireKeys(state, command));
      case 'expire-key':
        return this.#beginSlices(index, command, units, expireKey(state, command));
      default:
        this.#appliedIndex = index;
        return applyBookkeeping(state, command, index);
    }
  }

  #applyPut(index: number, write: Write, put: Put): Applied {
    this.#appliedIndex = index;
    const revisionBefore = this.revision;
    const applied = applyPut(this.#state, write, put, index);
    this.#stampIfChanged(revisionBefore, write);
    return applied;
  }

  /** One slice of the entry does at most the `sliceUnits` of work that the caller allows (`work.ts`). */
  #beginSlices(
    index: number,
    command: Stamped,
    sliceUnits: number,
    steps: Steps<Applied>,
  ): Applied | null {
    this.#phase = { kind: 'applying', command, index, sliceUnits, steps };
    this.#state.leases.deadlines.beginEntry();
    return this.continueApply();
  }

  /** Does the next slice of the entry in progress. Returns null if the entry is not finished. */
  continueApply(): Applied | null {
    const phase = this.#phase;
    if (phase.kind !== 'applying') throw new Error('no entry is being applied.');

    this.#state.keyspace.counter.beginSlice(phase.sliceUnits);
    const revisionBefore = this.revision;
    const step = phase.steps.next();
    this.#stampIfChanged(revisionBefore, phase.command);
    if (step.done !== true) return null;

    this.#phase = READY;
    this.#appliedIndex = phase.index;
    this.#state.leases.deadlines.endEntry();
    // A compaction only marks old versions. `freeCompacted` removes these versions later.
    if (step.value.kind === 'compact') this.history.recordCompaction();
    return step.value;
  }

  /** If the command has made a new revision, records its time and its user. */
  #stampIfChanged(revisionBefore: number, { timeMs, user }: Stamped): void {
    const { revision, timeline } = this.#state.keyspace;
    if (revision > revisionBefore && timeMs !== undefined) timeline.add(revision, timeMs, user);
  }

  /** True while an entry is in progress. Reads see the state before that entry. */
  get isApplying(): boolean {
    return this.#phase.kind === 'applying';
  }

  /**
   * Whether the last command retries an earlier write, and therefore changes nothing. An entry without a command leaves
   * this value as it is. It is not a part of the result, so that a put needs no further object.
   */
  get isDuplicate(): boolean {
    return this.#isDuplicate;
  }

  /** Skips the entry `index`, which contains no command. */
  skip(index: number): void {
    this.#advanceTo(index);
  }

  #advanceTo(index: number): void {
    this.#assertIsNext(index);
    this.#appliedIndex = index;
  }

  /**
   * Applies the membership entry `index`. Returns the result of the entry's command, or null if the entry has no
   * command. Throws `CommandMalformed`, and then changes nothing.
   */
  applyMembership(index: number, { membership, text }: MembershipEntry): Applied | null {
    const nodes = [...membership.voters, ...membership.learners];
    if (text === undefined) {
      this.#advanceTo(index);
      this.#updateMembers(nodes);
      return null;
    }

    const command = decodeCommand(text);
    if (command.kind !== 'write' || command.operation.kind !== 'change-member')
      throw new CommandMalformed('the command of a membership is not a change of a member.');

    this.#advanceTo(index);
    this.#updateMembers(nodes);
    this.#isDuplicate = false;
    return applyMemberChange(this.#state, command, command.operation, index);
  }

  /** Records the highest id, and removes all members that are not in `nodes`. That may raise the quota. */
  #updateMembers(nodes: readonly number[]): void {
    const state = this.#state;
    state.highestMember = Math.max(state.highestMember, ...nodes);

    // Without its record, a removed node may return with another data directory.
    for (const node of state.members.keys()) if (!nodes.includes(node)) state.members.delete(node);
    state.quota = computeQuota(state.members);
  }

  #assertIsNext(index: number): void {
    if (this.#phase.kind === 'ready' && index === this.#appliedIndex + 1) return;
    throw new Error(`entry ${index} cannot be applied now, after entry ${this.#appliedIndex}.`);
  }

  /**
   * Reads the newest state. This method never pauses, so ask `isLong` first. Refuses operations that would change the
   * state. If the ranges of a transaction are too large, the result omits their pairs, and the caller reads them
   * separately (core/api/omitted-pairs.ts).
   */
  read(operation: Operation): OperationResult | Refused {
    return executeRead(operation, this.#state, this.#readRevision);
  }

  /** Returns the encoded response to a query (`operations/`), or null if the caller must try again later. */
  answer(query: Query, context: NodeContext): Uint8Array | Refused | null {
    const { revision, appliedIndex, isApplying } = this;
    return answerQuery(query, {
      ...context,
      state: this.#state,
      header: { revision },
      appliedIndex,
      isApplying,
    });
  }

  /**
   * While an entry is partly applied, reads use the last complete revision. `NEWEST` would break atomicity:
   * 1. At revision 7, a transaction begins to put the keys a and b. Its slice ends after a.
   * 2. A read of `NEWEST` would see the new a, and the old b. A read of revision 7 sees both old values.
   */
  get #readRevision(): number {
    return this.isApplying ? this.revision : NEWEST;
  }

  /**
   * Returns whether `read` would visit too many keys; for a range, more than `keysMax`. Then use `beginRange` or
   * `beginTxn`, which read in slices.
   */
  isLong(operation: Operation, keysMax = LONG_RANGE_KEYS): boolean {
    const { keyspace } = this.#state;
    return operation.kind === 'range'
      ? countVisitedKeys(operation, keyspace, this.#readRevision, keysMax) > keysMax
      : countComparedKeys(operation, keyspace) > TXN_READ_KEYS_MAX;
  }

  /** Starts to evaluate a read-only transaction in slices, while writes continue. Close the cursor to stop early. */
  beginTxn(txn: Txn): TxnCursor | Refused {
    const invalid = validateOperation(txn);
    if (invalid !== null) return invalid;
    if (!isReadOnly(txn)) return writeSentAsRead(txn.kind);

    return this.history.pin(new TxnCursor(this.#state, txn, this.history.unpin));
  }

  /**
   * Starts to read the present state of a range in slices, while writes continue. Close the cursor to stop early. A
   * range with `progress` resumes a response that another node has partly sent. It may have to restart:
   * 1. A client asks for the newest state. A node sends a part of revision 7, and fails.
   * 2. This node cannot resume, because revision 7 is compacted by now.
   * 3. The client did not ask for revision 7, so it gets no refusal. The range restarts at the newest revision.
   */
  beginRange(requested: Range): RangeCursor | Refused {
    const { progress, ...fromStart } = requested;
    // Revision 0 asks for the newest state. A resumed range keeps the revision at which it began.
    const revision = requested.revision || (progress?.revision ?? this.#readRevision);

    // The checks must see the revision that is really read. The cursor gets it as a separate argument.
    const resolved = { ...requested, revision };
    const refused = validateOperation(resolved) ?? checkOperations([resolved], this.#state);
    if (refused !== null) {
      const mayRestart = progress !== undefined && requested.revision === NEWEST;
      return mayRestart ? this.beginRange(fromStart) : refused;
    }

    const { history, isApplying } = this;
    const { keyspace } = this.#state;
    const cursor = new RangeCursor(keyspace, requested, revision, isApplying, history.unpin);
    return history.pin(cursor);
  }

  get sessionCount(): number {
    return this.#state.sessions.size;
  }

  /** Returns up to `max` sessions that were opened after the entry `after`, in that order. */
  sessions(after = 0, max = Infinity): SessionView[] {
    return this.#state.sessions.listAfter(after, max).map(copySession);
  }

  countSessions(owner: string): number {
    return this.#state.sessions.countOf(owner);
  }

  sessionOf(session: number): SessionView | undefined {
    const found = this.#state.sessions.get(session);
    return found && copySession(found);
  }

  get leaseCount(): number {
    return this.#state.leases.size;
  }

  /** Returns how often the command must be applied to delete all due keys, but at most `batchesMax`. */
  countDueBatches(command: ExpireKeys, batchesMax: number): number {
    return countDueBatches(this.#state, command, batchesMax);
  }

  /** Whether the key exists, and its time to live has ended at `timeMs`, in ms since 1970. */
  isKeyDue(key: ByteString, timeMs: number): boolean {
    return isKeyDue(this.#state, key, timeMs);
  }

  /** No key is due before this time, in ms since 1970. It is Infinity if no key has a time to live. */
  get earliestDeadlineMs(): number {
    return this.#state.leases.deadlines.earliestMs;
  }

  /** See `earliestDeadlineIn`. */
  earliestDeadlineIn(range: KeyRange): number {
    return earliestDeadlineIn(this.#state, range);
  }

  /** See `findDueKeys`. It searches the state that a read would see now. */
  findDueKeys(ranges: readonly KeyRange[], timeMs: number): ByteString[] | null {
    return findDueKeys(this.#state, ranges, timeMs, this.#readRevision);
  }

  /** See `countFillingLeases`. */
  get fillingLeases(): number {
    return countFillingLeases(this.#state);
  }

  leaseOf(lease: LeaseId): LeaseView | undefined {
    const found = this.#state.leases.get(lease);
    return found && copyLease(found);
  }

  /** Returns up to `max` leases after the given position, in the order in which they were granted. */
  leases(after?: LeasePosition, max = Infinity): LeaseView[] {
    const { leases, keyspace } = this.#state;
    return leases.listAfter(after, max, keyspace.counter).map(copyLease);
  }

  memberOf(node: number): Member | undefined {
    return this.#state.members.get(node);
  }

  /**
   * Removes compacted versions from memory, in at most `steps` steps of about a microsecond each. This changes no
   * answer. Returns true if more can be removed now. While an entry is in progress, this method does nothing.
   */
  freeCompacted(steps: number): boolean {
    if (this.isApplying) return false;
    return this.history.freeCompacted(steps);
  }

  /** Starts to read the present state in slices, while writes continue. Close the cursor when you stop early. */
  beginSnapshot(): SnapshotCursor {
    return this.history.pin(new SnapshotCursor(this.#state, this.history.unpin));
  }

  /**
   * Starts to read the present state as etcd's database, in slices. Close the cursor when you stop early. The times to
   * live of keys count from `wallClockMs`.
   */
  beginDatabase(wallClockMs = 0): DatabaseCursor | Refused {
    const { history } = this;
    const cursor = DatabaseCursor.open(
      this.#state,
      wallClockMs,
      history.downloads.length,
      history.unpin,
    );
    return cursor instanceof DatabaseCursor ? history.pin(cursor) : cursor;
  }

  /** Hashes the whole state, without `appliedIndex`. Tests and the simulator compare replicas with it. */
  hash(): string {
    return hashLines(this.lines());
  }

  /** Returns the lines of a snapshot of the present state. Apply nothing before you have taken the last line. */
  *lines(): Iterable<string> {
    const cursor = this.beginSnapshot();
    const next = (): string[] | null => cursor.next(LINES_PER_BATCH);
    for (let lines = next(); lines !== null; lines = next()) yield* lines;
  }

  /**
   * Checks the invariants of the whole state, also while an entry is in progress. It visits each version of each key.
   */
  checkInvariants(): void {
    const { keyspace, leases, sessions, auth, members, quota } = this.#state;
    keyspace.checkInvariants(this.isApplying);
    leases.checkInvariants(keyspace.currentIds(), this.isApplying);
    sessions.checkInvariants();
    auth.logins.checkInvariants();

    const capacities = [...members.values()].map(({ capacity }) => capacity || Infinity);
    checkEqual('the quota is the capacity of the smallest member', quota, Math.min(...capacities));
  }

  checkAtRest(): void {
    check('no entry is partly applied', !this.isApplying);
    check('the store has its keys', !this.areKeysDropped);
    this.#state.sessions.checkAtRest();
    this.history.checkAtRest();
  }
}

const copySession = ({ session, opened, lastActivity, owner }: SessionView): SessionView => ({
  owner,
  session,
  opened,
  lastActivity,
});

const copyLease = ({ lease, ttl, granted }: LeaseView): LeaseView => ({ lease, ttl, granted });
