/**
 * Rebuilds the state from the lines of a snapshot (`state-lines.ts`), when a node starts or receives a snapshot from
 * the leader. The restorer verifies the order and the counts of the lines, so that a node never runs with an
 * inconsistent state. `Store.restored` takes the result.
 */
import { AuthReader } from './auth-lines.js';
import { isTombstone, Items } from '../data/item.js';
import { Malformed } from '../text/json-readers.js';
import { Keyspace } from '../data/keyspace.js';
import { isGrantedBefore, LeaseTable, BEFORE_ALL_LEASES } from '../lease-table.js';
import { KeyIndex } from '../data/key-index.js';
import { Timeline, type Stamp } from '../data/timeline.js';
import { SessionTable } from '../sessions/session-table.js';
import { nextCompactAfter, parseStateLine, type StateHead, type StateLine } from './state-lines.js';
import { NO_LEASE, type ByteString, type Pair } from '../types.js';
import { unitsOf, WorkCounter, type Steps } from '../work.js';
import type { Member } from '../members.js';
import type { StateContents } from '../state.js';

/** The lines are not a valid state. The message contains the number of the line, counted from 1, and the problem. */
export class SnapshotMalformed extends Error {
  override readonly name = 'SnapshotMalformed';

  constructor(
    readonly line: number,
    /** The problem without its subject, such as "is out of order". */
    readonly problem: string,
  ) {
    super(`line ${line} of the state ${problem}.`);
  }
}

type Phase =
  /** `add` collects the lines. */
  | { readonly kind: 'reading' }
  /** All lines have arrived. Each call of `finish` builds a slice of the indexes. */
  | { readonly kind: 'building'; readonly steps: Steps<StateContents> }
  /** The state waits for `takeState`. */
  | { readonly kind: 'restored'; readonly state: StateContents }
  /** `line` is the first invalid or missing line. Later lines are ignored. */
  | { readonly kind: 'failed'; readonly line: number; readonly problem: string };

/**
 * The storage uses this class as its `StateReader` (core/storage/types.ts): it calls `begin`, `add` for each line, and
 * `finish` until that returns true. Then the store calls `takeState`. Only `takeState` throws for an invalid line,
 * because the storage must first find out whether the file is complete.
 */
export class SnapshotRestorer {
  /** A node that starts looks for members and users in its log, before the node has applied the log. */
  readonly isReadEarly = (text: string): boolean => /^"(?:member|auth)":/.test(text);
  /** Counts the work of the restoration, and later the work on the restored state. */
  readonly counter: WorkCounter;
  readonly #sliceUnits: number;
  #builder = new StateBuilder();
  #lineCount = 0;
  #phase: Phase = { kind: 'reading' };

  /** `sliceUnits` is the amount of work that one call of `finish` does (see `work.ts`). */
  constructor(counter = new WorkCounter(), sliceUnits: number = Infinity) {
    this.counter = counter;
    this.#sliceUnits = sliceUnits;
  }

  /** Removes all lines and starts again. */
  begin(): void {
    this.#builder = new StateBuilder();
    this.#lineCount = 0;
    this.#phase = { kind: 'reading' };
  }

  /** The first line of the state, or null if it was not read. */
  get head(): StateHead | null {
    return this.#builder.head;
  }

  /** Says which line is invalid and why, or is null if no problem was found. */
  get fault(): string | null {
    const phase = this.#phase;
    return phase.kind === 'failed' ? `line ${phase.line} of its state ${phase.problem}` : null;
  }

