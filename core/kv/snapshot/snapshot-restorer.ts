/**
 * Rebuilds the state from the lines of a snapshot (`state-lines.ts`), when a node starts or receives a snapshot from
 * the leader. It verifies their order and their counts, so that a node never runs with an inconsistent state.
 * `Store.restored` takes the result.
 */
import { AuthReader } from './auth-lines.js';
import { INITIAL_FORMAT } from '../format-level.js';
import { isTombstone, Items } from '../data/item.js';
import { Malformed } from '../text/json-members.js';
import { Keyspace } from '../data/keyspace.js';
import { isGrantedBefore, LeaseTable, BEFORE_ALL_LEASES } from '../lease-table.js';
import { KeyIndex } from '../data/key-index.js';
import { SessionTable } from '../sessions/session-table.js';
import { nextCompactAfter, parseStateLine, type StateHead } from './state-lines.js';
import type { ByteString, Pair } from '../types.js';
import { unitsOf, WorkCounter, type Steps } from '../work.js';
import type { Member } from '../members.js';
import type { StateContents } from '../state.js';

/** The lines are not a valid state. The message contains the number of the line, counted from 1, and the problem. */
export class SnapshotMalformed extends Error {
  override readonly name = 'SnapshotMalformed';
  readonly line: number;
  /** The problem without its subject, such as "is out of order". */
  readonly problem: string;

  constructor(line: number, problem: string) {
    super(`line ${line} of the state ${problem}; take the snapshot of another node.`);
    this.line = line;
    this.problem = problem;
  }
}

/** What was read so far. */
class RestoreProgress {
  lines = 0;
  /** The problem of the last line that was read, or null. All lines after it are ignored. */
  fault: string | null = null;
  head: StateHead | null = null;
  lastKey: ByteString = '';
  lastOld: Pair | null = null;
  lastSession = 0;
  lastLease = BEFORE_ALL_LEASES;
  lastMember = 0;
  /** The size of the current keys and values. */
  bytes = 0;
  readonly items = new Items();
  readonly live = new KeyIndex(this.items);
  /** Deleted keys that have older versions. */
  readonly deleted = new KeyIndex(this.items);
  readonly leases = new LeaseTable(this.items);
  readonly sessions = new SessionTable();
  readonly members = new Map<number, Member>();
  readonly auth = new AuthReader();
  steps: Steps<StateContents> | null = null;
  restored: StateContents | null = null;
}

/**
 * Restores a state from its lines, which arrive one by one while a file is read or received. Only the end of the file
 * shows whether the file is complete. So an invalid line is reported by `end`, and not earlier.
 */
export class SnapshotRestorer {
  /** Counts the work of the restoration, and later the work on the restored state. */
  readonly work: WorkCounter;
  readonly #sliceUnits: number;
  #progress = new RestoreProgress();

  /** `sliceUnits` is the amount of work that one call of `finish` does (see `work.ts`). */
  constructor(work = new WorkCounter(), sliceUnits: number = Infinity) {
    this.work = work;
    this.#sliceUnits = sliceUnits;
  }

  /** Removes all lines and starts again. */
  begin(): void {
    this.#progress = new RestoreProgress();
  }

  get isEmpty(): boolean {
    return this.#progress.lines === 0;
  }

  /** The format level of the snapshot, or the initial level if its first line was not read. */
  get formatLevel(): number {
    return this.#progress.head?.formatLevel ?? INITIAL_FORMAT;
  }

  /** The first problem that was found in the lines, or null. */
  get fault(): string | null {
    const { lines, fault } = this.#progress;
    return fault === null ? null : `line ${lines} of its state ${fault}`;
  }

