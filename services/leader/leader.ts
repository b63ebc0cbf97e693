/**
 * The leader. A node makes one `Leader` when it wins an election, and drops it when it steps down or can no longer
 * write. So this object owns all that only a leader needs, and no state of one term reaches the next.
 *
 * The way of a write:
 * 1. `accept` checks it (`write-checks.ts`), and queues its entry when its turn has come (`writes.ts`).
 * 2. Raft gets the queue as one batch (`prepareBatch`), and commits it when a majority has it on disk.
 * 3. The node applies the entry, and only then `onApplied` answers the client (Raft paper, section 5.3).
 *
 * By its clock, the leader proposes entries of its own (`tick`). It only reads Raft: a method that needs a step of Raft
 * returns the event.
 */
import { ANONYMOUS, RequestKind, type ReadEvidence, type Request } from '#core/envelope/frames.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import {
  encodeCommand,
  epochIdFrom,
  isCommand,
  isWrite,
  setsDeadline,
  type Applied,
  type ByteString,
  type ClusterContext,
  type LeaseDeadlines,
  type Member,
  type RequestLimits,
  type Store,
} from '#core/kv/index.js';
import type { EntryBody, NodeId, RaftView, RaftEvent } from '#core/raft/index.js';
import { auditWrite } from '#services/replica/audit.js';
import type { LeaderClock } from '#services/replica/clock.js';
import type { ConnectionId, Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { Replies, WriteSource } from '#services/replica/replies.js';
import type { LeaderForReads, RequestContext } from '#services/replica/request-context.js';
import { identifyUser } from '#services/replica/users.js';
import { validateRequest, wrongKindRefusal } from '#services/replica/validation.js';
import { CatchUp, type CatchUpDependencies } from './catch-up.js';
import { createView, LeaderDuties, type LeaderView } from './duties.js';
import { Handover, type HandoverDependencies } from './handover.js';
import { findInherited } from './inherited-entries.js';
import { KeyExpiry } from './key-expiry.js';
import { MemberChanges } from './member-changes.js';
import { MemberRecords } from './member-records.js';
import { PasswordChecks } from './password-checks.js';
import type { PasswordJobs } from './password-jobs.js';
import { Proposals } from './proposals.js';
import { ReadOnly } from './read-only.js';
import { Sessions } from './sessions.js';
import type { LogGrowth } from './snapshot-schedule.js';
import { Transfers } from './transfers.js';
import { WriteChecks } from './write-checks.js';
import { Writes } from './writes.js';

/** The parts of the node that a leader uses. They outlive it. */
export interface LeaderDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Ports;
  readonly counters: ReplicaCounters;
  readonly replies: Replies;
  readonly passwordJobs: PasswordJobs;
  readonly raft: RaftView;
  readonly clock: LeaderClock;
  readonly storage: CatchUpDependencies['storage'];
  readonly health: HandoverDependencies['health'];
  readonly cluster: Pick<ClusterContext, 'list' | 'describe'>;
  /** The id of this node's data directory. */
  readonly storeId: string;
  readonly members: {
    readonly connected: ReadonlyMap<NodeId, Member>;
    knowsReadOnly(node: NodeId): boolean;
  };
  readonly applier: {
    readonly store: Store;
    readonly hasEntries: boolean;
    readonly entriesAllowed: number;
    readonly memory: { writeRate(store: Store): number };
    growth(snapshotBytes: number): LogGrowth;
  };
}

export type EndReason =
  | { readonly type: 'stepped-down'; readonly successor: NodeId | null }
  /** The node can no longer write. Raft may still lead. */
  | { readonly type: 'failed'; readonly message: string };

/** As in etcd, a lease lasts at least this many election timeouts. A shorter lease would not survive a failover. */
const LEASE_ELECTION_TIMEOUTS_MIN = 1.5;