  add(line: string): void {
    if (this.#phase.kind === 'failed') return;

    this.#lineCount += 1;
    this.counter.total += 1 + unitsOf(line.length);
    try {
      this.#builder.add(line);
    } catch (error) {
      this.#fail(this.#lineCount, error);
    }
  }

  /** Builds one slice of the indexes. Returns true when the indexes are complete, or if the lines are invalid. */
  finish(): boolean {
    if (this.#phase.kind === 'reading')
      this.#phase = { kind: 'building', steps: this.#builder.build(this.counter) };
    if (this.#phase.kind === 'building') this.#buildSlice(this.#phase.steps);
    return this.#phase.kind !== 'building';
  }

  /** Builds all that remains, returns the state, and resets this object. Throws `SnapshotMalformed`. */
  takeState(): StateContents {
    while (this.#phase.kind === 'reading' || this.#phase.kind === 'building') this.finish();
    const phase = this.#phase;
    if (phase.kind === 'failed') throw new SnapshotMalformed(phase.line, phase.problem);

    this.begin();
    return phase.state;
  }

  #buildSlice(steps: Steps<StateContents>): void {
    this.counter.beginSlice(this.#sliceUnits);
    try {
      const step = steps.next();
      if (step.done === true) this.#phase = { kind: 'restored', state: step.value };
    } catch (error) {
      // Something is missing, so the error names the line after the last one.
      this.#fail(this.#lineCount + 1, error);
    }
  }

  /** Records an invalid line. Any other error is not the snapshot's fault, and is thrown again. */
  #fail(line: number, error: unknown): void {
    if (!(error instanceof Malformed)) throw error;
    this.#phase = { kind: 'failed', line, problem: error.message };
  }
}

type LineOf<Kind> = Extract<StateLine, { kind: Kind }>;

/** Collects the state line by line. Throws `Malformed` at a line that does not fit the earlier lines. */
class StateBuilder {
  /** The first line, which has the revision and the size of each section. */
  head: StateHead | null = null;

  // The last line of each section, to check the order.
  private lastKey: ByteString = '';
  private lastOldVersion: Pair | null = null;
  private lastSessionOpened = 0;
  private lastLease = BEFORE_ALL_LEASES;
  private lastMember = 0;
  private lastStamped = 0;

  // The state so far.
  private readonly timeline = new Timeline();
  /** The size of the current keys and values. */
  private bytes = 0;
  private readonly items = new Items();
  private readonly live = new KeyIndex(this.items);
  /** Deleted keys that have older versions. */
  private readonly deleted = new KeyIndex(this.items);
  private readonly leases = new LeaseTable(this.items);
  private readonly sessions = new SessionTable();
  private readonly members = new Map<number, Member>();
  private readonly auth = new AuthReader();

  add(text: string): void {
    const line = parseStateLine(text);
    if (line.kind === 'head') {
      if (this.head !== null) throw new Malformed('is a second head');
      this.head = line.head;
      return;
    }

    const head = this.#requireHead();
    switch (line.kind) {
      case 'key':
        this.#addKey(line.pair, line.sub, head);
        return;
      case 'old':
        this.#addOldVersion(line.version, checkSubRevision(line.sub), head);
        return;
      case 'stamp':
        this.#addStamp(line.stamp, head);
        return;
      case 'session':
        this.#addSession(line);
        return;
      case 'lease':
        this.#addLease(line);
        return;
      case 'auth':
      case 'user':
      case 'role':
      case 'login':
        this.auth.add(line);
        return;
      case 'member':
        this.#addMember(line);
    }
  }

  /** Checks that no line is missing, and builds the keyspace. */
  *build(counter: WorkCounter): Steps<StateContents> {
    const head = this.#requireHead();
    this.#checkEndOfKey();

    const { items, live, deleted, leases, sessions, members, auth, bytes } = this;
    expectCount('keys', live.size, head.keys);
    expectCount('sessions', sessions.size, head.sessions);
    expectCount('leases', leases.size, head.leases);
    expectCount('lines about users and roles', auth.lineCount, head.auth);
    expectCount('members', members.size, head.members);

    for (const lease of leases.idsWithKeys()) {
      if (counter.left <= 0) yield;
      counter.total++;
      if (leases.get(lease) === undefined)
        throw new Malformed(`is missing: the line of lease ${lease}`);
    }

    const state = { ...head, bytes, timeline: this.timeline };
    const keyspace = yield* Keyspace.restored(items, live, deleted, state, counter);
    return {
      keyspace,
      leases,
      sessions,
      auth: auth.auth,
      members,
      alarms: head.alarms,
      epochs: head.epochs,
      highestMember: head.highestMember,
      nextCompact: head.nextCompact ?? nextCompactAfter(head.compacted),
    };
  }

  #requireHead(): StateHead {
    if (this.head === null) throw new Malformed('comes before the head');
    return this.head;
  }

  #addKey(pair: Pair, sub: number, head: StateHead): void {
    if (this.live.size > 0 && this.lastKey >= pair.key) throw new Malformed('is out of order');
    if (pair.key === '') throw new Malformed('has an empty key');
    if (pair.modRevision > head.revision) throw new Malformed('is newer than the state');
    if (this.lastOldVersion !== null) throw new Malformed('is a key after older versions');

    const { id } = this.items.add(pair, checkSubRevision(sub));
    if (pair.lease !== NO_LEASE) this.leases.moveKey(pair.key, id, NO_LEASE, pair.lease);
    this.live.append(pair.key, id);
    this.bytes += pair.key.length + pair.value.length;
    this.lastKey = pair.key;
  }

  #addStamp({ revision, timeMs, user }: Stamp, head: StateHead): void {
    checkOrder(this.lastStamped, revision);
    if (revision > head.revision) throw new Malformed('is newer than the state');

    this.lastStamped = revision;
    this.timeline.add(revision, timeMs, user);
  }