  add(line: string): void {
    if (this.#progress.fault !== null) return;
    this.#progress.lines += 1;
    this.work.total += 1 + unitsOf(line.length);
    try {
      this.#addLine(line);
    } catch (error) {
      this.#progress.fault = describeMalformed(error);
    }
  }

  /** Does a slice of the remaining work after the last line, before `end`. Returns true if nothing remains. */
  finish(): boolean {
    if (this.#progress.fault !== null || this.#progress.restored !== null) return true;
    this.#progress.steps ??= this.#buildState();
    this.work.beginSlice(this.#sliceUnits);
    try {
      const step = this.#progress.steps.next();
      if (step.done === true) this.#progress.restored = step.value;
      return step.done === true;
    } catch (error) {
      this.#progress.fault = describeMalformed(error);
      this.#progress.lines += 1;
      return true;
    }
  }

  /** Returns the restored state and resets this object. Throws `SnapshotMalformed`. */
  end(): StateContents {
    while (!this.finish());
    const restored = this.#progress.restored;
    if (restored === null)
      throw new SnapshotMalformed(this.#progress.lines, this.#progress.fault ?? '');
    this.begin();
    return restored;
  }

  #addLine(text: string): void {
    const line = parseStateLine(text);
    if (line.kind === 'head') {
      if (this.#progress.head !== null) throw new Malformed('is a second head');
      this.#progress.head = line.head;
      return;
    }
    const head = this.#requireHead();
    switch (line.kind) {
      case 'key':
        this.#addKey(line.pair, line.sub, head);
        return;
      case 'old':
        this.#addOld(line.version, checkSubRevision(line.sub), head);
        return;
      case 'session': {
        const { sessions, lastSession } = this.#progress;
        checkOrder(lastSession, line.session.opened);
        if (sessions.get(line.session.session) !== undefined)
          throw new Malformed('is a second line of a session');
        this.#progress.lastSession = line.session.opened;
        sessions.add(line.session);
        return;
      }
      case 'lease': {
        const { lease } = line;
        const { leases, lastLease } = this.#progress;
        if (!isGrantedBefore(lastLease, lease)) throw new Malformed('is out of order');
        if (leases.get(lease.lease) !== undefined)
          throw new Malformed('is a second line of a lease');
        this.#progress.lastLease = lease;
        leases.add(lease);
        return;
      }
      case 'auth':
      case 'user':
      case 'role':
      case 'login':
        this.#progress.auth.add(line);
        return;
      case 'member':
        checkOrder(this.#progress.lastMember, line.node);
        this.#progress.lastMember = line.node;
        this.#progress.members.set(line.node, line.member);
    }
  }

  *#buildState(): Steps<StateContents> {
    const head = this.#requireHead();
    this.#checkLastOld();
    const { items, live, deleted, leases, sessions, members, bytes } = this.#progress;
    const { auth } = this.#progress;
    expectCount('keys', live.size, head.keys);
    expectCount('sessions', sessions.size, head.sessions);
    expectCount('leases', leases.size, head.leases);
    expectCount('lines about users and roles', auth.lines, head.auth);
    expectCount('members', members.size, head.members);
    for (const lease of leases.withKeys()) {
      if (this.work.left <= 0) yield;
      this.work.total++;
      if (leases.get(lease) === undefined)
        throw new Malformed(`is missing: that of lease ${lease}`);
    }
    const keyspace = yield* Keyspace.restored(items, live, deleted, { ...head, bytes }, this.work);
    return {
      keyspace,
      leases,
      sessions,
      auth: auth.auth,
      members,
      alarms: head.alarms ?? [],
      formatLevel: head.formatLevel,
      epochs: head.epochs,
      highestMember: head.highestMember,
      nextCompact: head.nextCompact ?? nextCompactAfter(head.compacted),
    };
  }

  #requireHead(): StateHead {
    if (this.#progress.head === null) throw new Malformed('comes before the head');
    return this.#progress.head;
  }

  #addKey(pair: Pair, sub: number, head: StateHead): void {
    if (this.#progress.live.size > 0 && this.#progress.lastKey >= pair.key)
      throw new Malformed('is out of order');
    if (pair.key === '') throw new Malformed('has an empty key');
    if (pair.modRevision > head.revision) throw new Malformed('is newer than the state');
    if (this.#progress.lastOld !== null) throw new Malformed('is a key after older versions');
    const { id } = this.#progress.items.add(pair, checkSubRevision(sub));
    if (pair.lease !== 0) this.#progress.leases.move(pair.key, id, 0, pair.lease);
    this.#progress.live.append(pair.key, id);
    this.#progress.bytes += pair.key.length + pair.value.length;
    this.#progress.lastKey = pair.key;
  }

  #addOld(version: Pair, sub: number, head: StateHead): void {
    const last = this.#progress.lastOld;
    const isSameKey = last?.key === version.key;
    if (version.key === '') throw new Malformed('has an empty key');
    if (version.modRevision > head.revision) throw new Malformed('is newer than the state');
    if (last !== null && last.key > version.key) throw new Malformed('is out of order');
    if (isSameKey && last.modRevision >= version.modRevision) {
      throw new Malformed('is out of order');
    }
    const mayDelete = isSameKey ? !isTombstone(last) : version.modRevision === head.compacted;
    if (isTombstone(version) && !mayDelete) {
      throw new Malformed('deletes a key that was not there');
    }
    if (!isSameKey) this.#checkLastOld();
    this.#progress.lastOld = version;
    const id = this.#progress.live.get(version.key);
    const live = id === undefined ? id : this.#progress.items.get(id);
    if (live === undefined) this.#addToDeletedKey(version, sub);
    else if (version.modRevision < live.changedAt) live.addOldVersion(version, sub);
    else throw new Malformed('follows a version newer than its key');
  }

  #addToDeletedKey(version: Pair, sub: number): void {
    const { items, deleted } = this.#progress;
    const id = deleted.get(version.key);
    if (id === undefined) deleted.set(version.key, items.add(version, sub).id);
    else if (isTombstone(version)) items.get(id).delete(version.modRevision, sub);
    else items.get(id).supersede(version, sub);
  }

  /** Called after all older versions of a key: the key must exist now, or end with a deletion. */
  #checkLastOld(): void {
    const last = this.#progress.lastOld;
    if (last === null || isTombstone(last) || this.#progress.live.get(last.key) !== undefined)
      return;
    throw new Malformed('follows a version of a key that is nowhere');
  }
}

/** The problem, as a continuation of "line 12 of the state ". Throws any other error again. */
function describeMalformed(error: unknown): string {
  if (error instanceof Malformed) return error.message;
  throw error;
}

function checkSubRevision(sub: number): number {
  if (sub < 2 ** 32) return sub;
  throw new Malformed('has a "sub" above 2^32 - 1');
}

function checkOrder(last: number, next: number): void {
  if (next <= last) throw new Malformed('is out of order');
}

function expectCount(what: string, actual: number, expected: number | null): void {
  if (actual !== expected)
    throw new Malformed(`is missing: the head tells of ${expected} ${what}, not ${actual}`);
}