export class Leader implements LeaderForReads {
  readonly proposals: Proposals;
  readonly writes: Writes;
  readonly passwords: PasswordChecks;
  readonly duties: LeaderDuties;
  readonly transfers: Transfers;
  readonly catchUp: CatchUp;
  readonly #dependencies: LeaderDependencies;
  readonly #limits: RequestLimits;
  readonly #checks: WriteChecks;
  readonly #readOnly: ReadOnly;
  readonly #sessions: Sessions;
  readonly #memberChanges: MemberChanges;
  readonly #memberRecords: MemberRecords;
  readonly #handover: Handover;
  /** Whether this leader's epoch is not in the log yet. */
  #needsEpoch: boolean;
  /** Whether a proxy has asked for evidence, and Raft does not know that yet. */
  #hasGivenEvidence = false;
  /** The one entry whose commit latency is measured. So the cost does not grow with the load. */
  #latencySample: { readonly index: number; readonly appendedAt: number } | null = null;

  constructor(dependencies: LeaderDependencies, now: number) {
    const { config, ports, counters, replies, raft, applier, storeId, members } = dependencies;
    const { store } = applier;
    const leaseMsMin = LEASE_ELECTION_TIMEOUTS_MIN * config.electionTimeoutMsMin;
    this.#dependencies = dependencies;
    this.#limits = { ...config.limits, leaseTtlMin: Math.ceil(leaseMsMin / 1_000) };

    const keys = new KeyExpiry(findInherited(raft, store.appliedIndex, setsDeadline));
    const duties = (this.duties = new LeaderDuties(config.leader, now, keys));
    const proposals = (this.proposals = new Proposals(ports, counters, replies));
    const transfers = (this.transfers = new Transfers(dependencies));
    this.writes = new Writes({ ...dependencies, proposals, duties });
    this.#readOnly = new ReadOnly({ ...dependencies, proposals, writes: this.writes });
    this.#sessions = new Sessions({ config, ports, replies, proposals, duties });
    this.#checks = new WriteChecks({ ...dependencies, proposals, sessions: this.#sessions });
    this.passwords = new PasswordChecks({ ...dependencies, proposals, checks: this.#checks });
    this.#memberChanges = new MemberChanges({ ...dependencies, proposals, transfers });
    this.#memberRecords = new MemberRecords(config, storeId, members.connected);
    this.#handover = new Handover({ ...dependencies, proposals, transfers });
    this.catchUp = new CatchUp(dependencies);

    // No keep-alive succeeds until the entries of earlier leaders are applied.
    duties.holdExpiries(raft.lastIndex);
    this.paceForSnapshot();
    // A simulated node may have no random generator (`secret`). Such a node then needs an epoch only if its data was
    // restored or imported, in which case `source` is set.
    this.#needsEpoch = ports.secret !== undefined || store.epochs.source !== undefined;
    this.#queueEpoch();
  }

  /** The number of writes that wait, or are proposed and not applied yet. */
  get unfinished(): number {
    const { countBeforeLog, countInLog } = this.proposals;
    return this.writes.throttle.size + this.#memberChanges.size + countBeforeLog + countInLog;
  }

  /** When `tick` or `writes.resume` is due, in ms. */
  get deadline(): number {
    const { duties, writes, passwords, proposals } = this;
    return Math.min(duties.deadline, writes.deadline, passwords.deadline, proposals.deadline);
  }

  /** Handles a write, a login, or a request about a session. */
  accept(source: WriteSource, request: Request, context: RequestContext, now: number): void {
    const { ports, replies } = this.#dependencies;
    const { auth } = context.store;
    if (
      !context.hasAppliedOwnTerm &&
      (!this.#readOnly.isOpen || dependsOnLogins(request, context))
    ) {
      this.writes.postpone(source, request, now);
      return;
    }

    switch (request.kind) {
      case RequestKind.write:
        this.#acceptWrite(source, request, context, now);
        return;
      case RequestKind.login:
        this.passwords.logIn(source, request, auth, now);
        return;
      case RequestKind.openSession:
      case RequestKind.closeSession:
      case RequestKind.keepAlive: {
        const user = identifyUser(request.caller ?? ANONYMOUS, auth, ports);
        const isHandled = this.#sessions.handle(source, request, user, context, now);
        if (!isHandled) this.writes.postpone(source, request, now);
        return;
      }
      default: {
        const message = `request kind ${request.kind} is not known here; is the client newer than this node?`;
        replies.refused(source, { code: 'unimplemented', message });
      }
    }
  }

  #acceptWrite(source: WriteSource, request: Request, context: RequestContext, now: number): void {
    const { replies } = this.#dependencies;
    const parsed = validateRequest(request, this.#limits);
    const setsPassword = parsed.kind === 'new-password';
    const operation = setsPassword ? this.passwords.withVerifier(parsed, request) : parsed;
    if (operation.kind === 'refused' || !isWrite(operation)) {
      const refusal = wrongKindRefusal(operation);
      replies.events.onFailedWrite('refused', source, refusal.code);
      replies.refused(source, refusal);
      return;
    }

    const write = this.#checks.admit(source, request, operation, context, now);
    if (write === null || !this.#readOnly.admit(source, request, write, now)) return;

    if (setsPassword && parsed.password !== null)
      this.passwords.setPassword(source, request, write, parsed.password, context.store, now);
    else if (operation.kind === 'change-member')
      this.#memberChanges.add(source, request, { ...write, operation }, now);
    else this.writes.propose(source, request, write, context, now);
  }

  /** Drops the waiting requests of a closed connection. Its proposals and running password jobs continue. */
  forget(connection: ConnectionId): void {
    this.writes.forget(connection);
    this.#memberChanges.forget(connection);
    this.passwords.forget(connection);
  }

  /** Slows writes down if an unfinished snapshot keeps too many old versions in memory. */
  paceForSnapshot(): void {
    const { store, memory } = this.#dependencies.applier;
    this.writes.throttle.setRate('snapshot', memory.writeRate(store));
  }

  /** Returns the queued entries for Raft, which answers with `onAppended` or `onRefused`. */
  prepareBatch(): readonly EntryBody[] {
    this.#queueEpoch();
    this.#dependencies.counters.proposed += this.proposals.queued.length;
    return this.proposals.queued;
  }

  /**
   * The first command of each leader begins an epoch: a random id for the revisions of its term. With the epoch,
   * clients notice that a cluster was restored or replaced (`core/kv/epoch.ts`).
   */
  #queueEpoch(): void {
    if (!this.#needsEpoch) return;
    const { config, ports, clock } = this.#dependencies;
    const [first] = this.proposals.queued;
    if (first?.kind === 'command' && isCommand(first, 'begin-epoch')) return;
    const id = epochIdFrom(ports.secret?.() ?? 0);
    const clockUs = (clock.timeMs ?? 0) * 1_000;
    const text = encodeCommand({ kind: 'begin-epoch', leader: config.name, id, clockUs });
    this.proposals.addOwn({ kind: 'command', text }, /* position */ 0);
  }

  /** Raft has appended the batch to the log, from `firstIndex` on. */
  onAppended(firstIndex: number, now: number): void {
    this.proposals.onAppended(firstIndex);
    this.#needsEpoch = false;
    this.duties.onProposalsAccepted();
    this.#latencySample ??= { index: firstIndex, appendedAt: now };
  }

  /** Raft has refused the batch. The clients retry at `leader`, and this leader repeats its own entries. */
  onRefused(leader: NodeId | null): void {
    const { config, counters, replies } = this.#dependencies;
    const message = `${config.name} is transferring the leadership; send it again.`;
    for (const source of this.proposals.takeQueued()) {
      counters.proposalsFailed++;
      replies.notDone(source, 'not-leader', message, leader ?? 0);
    }
    this.duties.onProposalsRefused();
    this.#memberRecords.compareAgain();
  }

  onCommitted(index: number, now: number): void {
    if (this.#latencySample === null || index < this.#latencySample.index) return;
    const { counters } = this.#dependencies;
    counters.commits += 1;
    counters.commitMs += now - this.#latencySample.appendedAt;
    this.#latencySample = null;
  }

  /**
   * Answers the client that waits for the entry at `index`, which is now applied. `isRepeat` says that the write was
   * deduplicated: `result` is the stored result of an earlier attempt.
   */
  onApplied(index: number, result: Applied | null, isRepeat: boolean): void {
    const proposal = this.proposals.take(index);
    if (proposal === undefined || result === null) return;

    const { ports, replies } = this.#dependencies;
    const { command, address } = proposal;
    try {
      if (command.kind === 'login') {
        this.passwords.answerLogin(proposal, command, result);
        return;
      }

      if (command.kind === 'close-session') this.duties.sessions.remove(command.session);
      const isRevoke = command.kind === 'write' && command.operation.kind === 'revoke';
      // A deduplicated revoke must keep the timer, because the lease id may have been granted again.
      if (isRevoke && result.kind === 'revoke' && !isRepeat)
        this.duties.leases.remove(command.operation.lease);

      const refusal = result.kind === 'refused' ? result : null;
      if (refusal !== null) replies.events.onFailedWrite('refused', proposal, refusal.code);
      if (command.kind === 'write') auditWrite(ports, command, address, refusal, isRepeat);
      replies.applied(proposal, command, result);
    } catch (error) {
      replies.crashed(proposal, error);
    }
  }

  /** Decides what depends on the applied entries: the next change of members, or a handover during the replay. */
  advance(hasAppliedOwnTerm: boolean, now: number): RaftEvent | null {
    this.#handover.checkReplay(hasAppliedOwnTerm, now);
    return this.#memberChanges.advance(hasAppliedOwnTerm, now) ?? this.transfers.takeAttempt();
  }

  /** Runs the timers that are due. Returns the promotion of a learner, and the handover from a stalled disk. */
  tick(now: number): RaftEvent[] {
    const { auth } = this.#dependencies.applier.store;
    this.proposals.tick(now);
    if (now >= this.passwords.deadline) this.passwords.tick(auth, now);
    if (now < this.duties.deadline) return [];
    if (!this.duties.postponeAfterPause(now)) this.#performDuties(now);
    this.#handover.checkClock(now);
    const events = [this.#memberChanges.findPromotion(now), this.#handover.checkDisk()];
    return events.filter((event) => event !== null);
  }

  /** Proposes records of members, expiries, compactions and snapshot markers, and measures the followers. */
  #performDuties(now: number): void {
    const { raft, applier, counters, clock } = this.#dependencies;
    const { duties, proposals, catchUp } = this;
    const memberCommands = this.#memberRecords.takeCommands(
      raft.membership,
      applier.store,
      raft.progress(),
    );
    // After a restore, no keep-alive succeeds until a majority has received the data, which can take minutes.
    const isReplicatingRestore = applier.store.epochs.source !== undefined;
    const isApplyingPaused = applier.entriesAllowed === 0;
    if (isApplyingPaused || isReplicatingRestore) duties.holdExpiries(raft.lastIndex);
    const { timeMs } = clock;
    const { commands, marker } = duties.check(this.#createView(this.#expiryTimeMs), now);
    if (commands.length === 0 && raft.idleHeartbeatAt !== null)
      duties.alignWithHeartbeat(raft.idleHeartbeatAt, now);
    catchUp.poll(now);
    this.writes.throttle.setRate('follower', 1_000 * catchUp.writeRateMax);
    for (const command of [...memberCommands, ...commands]) {
      proposals.addOwnCommand(command.kind === 'expire-lease' ? { ...command, timeMs } : command);
      if (command.kind === 'expire-session') counters.sessionsExpired += 1;
      if (command.kind === 'expire-lease') counters.leasesExpired += 1;
    }
    if (marker) proposals.addOwn({ kind: 'snapshot' });
  }

  #createView(wallClockMs = 0): LeaderView {
    const { raft, applier } = this.#dependencies;
    const growth = applier.growth(raft.snapshot?.size ?? 0);
    const view = createView(applier.store, raft.lastIndex, growth, wallClockMs);
    return { ...view, isReadOnly: !this.#readOnly.isOpen };
  }

  onGreeting(): void {
    this.#memberRecords.compareAgain();
  }

  leaseDeadlines(now: number): LeaseDeadlines {
    return this.duties.leaseDeadlines(now);
  }

  wantDeleted(keys: readonly ByteString[]): void {
    this.duties.keys.want(keys);
  }

  /** Proposes the deletion of due keys before the next check, if a request waits and nothing else is queued. */
  expireWantedKeys(): void {
    if (!this.duties.keys.isUrgent || this.proposals.queued.length > 0) return;
    if (!this.#readOnly.isOpen) return;
    const { raft, applier } = this.#dependencies;
    for (const command of this.duties.keys.poll(applier.store, raft.lastIndex, this.#expiryTimeMs))
      this.proposals.addOwnCommand(command);
  }

  /** Returns the leader's half of a parallel read, or undefined until this leader has committed in its term. */
  giveEvidence(): ReadEvidence | undefined {
    const { config, raft, applier, clock } = this.#dependencies;
    const { readIndex: index, term, membership } = raft;
    if (index === null) return undefined;
    this.#hasGivenEvidence = true;
    const { origin } = applier.store.epochs;
    const voters = [...membership.voters];
    return { node: config.nodeId, origin, term, index, voters, timeMs: clock.readTimeMs };
  }

  /** The time by which keys expire. In doubt it is 0, when no key is due. */
  get #expiryTimeMs(): number {
    const { isInDoubt, timeMs = 0 } = this.#dependencies.clock;
    return isInDoubt ? 0 : timeMs;
  }

  /** Returns the next event for Raft that a request has caused, or null. */
  takeRequested(): RaftEvent | null {
    if (!this.#hasGivenEvidence) return this.transfers.takeAttempt();
    this.#hasGivenEvidence = false;
    return { type: 'parallel-read' };
  }

  /**
   * Answers each request that this leader holds. The node must then drop this object. A write that is not in the log
   * was certainly not done. A write in the log has an unknown outcome, because the next leader may still commit it.
   */
  end(reason: EndReason): void {
    const { config, replies, storage, passwordJobs } = this.#dependencies;
    const { proposals } = this;
    const waiting = [
      ...this.writes.throttle.listRequests(),
      ...this.#memberChanges.listRequests(),
      ...passwordJobs.abandon(),
    ];

    if (reason.type === 'failed') {
      for (const source of [...waiting, ...proposals.takeQueued()])
        replies.notDone(source, 'stopping', reason.message);
      proposals.abandonInLog(reason.message);
    } else {
      const message = `${config.name} is no longer the leader; send it again.`;
      for (const source of waiting) replies.notDone(source, 'not-leader', message);
      proposals.abandonInLog('this node lost the leadership meanwhile.');
      this.onRefused(reason.successor);
    }
    storage.keepSnapshots([]);
  }

  /** Returns the requests that are dropped if their connection closes. */
  listWaiting(): WriteSource[] {
    const changes = this.#memberChanges.listRequests();
    return [...this.writes.throttle.listRequests(), ...changes, ...this.passwords.listWaiting()];
  }

  checkInvariants(now: number): void {
    const { writes, passwords, duties, catchUp, deadline } = this;
    this.proposals.checkInvariants(this.#dependencies.applier.store.appliedIndex);
    passwords.checkInvariants(now);
    writes.checkInvariants(now);
    duties.checkInvariants(this.#createView());
    catchUp.checkInvariants();
    checkEqual(
      'the throttle has the limit that followers need',
      writes.throttle.rates.follower < Infinity,
      catchUp.writeRateMax < Infinity,
    );
    for (const part of [writes, passwords, duties, this.proposals])
      check('a leader wakes for the deadlines of its parts', deadline <= part.deadline);
  }

  checkAtRest(): void {
    const { raft, applier } = this.#dependencies;
    this.writes.throttle.checkAtRest();
    this.duties.checkAtRest(applier.store);
    this.catchUp.checkAtRest();
    this.#memberRecords.checkAtRest(raft.membership, applier.store);
  }
}

/** Whether the answer depends on users or logins, which entries of earlier terms may change. */
function dependsOnLogins(
  { kind, caller }: Request,
  { store, completeness }: RequestContext,
): boolean {
  if (kind === RequestKind.login || caller?.token !== undefined) return true;
  return store.auth.enabled || !completeness.knowsRights;
}
