/**
 * The replicated state: a deterministic state machine that applies committed entries. It never skips an entry that it
 * cannot read, because another node may have read it.
 */
import type { Alarm } from './alarms.js';
import { Auth } from './auth/auth.js';
import { SnapshotCursor } from './snapshot/snapshot-cursor.js';
import type { SnapshotRestorer, Restored } from './snapshot/snapshot-restorer.js';
import type { Applied, Command, Write } from './commands/command.js';
import { decodeCommand } from './commands/command-decoding.js';
import { rangeResult, TXN_READ_KEYS_MAX } from './ranges/answer-reader.js';
import {
  branchesOf,
  endLease,
  Execution,
  perform,
  checkSteps,
  stepsOf,
  type Simple,
} from './execution.js';
import { idAt, NO_EPOCHS, revisionAfterRestore, withEpoch, type Epochs } from './epoch.js';
import { DatabaseCursor } from './etcd-snapshot/export.js';
import { FIRST_FORMAT } from './format-level.js';
import { Keyspace } from './data/keyspace.js';
import { LeaseTable } from './lease-table.js';
import { quotaOf, updated, type Member } from './members.js';
import { denialOf, type Guarded } from './operations/index.js';
import { outlineOf } from './sessions/outline.js';
import { LONG_RANGE_KEYS, RangeCursor } from './ranges/range-cursor.js';
import { candidatesOf, passesFilters, unitsOfValues } from './ranges/range-selection.js';
import * as refusal from './refusal.js';
import { productionRules, type StateRules } from './rules.js';
import { SessionTable } from './sessions/session-table.js';
import { memoryOf, spaceOf, type State } from './state.js';
import { StateHash } from './snapshot/state-hash.js';
import type {
  ByteString,
  ChangesRead,
  LeaseId,
  LeaseView,
  Operation,
  OperationResult,
  HistoryPosition,
  Range,
  Refused,
  SessionView,
} from './types.js';
import { isReadOnly, problemOf } from './validation.js';
import { finish, unitsOf, type Steps, type WorkCounter } from './work.js';
import { applyPut, applyWrite, storedAnswer, withoutRight } from './sessions/deduplication.js';

/** An entry in progress. */
interface EntryInProgress {
  readonly index: number;
  /** The work of one slice. */
  readonly units: number;
  readonly steps: Steps<Applied>;
}

type Cursor = SnapshotCursor | RangeCursor | DatabaseCursor;

type LeaseExpiry = Extract<Command, { kind: 'expire-lease' }>;

const DONE = { kind: 'done' } as const;
/** A power of two, as KEYS_DELETED_PER_UNIT. */
const LEASES_PER_UNIT = 4;
/** Compacted changes that are held may take what is free of the quota. At the quota they may take a share more, up to a size. */
const HELD_SHARE_MAX = 1 / 8;
const HELD_BYTES_MAX = 32 * 1024 * 1024;
const LINES_AT_ONCE = 1024;
/** The work for one list of a lease's keys: 4,096 short keys, or 1 MiB. */
const LEASE_KEYS_UNITS_MAX = 4_096;

export class Store {
  readonly #state: State;
  /** By node id. */
  readonly #members: Map<number, Member>;
  readonly #cursors = new Set<Cursor>();
  #appliedIndex: number;
  #formatLevel: number;
  #highestMember: number;
  #underway: EntryInProgress | null = null;
  /** See `holdChanges`. */
  #heldFrom = Infinity;
  /** False: `work` has nothing to do before the next compaction, or before a cursor is closed. */
  hasWork = true;
  /** The newest entry is a write whose number had an answer already, so it changes nothing. */
  isRepeat = false;

