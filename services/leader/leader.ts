/**
 * The leader. A node makes one `Leader` when it wins an election, and drops it when it steps down or can no longer
 * write. So this object owns all that only a leader needs, and no state of one term reaches the next.
 *
 * The way of a write:
 * 1. `accept` checks it (`write-checks.ts`), and queues its entry when its turn has come (`writes.ts`).
 * 2. Raft gets the queue as one batch (`closeBatch`), and commits it when a majority has it on disk.
 * 3. The node applies the entry, and only then `onApplied` answers the client (Raft paper, section 5.3).
 *
 * By its clock, the leader proposes entries of its own (`tick`). It only reads Raft. All that it wants from Raft,
 * such as a batch, a transfer or a change of members, leaves through `takeEvent`.
 */
import { ANONYMOUS, RequestKind, type ReadEvidence, type Request } from '#core/envelope/frames.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import {
  epochIdFrom,
  isCommand,
  isWrite,
  type Applied,
  type ByteString,
  type ClusterContext,
  type Command,
  type LeaseDeadlines,
  type RequestLimits,
} from '#core/kv/index.js';
import type { NodeId, RaftEvent, SnapshotMeta } from '#core/raft/index.js';
import type { TransferLeadershipRequest } from '#proto/generated/messages.js';
import { auditWrite } from '#services/replica/audit.js';
import type { ConnectionId, PasswordResult } from '#services/replica/ports.js';
import type { WriteSource } from '#services/replica/replies.js';
import type { LeaderForReads, RequestContext } from '#services/replica/request-context.js';
import { identifyUser } from '#services/replica/users.js';
import { validateRequest, wrongKindRefusal } from '#services/replica/validation.js';
import { createView, type LeaderView } from './duties.js';
import { createParts, type LeaderDependencies, type LeaderParts } from './parts.js';
import type { HashedWrite } from './password-checks.js';
import type { RunningJob } from './password-jobs.js';
import type { WaitingWrite, WriteThrottle } from './write-throttle.js';

/** What a leader holds, for the status and the metrics. */
export interface LeaderLoad {
  /** The size of the clients' proposals that are not applied yet. */
  readonly proposedBytes: number;
  /** The number of those proposals that are in the log. */
  readonly countInLog: number;
  /** Whether the queue waits for the steps of a very long command. */
  readonly isHeld: boolean;
  readonly throttle: Readonly<Pick<WriteThrottle, 'size' | 'rates' | 'isDelaying'>>;
}

export type EndReason =
  | { readonly type: 'stepped-down'; readonly successor: NodeId | null }
  /** The node can no longer write. Raft may still lead. */
  | { readonly type: 'failed'; readonly message: string };

/** As in etcd, a lease lasts at least this many election timeouts. A shorter lease would not survive a failover. */
const LEASE_ELECTION_TIMEOUTS_MIN = 1.5;

export class Leader implements LeaderForReads {
  readonly #dependencies: LeaderDependencies;
  readonly #parts: LeaderParts;
  readonly #limits: RequestLimits;
  /** Whether this leader's epoch is not in the log yet. */
  #needsEpoch: boolean;
  /** The one entry whose commit latency is measured. So the cost does not grow with the load. */
  #latencySample: { readonly index: number; readonly appendedAt: number } | null = null;

  constructor(
    dependencies: LeaderDependencies,
    now: number,
    parts = createParts(dependencies, now),
  ) {
    const { config, raft, applier } = dependencies;
    const { store } = applier;
    const leaseMsMin = LEASE_ELECTION_TIMEOUTS_MIN * config.electionTimeoutMsMin;
    this.#dependencies = dependencies;
    this.#parts = parts;
    this.#limits = { ...config.limits, leaseTtlMin: Math.ceil(leaseMsMin / 1_000) };

    // No keep-alive succeeds until the entries of earlier leaders are applied.
    parts.duties.holdExpiries(raft.lastIndex);
    this.paceForSnapshot();
    // Data that was restored or imported has a `source`.
    this.#needsEpoch = config.omitsEpochs !== true || store.epochs.source !== undefined;
    this.#queueEpoch();
  }

  /** The number of writes that wait, or are proposed and not applied yet. */
  get unfinished(): number {
    const { writes, memberChanges, proposals } = this.#parts;
    return (
      writes.throttle.size + memberChanges.size + proposals.queued.length + proposals.countInLog
    );
  }

