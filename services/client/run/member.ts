/**
 * One member of a rollout. It adds turns to a `Supervisor`: a change takes one replica out of service at a time, and
 * the first failure stops all. Times are ms of a monotonic clock.
 *
 * The member reads its settings and the records at one revision, so it never judges a turn by older settings. Each
 * write compares what it has read, and the next one waits until the member has read the result.
 */
import {
  failureOf,
  goesFirst,
  hasChangedSince,
  type MemberRecord,
  type Records,
  type Stored,
  type Turn,
} from './records.js';
import {
  Supervisor,
  type Start,
  type SupervisorAction,
  type SupervisorEvent,
  type SupervisorOptions,
} from './supervisor.js';
import {
  haveSameTags,
  haveSameVariables,
  labelOf,
  withTagsOf,
  type Label,
  type Version,
} from './version.js';

export const LEASE_MS = 10_000;
const RENEWAL_MS = 3_000;
const RETRY_MS = 1_000;
/** A claim renews the lease. After this time, the lease may have ended, and another member may have the turn. */
const CLAIM_MS_MAX = 0.9 * LEASE_MS;

/** Renews the member's lease, or gets a new one. It then writes `member`, and the rest if no `revision` has changed. */
export interface Write {
  readonly member: MemberRecord;
  /** Nothing needs to be written, unless the lease is new. */
  readonly isRenewal?: true;
  readonly turn?: Stored<Turn | null>;
  readonly proof?: Stored<Label>;
  /** The record of the healthy member that serves during this turn. */
  readonly deputy?: Stored<string>;
}

export type MemberEvent<V> =
  | SupervisorEvent<V>
  | { readonly type: 'records'; readonly records: Records; readonly version: V }
  /** `result` is null if the write has failed, or its outcome is unknown. A renewal has the revision 0. */
  | { readonly type: 'written'; readonly result: WriteResult | null };

export interface WriteResult {
  readonly revision: number;
  readonly succeeded: boolean;
}

export type MemberAction<V> =
  | SupervisorAction<V>
  | { readonly type: 'write'; readonly write: Write };

export interface MemberOptions extends Omit<SupervisorOptions, 'mode' | 'hasCheck'> {
  readonly id: string;
  readonly name: string;
  /** Members of one group get equal variables from equal tags, so one of them can prove a version for all. */
  readonly group: string;
}

/** The part of a write that depends on the records. */
type Step = Omit<Write, 'member'>;

export class Member<V extends Version> {
  readonly #options: MemberOptions;
  readonly #supervisor: Supervisor<V>;
  #records: Records | null = null;
  /** Our turn, from its claim to the verdict of its trial. */
  #turn: { readonly version: V; readonly claimedAt: number; hasBegun: boolean } | null = null;
  /** A failure that the records must show. */
  #failure: { readonly version: V; readonly reason: string } | null = null;
  /** Whether the program has ever been restarted for a change. */
  #hasChanged = false;
  /** Whether it was healthy before its last change. */
  #wasHealthy = false;
  /** Our newest settings when the stored failure has stopped us. */
  #stoppedWith: V | null = null;
  /** The write that is on its way. */
  #write: Write | null = null;
  /** Our record in the store, as JSON. It is empty if we do not know it. */
  #published = '';
  #writtenRevision = 0;
  #renewAt = 0;
  #retryAt = 0;

