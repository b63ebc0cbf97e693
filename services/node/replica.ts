/**
 * A node as one deterministic state machine. It combines Raft, the replicated state, the storage, and the modules
 * of both roles, and does all I/O through `Ports`. The node process, the simulator and the dashboard's playground
 * all run this class. `handle` shows the steps of an event, of which `event-router.ts` is the first.
 */
import { RequestKind } from '#core/envelope/frames.js';
import { SnapshotRestorer, type ClusterContext, type Store } from '#core/kv/index.js';
import { logIndex, type NodeId, type RaftView, type RaftEvent } from '#core/raft/index.js';
import {
  Storage,
  type Blank,
  type ExpectedIdentity,
  type Identity,
  type LineReader,
  type Refusal,
  type Steps,
  type StorageRules,
} from '#core/storage/index.js';
import { Acknowledgements } from '#services/follower/acknowledgements.js';
import { FirstLeadership } from '#services/follower/first-leadership.js';
import { PROBE_ID } from '#services/follower/leader-contact.js';
import { SnapshotInstall } from '#services/follower/snapshot-install.js';
import { NEW_WATCH_UNITS } from '#services/follower/watches/watch-handler.js';
import { Leader } from '#services/leader/leader.js';
import type { Ports, ReplicaEvent } from '#services/replica/ports.js';
import {
  clientUnitsPerEvent,
  memoryOf,
  unitsPerSlice,
  type ReplicaConfig,
} from '#services/replica/replica-config.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { Applier } from './apply/applier.js';
import { EventWork, totalWork, type WorkDone } from './apply/event-work.js';
import { Snapshots } from './apply/snapshots.js';
import { NodeClock } from './clock/node-clock.js';
import { createClusterContext } from './cluster-context.js';
import { EventRouter } from './event-router.js';
import { Founding } from './founding.js';
import { Completeness } from './health/completeness.js';
import { guardAgainstDivergence } from './health/divergence-guard.js';
import { NodeHealth } from './health/node-health.js';
import { StateCheck } from './health/state-check.js';
import { Members, type Directory } from './members.js';
import { PeerPolicy } from './peer-policy.js';
import { RaftDriver } from './raft-driver.js';
import {
  initialMembership,
  restoreRaft,
  restoreStorage,
  restoreStore,
  type RecoveredReplica,
} from './recovery.js';
import { checkModules, checkModulesAtRest, type Modules } from './replica-checks.js';
import { Backlog } from './requests/backlog.js';
import { RequestHandler, type NodeContext } from './requests/request-handler.js';
import { Shutdown } from './shutdown.js';
import { CatchUpEvents } from './status/catch-up-events.js';
import { EntryEvents } from './status/entry-events.js';
import { Monitor } from './status/monitor.js';

export { describeReport } from './status/report-text.js';
export type { ReplicaConfig, ReplicaRules } from '#services/replica/replica-config.js';
export { NODE_RULES, type NodeRules } from '#services/replica/rules.js';
export type { RecoveredReplica } from './recovery.js';
export type { PeerMessage, Ports, ReplicaEvent, Report } from '#services/replica/ports.js';

export class Replica {
  /** The content of identity.json at the start. */
  readonly identity: Identity;
  readonly raft: RaftView;
  readonly storage: Storage;
  readonly peerPolicy: PeerPolicy;
  readonly founding: Founding;
  readonly cluster: ClusterContext;
  readonly monitor: Monitor;
  readonly clock: NodeClock;
  readonly counters = new ReplicaCounters();

  readonly #config: ReplicaConfig;
  readonly #ports: Ports;
  readonly #backlog = new Backlog();
  readonly #requests: RequestHandler;
  readonly #driver: RaftDriver;
  readonly #applier: Applier;
  readonly #snapshots: Snapshots;
  readonly #members: Members;
  readonly #snapshotInstall: SnapshotInstall;
  readonly #acknowledgements: Acknowledgements;
  readonly #health: NodeHealth;
  readonly #stateCheck: StateCheck;
  readonly #shutdown: Shutdown;
  readonly #work: EventWork;
  readonly #router: EventRouter;