  get load(): LeaderLoad {
    const { bytes, countInLog, isHeld } = this.#parts.proposals;
    return { proposedBytes: bytes, countInLog, isHeld, throttle: this.#parts.writes.throttle };
  }

  /** Whether `closeBatch` has entries for Raft. */
  get hasBatch(): boolean {
    const { queued, isHeld } = this.#parts.proposals;
    return queued.length > 0 && !isHeld;
  }

  /** Whether requests wait for `resume`. */
  get hasPostponed(): boolean {
    return this.#parts.writes.throttle.size > 0;
  }

  /** When `tick` or `resume` is due, in ms. */
  get deadline(): number {
    const { writes, passwords, proposals } = this.#parts;
    return Math.min(this.#dutiesAt, writes.deadline, passwords.deadline, proposals.deadline);
  }

  /** The duties wait while the queue is held, because each check expects the entries of the last one in the log. */
  get #dutiesAt(): number {
    const { proposals, duties } = this.#parts;
    return proposals.isHeld ? Infinity : duties.deadline;
  }

  /**
   * Returns the next event for Raft, or null. The node must pass on all events right after `tick`, `closeBatch` and
   * `advance`, because they fit only Raft's present state. It must also do so before it sleeps.
   */
  takeEvent(): RaftEvent | null {
    return this.#parts.outbox.shift() ?? null;
  }

  /** Handles a write, a login, or a request about a session. */
  accept(source: WriteSource, request: Request, context: RequestContext, now: number): void {
    const { ports, replies } = this.#dependencies;
    const { auth } = context.store;
    if (
      !context.hasAppliedOwnTerm &&
      (!this.#parts.readOnly.isOpen || dependsOnLogins(request, context))
    ) {
      this.#parts.writes.postpone(source, request, now);
      return;
    }

    switch (request.kind) {
      case RequestKind.write:
        this.#acceptWrite(source, request, context, now);
        return;
      case RequestKind.login:
        this.#parts.passwords.logIn(source, request, auth, now);
        return;
      case RequestKind.openSession:
      case RequestKind.closeSession:
      case RequestKind.keepAlive: {
        const user = identifyUser(request.caller ?? ANONYMOUS, auth, ports);
        const isHandled = this.#parts.sessions.handle(source, request, user, context, now);
        if (!isHandled) this.#parts.writes.postpone(source, request, now);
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
    const operation = setsPassword ? this.#parts.passwords.withVerifier(parsed, request) : parsed;
    if (operation.kind === 'refused' || !isWrite(operation)) {
      const refusal = wrongKindRefusal(operation);
      replies.events.onFailedWrite('refused', source, refusal.code);
      replies.refused(source, refusal);
      return;
    }

    const write = this.#parts.checks.admit(source, request, operation, context, now);
    if (write === null || !this.#parts.readOnly.admit(source, request, write, now)) return;

    if (setsPassword && parsed.password !== null)
      this.#parts.passwords.setPassword(
        source,
        request,
        write,
        parsed.password,
        context.store,
        now,
      );
    else if (operation.kind === 'change-member')
      this.#parts.memberChanges.add(source, request, { ...write, operation }, now);
    else this.#parts.writes.propose(source, request, write, context, now);
  }

  /** Passes the waiting requests whose turn has come to `handle`, which must route them again. */
  resume(context: RequestContext, now: number, handle: (write: WaitingWrite) => void): void {
    this.#parts.writes.resume(context, now, handle);
  }

  /** Continues the request of a finished job. Returns a write that must be routed again, now with its hash. */
  onPasswordResult(
    job: RunningJob | null,
    result: PasswordResult,
    now: number,
  ): HashedWrite | null {
    return this.#parts.passwords.onResult(job, result, this.#dependencies.applier.store.auth, now);
  }

  renewLogin(id: number, lifetimeMs: number, now: number): void {
    this.#parts.duties.logins.renew(id, lifetimeMs, now);
  }

  /** Implements `ClusterContext.transfer`. */
  transfer(
    request: TransferLeadershipRequest,
    now: number,
    onAttempt: () => void,
  ): ReturnType<ClusterContext['transfer']> {
    return this.#parts.transfers.handleRequest(request, now, onAttempt);
  }

  /** Returns the index after which followers still need the log, although this snapshot could replace it. */
  keepAfter(snapshot: SnapshotMeta, now: number): number {
    return this.#parts.catchUp.keepAfter(snapshot, now);
  }

  /** Drops the waiting requests of a closed connection. Its proposals and running password jobs continue. */
  forget(connection: ConnectionId): void {
    this.#parts.writes.forget(connection);
    this.#parts.memberChanges.forget(connection);
    this.#parts.passwords.forget(connection);
  }

  /** Slows writes down if an unfinished snapshot keeps too many old versions in memory. */
  paceForSnapshot(): void {
    const { store, memory } = this.#dependencies.applier;
    this.#parts.writes.throttle.setRate('snapshot', memory.writeRate(store));
  }

  /** Offers the queued entries to Raft, which answers with `onAppended` or `onRefused`. */
  closeBatch(): void {
    if (!this.hasBatch) return;
    const { proposals, outbox } = this.#parts;
    this.#queueEpoch();
    this.#dependencies.counters.proposed += proposals.queued.length;
    outbox.push({ type: 'propose', bodies: proposals.queued });
  }

  /**
   * The first command of each leader begins an epoch: a random id for the revisions of its term. With the epoch,
   * clients notice that a cluster was restored or replaced (`core/kv/epoch.ts`).
   */
  #queueEpoch(): void {
    if (!this.#needsEpoch) return;
    const { config, ports, clock } = this.#dependencies;
    const [first] = this.#parts.proposals.queued;
    if (first?.kind === 'command' && isCommand(first, 'begin-epoch')) return;
    const id = epochIdFrom(ports.secret());
    const clockUs = (clock.timeMs ?? 0) * 1_000;
    const command = { kind: 'begin-epoch', leader: config.name, id, clockUs } as const;
    this.#parts.proposals.addOwnCommand(command, /* position */ 0);
  }

  /** Raft has appended the batch to the log, from `firstIndex` on. */
  onAppended(firstIndex: number, now: number): void {
    this.#parts.proposals.onAppended(firstIndex);
    this.#needsEpoch = false;
    this.#parts.duties.onProposalsAccepted();
    this.#latencySample ??= { index: firstIndex, appendedAt: now };
  }

  /** Raft has refused the batch. The clients retry at `leader`, and this leader repeats its own entries. */
  onRefused(leader: NodeId | null): void {
    const { config, counters, replies } = this.#dependencies;
    const message = `${config.name} is transferring the leadership; send it again.`;
    for (const source of this.#parts.proposals.takeQueued()) {
      counters.proposalsFailed++;
      replies.notDone(source, 'not-leader', message, leader ?? 0);
    }
    this.#parts.duties.onProposalsRefused();
    this.#parts.memberRecords.compareAgain();
  }

  onCommitted(index: number, now: number): void {
    if (this.#latencySample === null || index < this.#latencySample.index) return;
    const { counters } = this.#dependencies;
    counters.commits += 1;
    counters.commitMs += now - this.#latencySample.appendedAt;
    this.#latencySample = null;
  }

  /** Returns the command that a client has proposed at this index, so that the node need not decode the entry. */
  commandAt(index: number): Command | null {
    return this.#parts.proposals.get(index)?.command ?? null;
  }

  /**
   * Answers the client that waits for the entry at `index`, which is now applied. `isRepeat` says that the write was
   * deduplicated: `result` is the stored result of an earlier attempt.
   */
  onApplied(index: number, result: Applied | null, isRepeat: boolean): void {
    const proposal = this.#parts.proposals.take(index);
    if (proposal === undefined || result === null) return;

    const { ports, replies } = this.#dependencies;
    const { command, address } = proposal;
    try {
      if (command.kind === 'login') {
        this.#parts.passwords.answerLogin(
          proposal,
          command,
          result,
          this.#dependencies.applier.store.auth,
        );
        return;
      }

      if (command.kind === 'close-session') this.#parts.duties.sessions.remove(command.session);
      const isRevoke = command.kind === 'write' && command.operation.kind === 'revoke';
      // A deduplicated revoke must keep the timer, because the lease id may have been granted again.
      if (isRevoke && result.kind === 'revoke' && !isRepeat)
        this.#parts.duties.leases.remove(command.operation.lease);

      const refusal = result.kind === 'refused' ? result : null;
      if (refusal !== null) replies.events.onFailedWrite('refused', proposal, refusal.code);
      if (command.kind === 'write') auditWrite(ports, command, address, refusal, isRepeat);
      replies.applied(proposal, command, result);
    } catch (error) {
      replies.crashed(proposal, error);
    }
  }

  /** Decides what depends on the applied entries: the next change of members, or a handover during the replay. */
  advance(hasAppliedOwnTerm: boolean, now: number): void {
    this.#parts.handover.checkReplay(hasAppliedOwnTerm, now);
    this.#parts.memberChanges.advance(hasAppliedOwnTerm, now);
  }

  /** Runs the timers that are due. */
  tick(now: number): void {
    const { proposals, passwords, duties, memberChanges, handover } = this.#parts;
    const areDutiesDue = now >= this.#dutiesAt;
    proposals.tick(now);
    if (now >= passwords.deadline) passwords.tick(this.#dependencies.applier.store.auth, now);
    if (!areDutiesDue) return;
    if (!duties.postponeAfterPause(now)) this.#performDuties(now);
    memberChanges.checkPromotion(now);
    handover.checkDisk();
    handover.checkClock(now);
  }

  /** Proposes records of members, expiries, compactions and snapshot markers, and measures the followers. */
  #performDuties(now: number): void {
    const { raft, applier, counters, clock } = this.#dependencies;
    const { duties, proposals, catchUp } = this.#parts;
    const memberCommands = this.#parts.memberRecords.takeCommands(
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
    this.#parts.writes.throttle.setRate('follower', 1_000 * catchUp.writeRateMax);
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
    return { ...view, isReadOnly: !this.#parts.readOnly.isOpen };
  }

  onGreeting(): void {
    this.#parts.memberRecords.compareAgain();
  }

  leaseDeadlines(now: number): LeaseDeadlines {
    return this.#parts.duties.leaseDeadlines(now);
  }

  wantDeleted(keys: readonly ByteString[]): void {
    this.#parts.duties.keys.want(keys);
  }

  /** Proposes the deletion of due keys before the next check, if a request waits and nothing else is queued. */
  expireWantedKeys(): void {
    if (!this.#parts.duties.keys.isUrgent || this.#parts.proposals.queued.length > 0) return;
    if (!this.#parts.readOnly.isOpen) return;
    const { raft, applier } = this.#dependencies;
    for (const command of this.#parts.duties.keys.poll(
      applier.store,
      raft.lastIndex,
      this.#expiryTimeMs,
    ))
      this.#parts.proposals.addOwnCommand(command);
  }

  /** Returns the leader's half of a parallel read, or undefined until this leader has committed in its term. */
  giveEvidence(): ReadEvidence | undefined {
    const { config, raft, applier, clock } = this.#dependencies;
    const { readIndex: index, term, membership } = raft;
    if (index === null) return undefined;
    this.#parts.outbox.push({ type: 'parallel-read' });
    const { origin } = applier.store.epochs;
    const voters = [...membership.voters];
    return { node: config.nodeId, origin, term, index, voters, timeMs: clock.readTimeMs };
  }

  /** The time by which keys expire. In doubt it is 0, when no key is due. */
  get #expiryTimeMs(): number {
    const { isInDoubt, timeMs = 0 } = this.#dependencies.clock;
    return isInDoubt ? 0 : timeMs;
  }

  /**
   * Answers each request that this leader holds. The node must then drop this object. A write that is not in the log
   * was certainly not done. A write in the log has an unknown outcome, because the next leader may still commit it.
   */
  end(reason: EndReason): void {
    const { config, replies, storage, passwordJobs } = this.#dependencies;
    const { proposals } = this.#parts;
    const waiting = [
      ...this.#parts.writes.throttle.listRequests(),
      ...this.#parts.memberChanges.listRequests(),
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

  /** Returns the requests that this leader holds. A proposal continues without its request if the connection closes. */
  listRequests(): WriteSource[] {
    const { writes, memberChanges, passwords, proposals } = this.#parts;
    const { open } = this.#dependencies.replies;
    return [
      ...writes.throttle.listRequests(),
      ...memberChanges.listRequests(),
      ...passwords.listWaiting(),
      ...proposals.listRequests().filter(({ connection, id }) => open.has(connection, id)),
    ];
  }

  checkInvariants(now: number): void {
    const { writes, passwords, duties, catchUp, proposals, outbox } = this.#parts;
    check('Raft gets each event that a request causes', outbox.length === 0);
    proposals.checkInvariants(this.#dependencies.applier.store.appliedIndex);
    passwords.checkInvariants(now);
    writes.checkInvariants(now);
    duties.checkInvariants(this.#createView());
    catchUp.checkInvariants();
    checkEqual(
      'the throttle has the limit that followers need',
      writes.throttle.rates.follower < Infinity,
      catchUp.writeRateMax < Infinity,
    );
    for (const part of [writes, passwords, proposals.isHeld ? proposals : duties])
      check('a leader wakes for the deadlines of its parts', this.deadline <= part.deadline);
  }

  /** Call it if the node plans no immediate further event. */
  checkNoneIsReady(context: RequestContext): void {
    check('a node does not sleep while a write can continue', !this.hasBatch);
    this.#parts.writes.checkNoneIsReady(context);
  }

  checkAtRest(): void {
    const { raft, applier } = this.#dependencies;
    this.#parts.writes.throttle.checkAtRest();
    this.#parts.duties.checkAtRest(applier.store);
    this.#parts.catchUp.checkAtRest();
    this.#parts.memberRecords.checkAtRest(raft.membership, applier.store);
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