  constructor(start: Start<V>, options: MemberOptions) {
    this.#options = options;
    const all = { ...options, mode: 'rollout', hasCheck: true } as const;
    this.#supervisor = new Supervisor(start, all, (version) => this.#isProved(version));
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    return Math.min(this.#supervisor.deadline, this.#write === null ? this.#renewAt : Infinity);
  }

  get isRestarting(): boolean {
    return this.#supervisor.isRestarting;
  }

  handle(event: MemberEvent<V>, now: number): MemberAction<V>[] {
    let own: SupervisorEvent<V> = { type: 'tick' };
    if (event.type === 'records') {
      this.#onRecords(event.records);
      own = { type: 'settings', version: event.version };
    } else if (event.type === 'written') this.#onWritten(event.result, now);
    else own = event;

    if (this.#supervisor.isDraining && !this.#mayUseTurn(/* isHealthy */ true, now)) {
      this.#supervisor.cancelDrain();
      this.#turn = null;
    }
    const actions = this.#supervisor.handle(own, now);
    for (const action of actions) this.#onAction(action);
    this.#stoppedWith = this.#isStopped ? this.#supervisor.newest : null;
    return [...actions, ...this.#restartIfAllowed(now), ...this.#writeIfDue(now)];
  }

  #onRecords(records: Records): void {
    // After a restore, the revisions go back.
    if (records.revision < (this.#records?.revision ?? 0)) this.#writtenRevision = 0;
    this.#records = records;
    if (records.revision >= this.#writtenRevision)
      this.#published = JSON.stringify(records.members.get(this.#options.id)?.value ?? '');
  }

  #onWritten(result: WriteResult | null, now: number): void {
    this.#published = result === null ? '' : JSON.stringify(this.#write?.member);
    this.#write = null;
    if (result === null) this.#renewAt = this.#retryAt = now + RETRY_MS;
    else if (result.revision > 0) this.#writtenRevision = result.revision;
    if (this.#turn?.hasBegun === false && result?.succeeded !== true) this.#turn = null;
  }

  #onAction(action: SupervisorAction<V>): void {
    if (action.type === 'good' && action.isVerdict) {
      if (this.#turn?.hasBegun === true) this.#turn = null;
      if (haveSameVariables(action.version, this.#failure?.version ?? null)) this.#failure = null;
    }
    if (action.type !== 'failed') return;
    const isOurTurn = this.#turn?.hasBegun === true;
    if (isOurTurn) this.#turn = null;
    // A member that can't start with proved settings has a problem of its own, which must not stop the others.
    const isNews = this.#hasChanged || !this.#isProved(action.version);
    if (isOurTurn || (isNews && haveSameVariables(action.version, this.#supervisor.newest)))
      this.#failure = action;
  }

  #restartIfAllowed(now: number): SupervisorAction<V>[] {
    const [supervisor, turn] = [this.#supervisor, this.#turn];
    let version: V | null = null;
    if (turn?.hasBegun === false && this.#write === null && this.#hasReadOwnWrites) {
      turn.hasBegun = this.#wantsChange && this.#mayUseTurn(supervisor.state === 'healthy', now);
      if (turn.hasBegun) version = turn.version;
      else this.#turn = null;
    } else if (turn === null && this.#maySkipQueue) version = supervisor.newest;
    if (version === null) return [];
    this.#hasChanged = true;
    this.#wasHealthy = supervisor.state === 'healthy';
    return supervisor.restartWith(version, now);
  }

  /** A trial runs to its end, also that of a start or a fallback. */
  get #wantsChange(): boolean {
    const { state, current, newest } = this.#supervisor;
    const isSettled = state === 'healthy' || state === 'unhealthy';
    return isSettled && newest.problem === null && !haveSameVariables(newest, current);
  }

  /** Without the proof, a typo during a database's outage would reach all members. */
  get #maySkipQueue(): boolean {
    const { state, isChangeDue, newest } = this.#supervisor;
    const isWaiting = state === 'unhealthy' && isChangeDue && this.#wantsChange;
    return isWaiting && this.#isProved(newest) && this.#failure === null && !this.#isStopped;
  }

  #mayUseTurn(isHealthy: boolean, now: number): boolean {
    const stored = this.#records?.turn.value;
    const isOurs = stored?.member === this.#options.id && stored.failure === null;
    const isFresh = now < (this.#turn?.claimedAt ?? -Infinity) + CLAIM_MS_MAX;
    return isOurs && isFresh && (!isHealthy || this.#findDeputy() !== null);
  }

  /** Returns the step that names another healthy member, an empty one if this member is alone, and otherwise null. */
  #findDeputy(): Step | null {
    const others = [...(this.#records?.members ?? [])].filter(([id]) => id !== this.#options.id);
    const [id, record] = others.find(([, { value }]) => value.state === 'healthy') ?? [];
    if (id !== undefined && record !== undefined)
      return { deputy: { value: id, revision: record.revision } };
    return others.length === 0 ? {} : null;
  }

  /** Whether a failure stops this member. A change that leaves the variables equal would only repeat it. */
  get #isStopped(): boolean {
    const turn = this.#records?.turn.value ?? null;
    if (this.#records === null || turn === null) return false;
    const { newest } = this.#supervisor;
    const isSame = !hasChangedSince(turn, newest) || haveSameVariables(newest, this.#stoppedWith);
    return failureOf(turn, this.#records) !== null && isSame;
  }

  get #hasReadOwnWrites(): boolean {
    return (this.#records?.revision ?? -1) >= this.#writtenRevision;
  }

  get #proof(): Stored<Label | null> {
    return this.#records?.proofs.get(this.#options.group) ?? { value: null, revision: 0 };
  }

  #isProved({ tags }: Label): boolean {
    return haveSameTags(tags, this.#proof.value?.tags);
  }

  #writeIfDue(now: number): MemberAction<V>[] {
    if (this.#write !== null || now < this.#retryAt) return [];
    const { state, current, isGood, newest } = this.#supervisor;
    const { name } = this.#options;
    const member = { name, state, running: current.tags, isGood, newest: newest.tags };
    const records = this.#hasReadOwnWrites ? this.#records : null;
    const step = records && this.#nextStep(records, now);
    if (step !== null || JSON.stringify(member) !== this.#published)
      this.#write = { ...step, member };
    else if (now >= this.#renewAt) this.#write = { member, isRenewal: true };
    else return [];
    this.#renewAt = now + RENEWAL_MS;
    return [{ type: 'write', write: this.#write }];
  }

  #nextStep(records: Records, now: number): Step | null {
    const { value: stored, revision } = records.turn;
    const proof = this.#findProof(records);
    const next = this.#nextTurn(records, proof !== null);
    if (next !== stored) return { turn: { value: next, revision }, ...proof };
    return proof ?? (stored === null ? this.#claim(records, now) : null);
  }

  /** Good settings are proved, unless they are older than the proof. */
  #findProof(records: Records): Step | null {
    const { state, current, newest } = this.#supervisor;
    const { value: proved, revision } = this.#proof;
    if (state !== 'healthy' || this.#isProved(current)) return null;
    const isLater =
      current.revision > (proved?.revision ?? 0) && current.revision <= records.revision;
    if (!isLater && !haveSameTags(current.tags, newest.tags)) return null;
    return { proof: { value: labelOf(current), revision } };
  }

  /** Returns what the record of the turn should be, apart from a claim. */
  #nextTurn(records: Records, provesCurrent: boolean): Turn | null {
    const { state, current, newest, isChangeDue } = this.#supervisor;
    const stored = records.turn.value;
    const isOurs = stored?.member === this.#options.id;
    const isOursAndOpen = isOurs && stored.failure === null;

    if (this.#isStopped && !isOursAndOpen) this.#failure = null;
    else if (isChangeDue && newest.problem !== null)
      this.#failure ??= { version: newest, reason: `cannot use the settings: ${newest.problem}` };
    if (!isOursAndOpen && !haveSameVariables(newest, this.#failure?.version ?? null))
      this.#failure = null;
    if (this.#failure !== null && this.#turn === null && (stored === null || isOursAndOpen))
      return this.#toTurn(this.#failure.version, this.#failure.reason, records);
    if (stored === null) return null;

    if (isOursAndOpen) {
      if (this.#turn === null) return null;
      // Equal variables with new tags must not look like the next change.
      const hasNewTags =
        haveSameVariables(newest, this.#turn.version) && hasChangedSince(stored, newest);
      return hasNewTags ? this.#toTurn(newest, null, records) : stored;
    }
    if (failureOf(stored, records) === null) return stored;
    const isRefuted =
      state === 'healthy' && haveSameTags(current.tags, stored.tags) && (isOurs || provesCurrent);
    // The next turn waits until the failed member is back.
    const isReturning = records.members.get(stored.member)?.value.state === 'starting';
    if (isRefuted || (!this.#isStopped && !isReturning)) return null;
    // A failure gets the new tags of its variables, so that new members and `relevo rollout` see that it still holds.
    const isOursToKeep = isOurs || !records.members.has(stored.member);
    if (!isOursToKeep || !this.#isStopped || !hasChangedSince(stored, newest)) return stored;
    return { ...stored, tags: withTagsOf(stored.tags, newest.tags), revision: records.revision };
  }

  #claim(records: Records, now: number): Step | null {
    const { state, isChangeDue, newest } = this.#supervisor;
    if (!isChangeDue || !this.#wantsChange || this.#turn !== null) return null;
    const mustYield = [...records.members.values()].some(({ value }) =>
      goesFirst(value, newest.tags),
    );
    const step = state === 'unhealthy' ? {} : mustYield ? null : this.#findDeputy();
    if (step === null) return null;
    this.#turn = { version: newest, claimedAt: now, hasBegun: false };
    const value = this.#toTurn(newest, null, records);
    return { ...step, turn: { value, revision: records.turn.revision } };
  }

  #toTurn(version: V, failure: string | null, records: Records): Turn {
    const { state, newest, good } = this.#supervisor;
    const { id: member, name } = this.#options;
    const isNewest = haveSameVariables(version, newest);
    const label = isNewest ? { tags: newest.tags, revision: records.revision } : labelOf(version);
    const lastGood = good === null ? this.#proof.value : labelOf(good);
    const isUntouched = this.#turn?.hasBegun === false || version.problem !== null;
    const wasHealthy = isUntouched ? state === 'healthy' : this.#wasHealthy;
    return { member, name, ...label, lastGood, wasHealthy, failure };
  }
}