  #now = 0;
  #hasMoreWork = false;

  constructor(config: ReplicaConfig, recovered: RecoveredReplica, ports: Ports) {
    const { identity, entries } = recovered;
    const { storeId } = identity;
    const { counters } = this;
    const { storage, incoming } = restoreStorage(config, recovered, ports.disk);
    const store = restoreStore(config, recovered);
    const consensus = restoreRaft(config, recovered);
    const raft: RaftView = consensus;
    this.#config = config;
    this.#ports = ports;
    this.identity = identity;
    this.storage = storage;
    this.raft = raft;
    this.clock = new NodeClock(config.nodeId, raft, ports);

    // The log and the replicated state.
    const basics = { config, ports, counters, raft, storage, clock: this.clock };
    const entryEvents = new EntryEvents(config.nodeId, raft, ports);
    const stateCheck = (this.#stateCheck = new StateCheck(config.nodeId, recovered.snapshotHash));
    const snapshots = (this.#snapshots = new Snapshots({
      ...basics,
      stateCheck,
      keptAfter: (snapshot, now) => this.#leader?.keepAfter(snapshot, now) ?? Infinity,
    }));
    const membership = initialMembership(recovered);
    const applier = (this.#applier = new Applier(
      { ...basics, snapshots, entryEvents },
      store,
      membership,
    ));

    // The members, and the health of this node.
    const members = (this.#members = new Members(config, storeId));
    members.onAppended(entries, store.appliedIndex);
    const cluster = (this.cluster = createClusterContext(
      this,
      members,
      (request, onBegin) => this.#leader?.transfer(request, this.#now, onBegin) ?? null,
    ));
    const completeness = new Completeness(config.nodeId, storeId, raft, applier);
    completeness.onAppended(entries);
    this.founding = new Founding(config, raft, (node) => this.nameOf(node));
    const health = (this.#health = new NodeHealth(config, raft, completeness, this.founding));

    // The roles.
    const requests = (this.#requests = new RequestHandler(config, ports, counters, () =>
      cluster.describe(),
    ));
    const { replies, reads, passwordJobs } = requests;
    const node = { ...basics, applier, members, health, requests, entryEvents };
    const catchUpEvents = new CatchUpEvents(raft, ports);
    const driver = (this.#driver = new RaftDriver({
      ...node,
      raft: consensus,
      catchUpEvents,
      work: (this.#work = new EventWork(recovered.state.counter)),
      createLeader: (now) => new Leader({ ...node, replies, passwordJobs, cluster, storeId }, now),
    }));
    this.#snapshotInstall = new SnapshotInstall({ ...node, reads }, incoming);
    this.#acknowledgements = new Acknowledgements(node);

    this.peerPolicy = new PeerPolicy(node);
    this.#shutdown = new Shutdown({ ...node, driver, backlog: this.#backlog });
    this.monitor = new Monitor({ ...node, driver, stateCheck, catchUpEvents });
    this.#router = new EventRouter(
      {
        ...this.#modules,
        ports,
        clock: this.clock,
        context: () => this.#requestContext(),
        snapshotInstall: this.#snapshotInstall,
        peerPolicy: this.peerPolicy,
        founding: this.founding,
        shutdown: this.#shutdown,
        catchUpEvents,
      },
      config.asksToLead && !identity.askedToLead ? new FirstLeadership(identity) : null,
    );

    const applied = store.appliedIndex;
    ports.report({ type: 'recovered', last: raft.lastIndex, applied, remarks: recovered.remarks });
  }

  /**
   * Reads the data directory, and restores the state from the snapshot in it. See `Storage.recover` for the parameters.
   */
  static *recover(
    expect: ExpectedIdentity,
    rules?: StorageRules,
    disk?: LineReader,
  ): Steps<RecoveredReplica | Refusal | Blank> {
    const state = new SnapshotRestorer();
    const found = yield* Storage.recover(expect, rules, state, disk);
    return 'code' in found ? found : { ...found, state };
  }

  /**
   * Processes one event completely, and does the resulting I/O through `Ports`. `now` is a monotonic clock, in ms.
   *
   * This method is the order of the steps. Each step comes after those that it waits for, because the next event may be
   * far away. A step without work returns at once.
   */
  handle(event: ReplicaEvent, now: number): void {
    this.#beginEvent(now);
    this.#router.receive(event);
    this.#drainBacklog();
    this.#work.countAs('received');

    if (this.#health.failure === null) {
      this.#seekOrOfferLeadership();
      this.#leader?.closeBatch();
      this.#driver.drain(now);
      this.#snapshotInstall.advance(now);
      const hasApplied = this.#applyCommitted();
      this.#acknowledgeDelayed();
      this.#continueWrites();
      const isCompacting = this.#freeMemory(hasApplied);
      this.#work.countAs('applied');

      this.#requestReadIndex();
      const isReading = this.#answerReads();
      this.#work.countAs('answered');

      this.#driver.drain(now);
      this.#writeSnapshotSlice();
      this.#work.countAs('saved');

      this.#leader?.expireWantedKeys();
      this.#hasMoreWork = isCompacting || isReading || this.#canApplyOrPropose;
      this.#checkSnapshots();
    } else {
      // A failed node still sends the remaining parts of long ranges, and ends the ranges that stall.
      this.#requests.tick(this.#requestContext(), now);
      this.#answerReads();
      this.#work.countAs('answered');
    }

    this.monitor.publishIfLoginsBegin();
    this.#sendReplies();
    this.monitor.checkHealth(this.hasAppliedOwnTerm, now);
    this.#endEvent();
  }

  /** Returns when the next `tick` is due, in ms. Returns the time of the last event if work is pending. */
  deadline(): number {
    if (!this.#backlog.isEmpty) return this.#now;
    if (this.#health.failure !== null)
      return Math.min(this.#health.checkAt, this.#requests.deadline);
    if (this.#hasMoreWork) return this.#now;
    return Math.min(
      this.raft.deadline(),
      this.storage.deadline(),
      this.#leader?.deadline ?? Infinity,
      this.#requests.deadline,
      this.#snapshots.deadline,
      this.#health.contact.deadline,
      this.#health.checkAt,
    );
  }

  /** Whether the node may exit after a `stop`: no request, disk write or leadership transfer is pending. */
  stopped(): boolean {
    return this.#shutdown.isDone;
  }

  /** The units of work that this node did in the last event, by kind (`apply/event-work.ts`). */
  get work(): Readonly<WorkDone> {
    return this.#work.done;
  }

  /** The replicated state. Other code may read it, but must not change it. */
  get store(): Store {
    return this.#applier.store;
  }

  /** Says whether `store` is complete enough to answer stale reads and to check permissions. */
  get completeness(): Pick<Completeness, 'reason' | 'knowsRights' | 'isReplaying'> {
    return this.#health.completeness;
  }

  /** The result of comparing this node's replicated state with the state of the other nodes. */
  get stateCheck(): Readonly<Pick<StateCheck, 'difference' | 'agreedIndex'>> {
    return this.#stateCheck;
  }

  /** The reason why this node can no longer write, or null if the node has not failed. */
  get failure(): string | null {
    return this.#health.failure?.message ?? null;
  }

  /** The description of this node's data directory, for the greeting (the first message of a stream to a peer). */
  get directory(): Directory {
    return this.#members.ownDirectory(this.store, this.raft.membership);
  }

  /** Returns the known addresses of a node, the newest first, in the format of the setting NODES. */
  addressesOf(node: NodeId): string[] {
    return this.#members.addressesOf(this.store, node);
  }

  /** Returns the name of a member, or undefined if this node has not learned the name yet. */
  nameOf(node: number): string | undefined {
    if (node === this.#config.nodeId) return this.#config.name;
    return (
      (this.#members.greeted.get(node as NodeId) ?? this.store.memberOf(node))?.name || undefined
    );
  }

  /**
   * Whether this node has applied an entry of the current term. A leader has then also applied all entries that earlier
   * leaders committed.
   */
  get hasAppliedOwnTerm(): boolean {
    return this.raft.entryTerm(logIndex(this.store.appliedIndex)) === this.raft.term;
  }

  /** Only for tests. It assumes that no other code reserves memory in the pool for clients, or keeps a cursor open. */
  checkInvariants(): void {
    checkModules(this.#modules, this.#requestContext(), this.#now, this.deadline());
  }

  checkAtRest(): void {
    checkModulesAtRest(this.#modules);
  }

  get #modules(): Modules {
    return {
      raft: this.raft,
      storage: this.storage,
      backlog: this.#backlog,
      requests: this.#requests,
      driver: this.#driver,
      applier: this.#applier,
      snapshots: this.#snapshots,
      members: this.#members,
      acknowledgements: this.#acknowledgements,
      health: this.#health,
      stateCheck: this.#stateCheck,
      work: this.#work,
    };
  }

  get #leader(): Leader | null {
    return this.#driver.leader;
  }

  #beginEvent(now: number): void {
    if (this.#now > 0) this.monitor.reportPause(now - this.#now);
    this.#now = now;
    this.clock.beginEvent(now);
    this.#router.beginEvent(now);
    this.#work.beginEvent();
    const events = this.storage.tick(now);
    this.#work.countAs('restored');
    // All entries that this event appends are written to disk in one write.
    this.storage.cork();
    for (const event of events) this.#router.onStorageEvent(event);
  }

  #drainBacklog(): void {
    if (!this.#backlog.isDue) return;
    const context = this.#requestContext();
    const { store } = context;
    const workLimit = store.workDone + clientUnitsPerEvent(this.#config);
    const { replies } = this.#requests;
    let parseUnits = 0;
    const isBudgetSpent = (): boolean => store.workDone + replies.units + parseUnits >= workLimit;
    this.#backlog.drain(isBudgetSpent, (sender, request) => {
      parseUnits += replies.open.unitsOf(sender.connection, request.id);
      if (request.kind === RequestKind.watch) parseUnits += NEW_WATCH_UNITS;
      this.#work.countBytes(request.payload.length);
      this.#requests.handleFromClient(sender, request, context, this.#now);
    });
  }

  /** Passes on what a module wants from Raft, if it wants anything. */
  #step(event: RaftEvent | null): void {
    if (event) this.#driver.step(event, this.#now);
  }

  #requestContext(): NodeContext {
    const { store, hasAppliedOwnTerm } = this;
    return {
      role: this.raft.role,
      leader: this.raft.leader,
      term: this.raft.term,
      store,
      leadership: this.#leader,
      hasAppliedOwnTerm,
      completeness: this.completeness,
      unapplied: this.raft.lastIndex - store.appliedIndex,
      isDiskBehind: this.#isDiskBehind(hasAppliedOwnTerm),
      stopping: this.#health.isStopping,
      failure: this.#health.failure,
      divergence: this.#health.divergence,
      cluster: this.cluster,
    };
  }

  /**
   * Whether new writes must wait, because the log holds too much memory. The window of `Writes` counts only this
   * leader's unapplied proposals, so it misses this case:
   * 1. The leader's disk is slow, and the followers commit entries without it.
   * 2. The leader applies these entries, which makes room in the window for more writes.
   * 3. The entries stay in memory until they are on the leader's disk, so the memory would grow without a limit.
   *
   * The window also misses the entries of earlier terms, which a leader has until it has applied them.
   */
  #isDiskBehind(hasAppliedOwnTerm: boolean): boolean {
    const hasEntriesOutsideWindow =
      this.raft.durableIndex < this.store.appliedIndex || !hasAppliedOwnTerm;
    return hasEntriesOutsideWindow && this.storage.cachedLogBytes > memoryOf(this.#config).log / 2;
  }

  #seekOrOfferLeadership(): void {
    if (this.#health.isStopping) this.#step(this.#shutdown.handOver());
    this.#router.retryFirstLeadership();
  }

  /** Returns whether entries were waiting. An entry that cannot be read fails the node. */
  #applyCommitted(): boolean {
    if (!this.#applier.hasEntries) return false;
    const { origin } = this.store.epochs;
    const failure = this.#applier.applyCommitted(this.#leader);
    // The origin is the random id of a new cluster's data. Proxies wait for this id, so the node publishes it at once.
    if (origin !== this.store.epochs.origin) this.#health.checkSoon(this.#now);
    if (failure !== null) this.#router.fail(failure);
    return true;
  }

  /** A node that has failed while it applied entries must acknowledge nothing. */
  #acknowledgeDelayed(): void {
    const durable = this.#health.failure === null ? this.#acknowledgements.takeDelayed() : null;
    if (durable !== null) this.#router.onLogDurable(durable);
  }

  /** Continues the changes of members, and the writes in the throttle. */
  #continueWrites(): void {
    this.#leader?.advance(this.hasAppliedOwnTerm, this.#now);
    this.#driver.drain(this.#now);
    if (this.#leader?.hasPostponed === true)
      this.#requests.resumePostponed(this.#requestContext(), this.#now);
  }

  /** Frees old versions of keys. Returns whether there is more to free. */
  #freeMemory(hasApplied: boolean): boolean {
    const { store, memory } = this.#applier;
    if (!hasApplied && !store.history.hasWork && this.#now < this.#health.checkAt) return false;
    this.#requests.reads.watches.hold(store, this.#now);
    const hasMore = memory.free(store, unitsPerSlice(this.#config));
    this.#leader?.paceForSnapshot();
    return hasMore;
  }

  /**
   * Sends one ReadIndex request for all reads that arrived. Also sends a probe if a probe is due: a ReadIndex request
   * with which a follower tests its contact with the leader.
   */
  #requestReadIndex(): void {
    const { contact } = this.#health;
    const { reads } = this.#requests;
    if (reads.waiting === 0 && contact.isSettled) return;
    const batchId = reads.waiting > 0 ? reads.closeBatch() : null;
    if (batchId !== null) this.#step({ type: 'read', id: batchId });
    if (contact.beginProbe(batchId !== null, this.raft.lastIndex, this.#now))
      this.#step({ type: 'read', id: PROBE_ID });
    if (contact.completeProbe(this.store.appliedIndex, this.#now))
      this.#health.checkSoon(this.#now);
  }

  /** Returns whether more reads may be ready. */
  #answerReads(): boolean {
    const { reads } = this.#requests;
    return reads.isActive && reads.answer(this.#requestContext(), this.#now);
  }

  #writeSnapshotSlice(): void {
    if (this.#now < this.#snapshots.deadline) return;
    const { store, memory } = this.#applier;
    const isUrgent = memory.writeRate(store) < Infinity;
    this.#snapshots.writeSlice(store.appliedIndex, this.#now, isUrgent);
  }

  get #canApplyOrPropose(): boolean {
    const canApply =
      this.raft.commitIndex > this.store.appliedIndex && this.#applier.entriesAllowed > 0;
    return canApply || this.#leader?.hasBatch === true;
  }

  /** At each check of the health: compares the snapshots with those of the others, and frees the log behind them. */
  #checkSnapshots(): void {
    const health = this.#health;
    if (this.#now < health.checkAt || health.failure !== null) return;
    const { raft } = this;
    const { reads } = this.#requests;
    const stateCheck = this.#stateCheck;
    this.#step(guardAgainstDivergence({ ports: this.#ports, raft, stateCheck, health, reads }));
    this.#step(this.#snapshots.releaseKeptLog(this.#now));
  }

  #sendReplies(): void {
    this.#work.countReplies(this.#requests.replies.units);
    this.#requests.endEvent(this.#now);
  }

  #endEvent(): void {
    this.storage.uncork();
    const { counters } = this;
    counters.workOfEventMax = Math.max(counters.workOfEventMax, totalWork(this.#work.done));
  }
}
