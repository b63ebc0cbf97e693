/**
 * A copy of the store that applies all committed entries in order and keeps every version. Each read at a revision must
 * return what this copy has at that revision. So no read comes from the future, from a fork, or from an incomplete
 * snapshot.
 */
import { isGrantedLease } from '#core/api/reserved.js';
import type {
  Applied,
  Command,
  HistoryChange,
  HistoryPosition,
  LeaseId,
  LeaseView,
  Pair,
  RangeResult,
} from '#core/kv/index.js';
import { decodeCommand, productionRules, Store } from '#core/kv/index.js';
import type { Entry } from '#core/raft/index.js';
import { rangeOf, statusOf } from '../clients/actions.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { HistoryCall } from './history.js';
import { describe } from './history.js';

/** So that a read of a few changes does not read the whole history. */
const UNITS_AT_ONCE = 500;

type Write = Extract<Command, { kind: 'write' }>;

export class ReferenceStore {
  /** As on the nodes, with compactions. It decides whether the quota is reached, because past revisions count. */
  private readonly compacted = new Store({
    ...productionRules,
    hasSpace: (memory, quota) => {
      this.hadSpace = productionRules.hasSpace(memory, quota);
      return this.hadSpace;
    },
  });
  private hadSpace = true;
  private readonly store = new Store({ ...productionRules, hasSpace: () => this.hadSpace });
  private readonly written = new Set<string>();
  private readonly listeners = new Set<() => void>();

  constructor(private readonly count: (what: string) => void = () => undefined) {}

  get revision(): number {
    return this.store.revision;
  }

  get compactedRevision(): number {
    return this.compacted.compactedRevision;
  }

  /** All changes from this place on, up to this revision. */
  changes(from: HistoryPosition, revision: number): readonly HistoryChange[] {
    const changes: HistoryChange[] = [];
    for (let next = from; next.revision <= Math.min(revision, this.revision);) {
      const read = this.store.history.changesFrom(next, UNITS_AT_ONCE);
      if ('kind' in read) throw new Error(read.message);
      changes.push(...read.changes);
      next = read.next;
    }
    return changes.filter(({ pair }) => pair.modRevision <= revision);
  }

  /** The keys that begin with `name/`, at this revision (0: the newest). */
  pairsBelow(name: string, revision: number): readonly Pair[] {
    return (this.store.read(rangeOf(name, true, revision)) as RangeResult).pairs;
  }

  /** All pairs at this revision (0: the newest). */
  pairsAt(revision: number): readonly Pair[] {
    const range = { ...rangeOf('\0', false, revision), end: '\0' };
    return (this.store.read(range) as RangeResult).pairs;
  }

  get isReadOnly(): boolean {
    return this.store.isReadOnly;
  }

  get authRevision(): number {
    return this.store.auth.tables.revision;
  }

  get leases(): readonly LeaseView[] {
    return this.store.leases();
  }

  /** It looks at each pair, and does not trust the store's index of the leases. */
  keysOf(lease: LeaseId): string[] {
    return this.pairsAt(0).flatMap((pair) => (pair.lease === lease ? pair.key : []));
  }

  /** Calls the listener after each committed entry. Returns the function that ends this. */
  listen(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  committed(entry: Entry): void {
    const { leaseCount } = this.store;
    this.apply(entry);
    if (this.store.leaseCount < leaseCount) this.checkLeasedKeys();
    for (const listener of this.listeners) listener();
  }

  /** Keys end with their lease. This copy runs the code of the nodes, so no comparison with them would show that. */
  private checkLeasedKeys(): void {
    for (const pair of this.pairsAt(0)) {
      if (isGrantedLease(pair.lease) && this.store.leaseOf(pair.lease) === undefined)
        throw new PropertyBroken('lease', `${pair.key} outlives its lease ${pair.lease}`);
    }
  }

  private apply(entry: Entry): void {
    const { body, index } = entry;
    if (body.kind !== 'command') {
      for (const store of [this.compacted, this.store]) {
        if (body.kind === 'membership') store.applyMembership(index, body);
        else store.skip(index);
      }
      return;
    }
    this.compacted.apply(index, body.text);
    const command = decodeCommand(body.text);
    // Ignore compaction: it does not change answers at revisions that still exist.
    if (command.kind === 'write' && command.operation.kind === 'compact') {
      this.count('history compacted');
      this.store.skip(index);
      return;
    }
    const leases = command.kind === 'expire-lease' ? this.store.leaseCount : 0;
    const sessions = command.kind === 'expire-session' ? this.store.sessionCount : 0;
    const applied = this.store.apply(index, body.text);
    if (command.kind === 'write') this.note(command, applied);
    else if (this.store.leaseCount < leases) this.count('lease expired');
    else if (this.store.sessionCount < sessions) this.count('session expired');
  }

  /** Counts how writes were treated that are in the log more than once. */
  private note({ session, sequence, operation }: Write, applied: Applied): void {
    const name = `${String(session)}:${String(sequence)}`;
    if (applied.kind === 'delete' && applied.deleted > 10) this.count('large deletion');
    if (operation.kind === 'put' && operation.value.length > 1_000) {
      this.count('large binary value written');
    }
    if (applied.kind !== 'refused') {
      if (this.written.has(name)) this.count('resend answered from the table');
      this.written.add(name);
    } else if (applied.code === 'answer-forgotten') {
      this.count('confirmed write not done again');
    } else if (applied.code === 'no-space') {
      this.count('write refused: the quota is reached');
    } else if (applied.code === 'session-expired') {
      this.count('write refused: its session was expired');
    }
  }

  knowsMember(node: number): boolean {
    return this.store.memberOf(node) !== undefined;
  }

  /** Returns what is wrong with the answer to the call; null if nothing is. */
  objection(call: HistoryCall): string | null {
    const { action, answer } = call;
    const status = answer?.status;
    if (answer === null || status === null || status === undefined) return null;
    if (answer.revision > this.store.revision) {
      return `answered from revision ${String(answer.revision)}, committed is ${String(this.store.revision)}: ${describe(call)}`;
    }
    const pair = action.kind === 'get' && action.pair;
    const result = this.store.read(rangeOf(action.subject, pair, answer.revision)) as RangeResult;
    const truth = statusOf(result, pair);
    if (
      truth.value === status.value &&
      truth.version === status.version &&
      truth.modRevision === status.modRevision
    ) {
      return null;
    }
    return (
      `at revision ${String(answer.revision)} stands ${truth.value ?? '(none)'} ` +
      `v${String(truth.version)} @${String(truth.modRevision)}: ${describe(call)}`
    );
  }
}