  /** Creates an empty state at index 0. `work` counts its work. Only this class passes `restored`. */
  constructor(
    rules: StateRules = productionRules,
    restored?: Restored,
    appliedIndex = 0,
    work?: WorkCounter,
  ) {
    const keyspace = restored?.keyspace ?? new Keyspace(work);
    this.#members = restored?.members ?? new Map<number, Member>();
    const sessions = restored?.sessions ?? new SessionTable();
    const leases = restored?.leases ?? new LeaseTable(keyspace.all);
    const auth = restored?.auth ?? new Auth();
    const epochs = restored?.epochs ?? NO_EPOCHS;
    const quota = quotaOf(this.#members);
    const nextCompact = restored?.nextCompact ?? 0;
    const alarms = restored?.alarms ?? [];
    this.#state = { rules, keyspace, leases, sessions, auth, alarms, epochs, quota, nextCompact };
    this.#formatLevel = restored?.formatLevel ?? FIRST_FORMAT;
    this.#highestMember = restored?.highestMember ?? 0;
    this.#appliedIndex = appliedIndex;
  }

  /** Restores the state from lines that `restorer` has already received. Throws `SnapshotMalformed`. */
  static restored(
    restorer: SnapshotRestorer,
    appliedIndex: number,
    rules: StateRules = productionRules,
  ): Store {
    const restored = restorer.end();
    const sessions = rules.restoresSessions() ? restored.sessions : new SessionTable();
    return new Store(rules, { ...restored, sessions }, rules.appliedBySnapshot(appliedIndex));
  }

  /** The index of the last entry that was applied or skipped. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** 1 for a new store. Each write that changes something increases it by one. */
  get revision(): number {
    return this.#state.keyspace.revision;
  }

  /** The oldest revision that can be read; 0 if there was no compaction. */
  get compactedRevision(): number {
    return this.#state.keyspace.compacted;
  }

  /** The highest format level that the log up to here, and a snapshot of this state, may use. */
  get formatLevel(): number {
    return this.#formatLevel;
  }

  get epochs(): Epochs {
    return this.#state.epochs;
  }

  /** The highest node id in any change of the members, so that a new member gets another one; 0: they never changed. */
  get highestMember(): number {
    return this.#highestMember;
  }

  /** Users and roles. */
  get auth(): Auth {
    return this.#state.auth;
  }

  /**
   * Why the write would be refused because of its user, or null. It is final if no entry is left to apply: then the write
   * need not get into the log.
   */
  denialOf(write: Write): Refused | null {
    const refused = denialOf(write.operation, write.user, this.#state);
    const outcome = refused && withoutRight(this.#state, write, refused);
    return outcome?.kind === 'refused' ? outcome : null;
  }

  /** Why the user may not read this, or null. `user`: undefined for nobody, or `LOGIN_ENDED`. */
  denialOfRead(operation: Guarded, user: string | undefined): Refused | null {
    return denialOf(operation, user, this.#state);
  }

  get keyCount(): number {
    return this.#state.keyspace.size;
  }

  /** The size of the current keys and values, in bytes. */
  get pairBytes(): number {
    return this.#state.keyspace.bytes;
  }

  /** Approximately how much memory the state takes, in bytes. The same on all replicas. */
  get memory(): number {
    return memoryOf(this.#state);
  }

  /** Writes that add data are refused while `memory` is at least this; Infinity: there is no limit. */
  get quota(): number {
    return this.#state.quota;
  }

  /** The alarms that operators have activated. */
  get alarms(): readonly Alarm[] {
    return this.#state.alarms;
  }

  /** While the data is at the quota: the id of the member whose capacity that is. Otherwise null. */
  get fullMember(): number | null {
    if (this.memory < this.quota) return null;
    const smallest = [...this.#members].filter(([, { capacity }]) => capacity === this.quota);
    return Math.min(...smallest.map(([node]) => node));
  }

  /** Approximately how many bytes a compaction of the whole history would free. */
  get historyBytes(): number {
    return this.#state.keyspace.historyBytes;
  }

  /** See `Keyspace.compactedBytes`. It may differ between replicas. */
  get compactedBytes(): number {
    return this.#state.keyspace.compactedBytes;
  }

  /** The lowest revision whose compaction leaves at most `bytes` of history; 0 if there are no more than that. */
  revisionLeaving(bytes: number): number {
    return this.#state.keyspace.revisionLeaving(bytes);
  }

  /** Units of work done on this state, including reads (see `work.ts`). */
  get workDone(): number {
    return this.#state.keyspace.counter.total;
  }

  /** Applies entry `index`, which must follow `appliedIndex`, without a pause. Throws as `begin`. */
  apply(index: number, text: string, known: Command | null = null): Applied {
    let applied = this.begin(index, text, known, Infinity);
    while (applied === null) applied = this.continueApply();
    return applied;
  }

  /**
   * Starts to apply entry `index`, which must follow `appliedIndex`, and does about `units` of work at most. Returns
   * null if the entry is not finished. Then `continueApply` continues, and reads do not see its changes yet. `known` is the
   * decoded command; if it is given, `text` is not parsed. Throws `CommandMalformed`, and then changes nothing.
   */
  begin(index: number, text: string, known: Command | null, units: number): Applied | null {
    this.#checkNext(index);
    const command = known ?? decodeCommand(text);
    this.isRepeat = command.kind === 'write' && storedAnswer(this.#state, command) !== undefined;
    if (command.kind !== 'write' && command.kind !== 'expire-lease') {
      this.#appliedIndex = index;
      return this.#carryOut(command, index);
    }
    if (command.kind === 'write' && command.operation.kind === 'put') {
      this.#appliedIndex = index;
      return applyPut(this.#state, command, command.operation, index);
    }
    const steps =
      command.kind === 'write'
        ? applyWrite(this.#state, command, index)
        : this.#expireLease(command);
    this.#underway = { index, units: this.#state.rules.sliceOf(units), steps };
    return this.continueApply();
  }

  /** Does the next slice of the entry in progress. Returns null if it is not finished. */
  continueApply(): Applied | null {
    const underway = this.#underway;
    if (underway === null) throw new Error('no entry is being applied.');
    this.#state.keyspace.counter.beginSlice(underway.units);
    const step = underway.steps.next();
    if (step.done !== true) return null;
    this.#underway = null;
    this.#appliedIndex = underway.index;
    if (step.value.kind === 'compact') this.hasWork = true;
    return step.value;
  }

  /** True while an entry is in progress. Reads see the state before it. */
  get isUnderway(): boolean {
    return this.#underway !== null;
  }

  /** Entry `index` contains no command. */
  skip(index: number): void {
    this.#checkNext(index);
    this.#appliedIndex = index;
  }

  /** Entry `index` sets the members of the cluster. Forgets the others. */
  keepMembers(index: number, nodes: readonly number[]): void {
    this.skip(index);
    this.#highestMember = Math.max(this.#highestMember, ...nodes);
    if (!this.#state.rules.forgetsRemovedMembers()) return;
    for (const node of this.#members.keys()) if (!nodes.includes(node)) this.#members.delete(node);
    this.#state.quota = quotaOf(this.#members);
  }

  #checkNext(index: number): void {
    if (index === this.#appliedIndex + 1 && this.#underway === null) return;
    throw new Error(`entry ${index} was to be applied after entry ${this.#appliedIndex}.`);
  }

  #carryOut(command: Exclude<Command, Write | LeaseExpiry>, index: number): Applied {
    switch (command.kind) {
      case 'open-session':
        if (!this.#state.sessions.mayOpen(spaceOf(this.#state))) return refusal.noSpace(this.quota);
        return {
          kind: 'session-opened',
          session: this.#state.sessions.open(
            index,
            command.session ?? idAt(this.#state.epochs, index),
            command.owner,
          ),
        };
      case 'close-session':
        this.#state.sessions.end(command.session);
        return DONE;
      case 'expire-session':
        return this.#expire(command.session, command.lastActivity);
      case 'login':
        return this.auth.logIn(command, index) ?? { kind: 'logged-in', revision: this.revision };
      case 'expire-login':
        this.auth.logins.end(command.login);
        return DONE;
      case 'member':
        return this.#record(command.node, command);
      case 'begin-epoch':
        this.#beginEpoch(command.id, command.clockUs);
        return DONE;
      case 'raise-format':
        this.#formatLevel = Math.max(this.#formatLevel, command.level);
        return DONE;
    }
  }

  #beginEpoch(id: number, clockUs: number): void {
    const { epochs, keyspace } = this.#state;
    if (epochs.source === 'restored') keyspace.skipTo(revisionAfterRestore(this.revision, clockUs));
    this.#state.epochs = withEpoch(epochs, id, this.revision);
  }

  #expire(id: number, judgedBy: number): Applied {
    const { rules, sessions } = this.#state;
    const session = sessions.get(id);
    if (session === undefined) return DONE;
    if (rules.expiresOnlyIdleSessions(session.lastActivity, judgedBy)) sessions.end(id);
    return DONE;
  }

  *#expireLease({ lease, granted }: LeaseExpiry): Steps<Applied> {
    const { leases, rules } = this.#state;
    const found = leases.get(lease);
    if (found !== undefined && rules.expiresOnlySameGrant(found.granted, granted)) {
      yield* endLease(this.#state, lease);
    }
    return DONE;
  }

  #record(node: number, member: Member): Applied {
    const known = this.#members.get(node);
    if (known?.storeId && member.storeId !== '' && known.storeId !== member.storeId) {
      return refusal.otherStore(node, known.storeId, member.storeId);
    }
    this.#members.set(node, updated(known, member));
    this.#state.quota = quotaOf(this.#members);
    return DONE;
  }

  /**
   * Reads the newest state. Refuses operations that would change it, and transactions that compare too many keys. If the ranges of
   * a transaction are too large, it has `readGone`, and the caller reads them by themselves (core/api/omitted-pairs.ts).
   */
  read(operation: Operation): OperationResult | Refused {
    if (operation.kind === 'range' && operation.end === null && operation.revision === 0) {
      if (operation.key !== '') return this.#get(operation);
    }
    const problem = problemOf(operation);
    if (problem !== null) return problem;
    if (!isReadOnly(operation)) return refusal.notRead(operation.kind);
    const compared = this.#comparedKeys(operation);
    if (compared > TXN_READ_KEYS_MAX)
      return refusal.comparesTooManyKeys(compared, TXN_READ_KEYS_MAX);
    this.#state.keyspace.counter.beginSlice(Infinity);
    const branches = finish(branchesOf(operation, this.#state.keyspace, this.#readsAt));
    const steps = stepsOf(operation, branches);
    const refused = checkSteps(steps, this.#state);
    if (refused !== null) return refused;
    if (operation.kind === 'txn' && !this.#visitsAtMost(steps, TXN_READ_KEYS_MAX - compared)) {
      return outlineOf(operation, { revision: this.revision, branches }) as OperationResult;
    }
    // A long range is answered in parts, so it has no limit here.
    const bytesMax = operation.kind === 'range' ? Infinity : undefined;
    const execution = new Execution(this.#state, this.#readsAt, bytesMax);
    const result = finish(perform(operation, branches[Symbol.iterator](), execution));
    return execution.readsTooMuch ? { ...result, readGone: true } : result;
  }

  /** A fast path for the most frequent read: one key at the newest revision. */
  #get(range: Range): OperationResult {
    const keyspace = this.#state.keyspace;
    const { revision } = keyspace;
    const isNow = this.#underway === null;
    const pair = isNow ? keyspace.get(range.key) : keyspace.getAsOf(range.key, revision);
    keyspace.counter.total++;
    if (pair === undefined) return rangeResult(range, [], 0, revision);
    if (passesFilters(pair, range)) return rangeResult(range, [pair], 1, revision);
    return { kind: 'range', revision, pairs: [], more: false, count: 1 };
  }

  /** The revision for reads of the newest state while an entry is in progress; otherwise 0. */
  get #readsAt(): number {
    return this.#underway === null ? 0 : this.#state.keyspace.revision;
  }

  /** How many keys the compares of a transaction span, with those of the transactions in both its branches. */
  #comparedKeys(operation: Operation): number {
    if (operation.kind !== 'txn') return 0;
    let keys = 0;
    for (const compare of operation.compares) keys += this.#state.keyspace.span(compare);
    for (const step of [...operation.success, ...operation.failure])
      keys += this.#comparedKeys(step);
    return keys;
  }

  #visitsAtMost(steps: readonly Simple[], keysMax: number): boolean {
    let left = keysMax;
    for (const step of steps)
      if (step.kind === 'range' && left >= 0) left -= this.#keysIn(step, left);
    return left >= 0;
  }

  /**
   * How many keys must be visited to answer the range. Large values that it sorts count as several keys, unless there are
   * more than `max` anyway.
   */
  #keysIn(range: Range, max: number): number {
    if (range.end === null) return 1;
    const { keyspace } = this.#state;
    const at = range.revision === 0 ? this.#readsAt : range.revision;
    const keys =
      at === 0 ? Math.min(candidatesOf(range), keyspace.count(range)) : keyspace.span(range);
    return keys > max ? keys : keys + unitsOfValues(keyspace, range, at);
  }

  /** Whether `read` would visit more than `keysMax` keys. Then use `beginRange`, which reads in slices. */
  isLong(operation: Operation, keysMax = LONG_RANGE_KEYS): operation is Range {
    return operation.kind === 'range' && this.#keysIn(operation, keysMax) > keysMax;
  }

  /**
   * Starts to read the present state of a range in slices, while writes continue. Close the cursor to stop early. A range
   * with `progress` continues from there. If that revision is compacted, it starts again at the present state.
   */
  beginRange(asked: Range): RangeCursor | Refused {
    const { progress, ...whole } = asked;
    const revision = asked.revision || (progress?.revision ?? this.#readsAt);
    const range = { ...asked, revision };
    const refused = problemOf(range) ?? checkSteps([range], this.#state);
    if (refused !== null) {
      return progress !== undefined && asked.revision === 0 ? this.beginRange(whole) : refused;
    }
    const cursor = new RangeCursor(
      this.#state.keyspace,
      asked,
      revision,
      this.isUnderway,
      this.#forgetCursor,
    );
    this.#cursors.add(cursor);
    return cursor;
  }

  /**
   * Reads the history from `place` on: at least one change if there is one, and then as many as fit into `units` of work.
   * Refuses a place before the compacted revision. The changes of that revision have no previous pairs, as in etcd.
   */
  changesFrom(place: HistoryPosition, units: number): ChangesRead | Refused {
    const { keyspace } = this.#state;
    const { compacted } = keyspace;
    if (place.revision < compacted) return refusal.compactedAway(place.revision, compacted);
    const read = keyspace.changesFrom(place, units);
    if (place.revision > compacted) return read;
    const changes = read.changes.map((change) =>
      change.pair.modRevision === compacted ? { ...change, previous: null } : change,
    );
    return { changes, next: read.next };
  }

  /**
   * Keeps the changes from `revision` on in memory, also if they are compacted later, and gives up earlier ones. Infinity gives up
   * all. If they don't fit beside the data, the oldest go anyway.
   */
  holdChanges(revision: number): void {
    if (this.#heldFrom < this.compactedRevision) this.hasWork = true;
    this.#heldFrom = revision;
  }

  /** The oldest revision that `heldChangesFrom` can read. It is at most the compacted one, and differs between replicas. */
  get oldestHeldChange(): number {
    const { compacted, oldestHeld } = this.#state.keyspace;
    return Math.min(compacted, oldestHeld + 1);
  }

  /** Like `changesFrom`, for a watch that is open already: changes that are still in memory do not count as compacted. */
  heldChangesFrom(place: HistoryPosition, units: number): ChangesRead | Refused {
    if (place.revision < this.oldestHeldChange) return this.changesFrom(place, units);
    return this.#state.keyspace.changesFrom(place, units);
  }

  get sessionCount(): number {
    return this.#state.sessions.size;
  }

  /** Up to `max` sessions that were opened after the entry `after`, in that order. */
  sessions(after = 0, max = Infinity): SessionView[] {
    return this.#state.sessions.following(after, max).map(viewOf);
  }

  /** The number of open sessions with this owner. */
  sessionsOf(owner: string): number {
    return this.#state.sessions.countOf(owner);
  }

  sessionOf(session: number): SessionView | undefined {
    const found = this.#state.sessions.get(session);
    return found && viewOf(found);
  }

  get leaseCount(): number {
    return this.#state.leases.size;
  }

  leaseOf(lease: LeaseId): LeaseView | undefined {
    const found = this.#state.leases.get(lease);
    return found && leaseViewOf(found);
  }

  /** Up to `max` leases after the given one, in the order in which they were granted. */
  leases(after: Pick<LeaseView, 'granted' | 'lease'> = FIRST_LEASE, max = Infinity): LeaseView[] {
    const found = this.#state.leases.following(after, max).map(leaseViewOf);
    this.#state.keyspace.counter.total += found.length / LEASES_PER_UNIT;
    return found;
  }

  /**
   * The next keys of the lease after the key `after`, in order, and as many as one event may read. Not while an entry is in
   * progress.
   */
  keysOf(lease: LeaseId, after: ByteString = ''): { keys: ByteString[]; more: boolean } {
    const { counter } = this.#state.keyspace;
    const unitsEnd = ++counter.total + LEASE_KEYS_UNITS_MAX;
    const keys: ByteString[] = [];
    for (const key of this.#state.leases.keysOf(lease, `${after}\0`)) {
      if (counter.total >= unitsEnd) return { keys, more: true };
      counter.total += unitsOf(key.length);
      keys.push(key);
    }
    return { keys, more: false };
  }

  /** Whether the user may read all keys that are attached to leases. */
  mayReadAttached(user: string): boolean {
    return this.auth.forbidden(user, 'read').every((range) => !this.#state.leases.hasKeysIn(range));
  }

  memberOf(node: number): Member | undefined {
    return this.#members.get(node);
  }

  /**
   * Removes compacted versions from memory, in at most `steps` steps of about a microsecond each. This changes no
   * answer. Returns true if more can be removed now. While an entry is in progress, it does nothing.
   */
  work(steps: number): boolean {
    if (this.#underway !== null) return false;
    for (const cursor of this.#cursors)
      if (cursor instanceof DatabaseCursor) cursor.checkMemory('alone');
    const oldestFitting = this.#state.keyspace.revisionHolding(this.#heldBytesMax);
    let oldestMarker = Math.max(this.#heldFrom, oldestFitting);
    for (const { compacted } of this.#cursors) oldestMarker = Math.min(oldestMarker, compacted);
    const { compacted } = this.#state.keyspace;
    const floor = this.#state.rules.compactionSparesMarkers(compacted, oldestMarker);
    this.hasWork = this.#state.keyspace.work(steps, floor);
    return this.hasWork;
  }

  /** Ends the downloads that use the memory for a second state. Call it before `work` while the node receives one. */
  makeRoomForState(): void {
    for (const cursor of this.#cursors)
      if (cursor instanceof DatabaseCursor) cursor.checkMemory('besideSecondState');
  }

  get #heldBytesMax(): number {
    const { quota } = this;
    const free = quota === Infinity ? 0 : quota - this.memory;
    return Math.max(free, Math.min(HELD_BYTES_MAX, quota * HELD_SHARE_MAX));
  }

  /** Starts to read the present state in slices, while writes continue. Close the cursor when you stop early. */
  beginSnapshot(): SnapshotCursor {
    const { keyspace, leases, sessions, auth, alarms, epochs, nextCompact } = this.#state;
    const { revision, compacted, size: keys } = keyspace;
    const marked = {
      epochs,
      highestMember: this.#highestMember,
      revision,
      compacted,
      nextCompact,
      keys,
      formatLevel: this.#formatLevel,
      sessions: sessions.view(),
      leases: leases.view(),
      auth: auth.contents(),
      alarms,
      members: [...this.#members].sort(([a], [b]) => a - b),
    };
    const cursor = new SnapshotCursor(keyspace, marked, this.#forgetCursor);
    this.#cursors.add(cursor);
    return cursor;
  }

  /** Starts to read the present state as etcd's database, in slices. Close the cursor when you stop early. */
  beginDatabase(): DatabaseCursor | Refused {
    const others = [...this.#cursors].filter((each) => each instanceof DatabaseCursor);
    const cursor = DatabaseCursor.open(this.#state, others.length, this.#forgetCursor);
    if (cursor instanceof DatabaseCursor) this.#cursors.add(cursor);
    return cursor;
  }

  readonly #forgetCursor = (cursor: Cursor): void => {
    this.#cursors.delete(cursor);
    this.hasWork = true;
  };

  /**
   * A hash of the content of the state, without `appliedIndex`. Equal states have equal hashes. Takes O(state) time.
   */
  hash(): string {
    const hash = new StateHash();
    for (const line of this.lines()) hash.add(line);
    return hash.digest;
  }

  /** The lines of a snapshot of the present state. Apply nothing before you have taken the last line. */
  *lines(): Iterable<string> {
    const cursor = this.beginSnapshot();
    const next = (): string[] | null => cursor.next(LINES_AT_ONCE);
    for (let lines = next(); lines !== null; lines = next()) yield* lines;
  }
}

const FIRST_LEASE = { granted: 0, lease: 0 };

const leaseViewOf = ({ lease, ttl, granted }: LeaseView): LeaseView => ({ lease, ttl, granted });

const viewOf = ({ session, opened, lastActivity, owner }: SessionView): SessionView => ({
  owner,
  session,
  opened,
  lastActivity,
});