  #addSession({ session }: LineOf<'session'>): void {
    checkOrder(this.lastSessionOpened, session.opened);
    if (this.sessions.get(session.session) !== undefined)
      throw new Malformed('is a second line of a session');

    this.lastSessionOpened = session.opened;
    this.sessions.add(session);
  }

  #addLease({ lease }: LineOf<'lease'>): void {
    if (!isGrantedBefore(this.lastLease, lease)) throw new Malformed('is out of order');
    if (this.leases.get(lease.lease) !== undefined)
      throw new Malformed('is a second line of a lease');

    this.lastLease = lease;
    this.leases.add(lease);
  }

  #addMember({ node, member }: LineOf<'member'>): void {
    checkOrder(this.lastMember, node);

    this.lastMember = node;
    this.members.set(node, member);
  }

  /** Old versions follow all current keys. So a key that is not in `live` by now is a deleted key. */
  #addOldVersion(version: Pair, sub: number, head: StateHead): void {
    this.#checkOldVersion(version, head);
    this.lastOldVersion = version;

    const id = this.live.get(version.key);
    if (id === undefined) {
      this.#addToDeletedKey(version, sub);
      return;
    }

    const item = this.items.get(id);
    if (version.modRevision >= item.changedAt)
      throw new Malformed('follows a version newer than its key');
    item.addOldVersion(version, sub);
  }

  /** Checks an old version against the one before it. They are sorted by key, and then by revision. */
  #checkOldVersion(version: Pair, head: StateHead): void {
    const last = this.lastOldVersion;
    const isSameKey = last?.key === version.key;
    if (version.key === '') throw new Malformed('has an empty key');
    if (version.modRevision > head.revision) throw new Malformed('is newer than the state');
    if (last !== null && last.key > version.key) throw new Malformed('is out of order');
    if (isSameKey && last.modRevision >= version.modRevision) {
      throw new Malformed('is out of order');
    }

    // A tombstone marks a deletion. It must follow a put, unless a compaction at its revision has removed that put.
    const mayDelete = isSameKey ? !isTombstone(last) : version.modRevision === head.compacted;
    if (isTombstone(version) && !mayDelete) {
      throw new Malformed('deletes a key that was not there');
    }

    if (!isSameKey) this.#checkEndOfKey();
  }

  #addToDeletedKey(version: Pair, sub: number): void {
    const { items, deleted } = this;
    const id = deleted.get(version.key);
    if (id === undefined) deleted.set(version.key, items.add(version, sub).id);
    else if (isTombstone(version)) items.get(id).delete(version.modRevision, sub);
    else items.get(id).supersede(version, sub);
  }

  /** Checks a key after its last older version. The key must exist now, or end with a deletion. */
  #checkEndOfKey(): void {
    const last = this.lastOldVersion;
    if (last === null || isTombstone(last) || this.live.get(last.key) !== undefined) return;
    throw new Malformed('follows a version of a key that neither exists nor was deleted');
  }
}

/** The sub-revision orders the changes within one revision. The store has 32 bits for a sub-revision. */
function checkSubRevision(sub: number): number {
  if (sub < 2 ** 32) return sub;
  throw new Malformed('has a "sub" above 2^32 - 1');
}

function checkOrder(last: number, next: number): void {
  if (next <= last) throw new Malformed('is out of order');
}

function expectCount(what: string, actual: number, expected: number | null): void {
  if (actual !== expected)
    throw new Malformed(`is missing: the first line announces ${expected} ${what}, not ${actual}`);
}
