/**
 * A node as one deterministic state machine: it combines consensus, the replicated state, the storage and the request
 * handler, and does all I/O through ports. `handle` processes one event completely: it carries out what Raft asks for,
 * in that order, applies committed entries (in slices), and sends the replies in batches.
 */
import { SnapshotRestorer, unitsOf, type Store } from '../../../core/kv/index.js';
import { logIndex, type NodeId, type Raft, type RaftEvent } from '../../../core/raft/index.js';
import type { NodeStatus } from '../../../proto/generated/relevo/v1/status.js';
import type { NodeState } from '../../../core/call/frames.js';
import {
  Storage,
  type Blank,
  type ExpectedIdentity,
  type Refusal,
  type Steps,
  type StorageRules,
} from '../../../core/storage/index.js';
import { addBurst, unitsToRead, drainBacklog, type Backlog } from './backlog.js';
import { askingAt, beginAsking, endAsking, heardLeader, OWN_READ } from './contact.js';
import { beginEvent, bytesOf, countAs, countBytes, totalOf, type WorkDone } from './event-work.js';
import {
  addressesOf,
  isReplaying,
  ownDirectory,
  checkDirectory,
  type Directory,
} from './members.js';
import { checkHealth } from './node-health.js';
import { recoveredParts, type Parts, type RecoveredReplica } from './parts.js';
import type { PeerMessage, Ports, ReplicaEvent } from './ports.js';
import { applyEntry, canRead, propose, stepRaft, stored, writeSnapshot } from './raft-driver.js';
import {
  clientUnitsOf,
  sliceUnitsOf,
  type ReplicaConfig,
  type ReplicaCounters,
  type ReplicaLoad,
} from './replica-config.js';
import { NODE_RULES, type NodeRules } from './rules.js';
import type { RequestContext } from './request-context.js';
import { stateOf, statusOf } from './status.js';
import { checkState, performDuties } from './role-duties.js';
import type { StateCheck } from './state-check.js';

/** The most entries that one event applies, however small they are: about 1 ms of work. */
const APPLIED_AT_ONCE = 250;

export { named, describeReport, type ReportDescription } from './report-text.js';
export type { ReplicaConfig, ReplicaRules } from './replica-config.js';
export { NODE_RULES, type NodeRules } from './rules.js';
export { formatOfDirectory, type RecoveredReplica } from './parts.js';
export type { PayloadCodec, PeerMessage, Ports, ReplicaEvent, Report } from './ports.js';

/** After a storage failure a node handles only these events: it answers stale reads, rejects other requests, and stops. */
const HEARD_AFTER_FAILURE: ReadonlySet<ReplicaEvent['type']> = new Set([
  'requests',
  'connection-closed',
  'stop',
]);

export class Replica {
  /** The voters with which the cluster formed. */
  readonly firstVoters: readonly NodeId[];
  /** The consensus core. Read only. */
  readonly raft: Raft;
  readonly storage: Storage;
  readonly #config: ReplicaConfig;
  readonly #rules: NodeRules;
  readonly #ports: Ports;
  readonly #parts: Parts;
  readonly #sliceUnits: number;
  #now = 0;
  #moreWork = false;
  readonly #backlog: Backlog = new Map();

  constructor(config: ReplicaConfig, recovered: RecoveredReplica, ports: Ports) {
    this.#config = config;
    this.#rules = config.rules?.node ?? NODE_RULES;
    this.#sliceUnits = sliceUnitsOf(config);
    this.#ports = ports;
    this.firstVoters = recovered.identity.voters;
    this.#parts = recoveredParts(config, recovered, ports);
    this.raft = this.#parts.raft;
    this.storage = this.#parts.storage;
    const last = this.raft.lastIndex;
    const applied = this.store.appliedIndex;
    ports.report({ type: 'recovered', last, applied, remarks: recovered.remarks });
  }

  /** Reads the data directory. The state is restored from the lines of the snapshot while they are read. */
  static *recover(
    expect: ExpectedIdentity,
    rules?: StorageRules,
  ): Steps<RecoveredReplica | Refusal | Blank> {
    const state = new SnapshotRestorer();
    const found = yield* Storage.recover(expect, rules, state);
    return 'code' in found ? found : { ...found, state };
  }

  /** Processes one event completely, and calls the ports meanwhile. `now`: a monotonic clock, ms. */
  handle(event: ReplicaEvent, now: number): void {
    const { storage, work, counters, health } = this.#parts;
    this.#now = now;
    beginEvent(work);
    const events = storage.tick(now);
    countAs(work, 'restored');
    // All entries that this event appends are written to disk in one write.
    storage.cork();
    for (const done of events) stored(this.#parts, done, now);
    if (health.failure === null || HEARD_AFTER_FAILURE.has(event.type)) this.#dispatch(event);
    if (this.#backlog.size > 0) this.#workOffBacklog();
    countAs(work, 'received');
    if (health.failure === null) this.#settle();
    else this.#continueStaleRanges();
    this.#endEvent();
    storage.uncork();
    counters.workOfEventMax = Math.max(counters.workOfEventMax, totalOf(work.done));
  }

  /** When the next `tick` is due, ms. At or before now if work is pending. */
  deadline(): number {
    const { raft, storage, duties, requests: handler, applier, health } = this.#parts;
    if (this.#backlog.size > 0) return this.#now;
    if (health.failure !== null) return Math.min(health.checkAt, handler.deadline);
    if (this.#moreWork) return this.#now;
    return Math.min(
      raft.deadline(),
      storage.deadline(),
      duties?.lookAt ?? Infinity,
      handler.deadline,
      applier.deadline,
      askingAt(health.contact),
      health.checkAt,
    );
  }

  /**
   * Whether the node may exit after a `stop`: no request or write is pending, and the attempt to hand over the
   * leadership has ended.
   */
  stopped(): boolean {
    const { raft, requests: handler, health } = this.#parts;
    if (!health.stopping || health.failure !== null) return health.stopping;
    const isWriting = raft.durableIndex < raft.lastIndex;
    if (this.#backlog.size > 0 || handler.waiting > 0 || isWriting) return false;
    return raft.role !== 'leader' || health.handedOver;
  }

  state(): NodeState {
    return stateOf(this.#config, this.#parts);
  }

  /** The complete status, for display. `cells`: the maximum number of log entries in it; the newest are shown. */
  status(now: number, cells: number): NodeStatus {
    return statusOf(this.#config, this.#parts, now, cells);
  }

  /** Counters since the start. */
  get counters(): ReplicaCounters {
    return this.#parts.counters;
  }

  /** The work that the last event did. */
  get work(): WorkDone {
    return this.#parts.work.done;
  }

  /** The resources of this node that clients use now. */
  get load(): ReplicaLoad {
    const { shares, openRanges, watches } = this.#parts.requests.reads;
    const [waitingReads, sessions] = [shares.reads, this.store.sessionCount];
    return { sessions, waitingReads, openRanges, watches: watches.size };
  }

  /** The replicated state. Read only. */
  get store(): Store {
    return this.#parts.applier.store;
  }

  /** The result of comparing the state with that of other nodes. */
  get stateCheck(): Readonly<Pick<StateCheck, 'difference' | 'agreedIndex'>> {
    return this.#parts.stateCheck;
  }

  /** Why this node can no longer write; null if it can. */
  get failure(): string | null {
    return this.#parts.health.failure?.message ?? null;
  }

  /**
   * Why this node must reject a peer with this data directory (a wiped or swapped disk); null if it accepts the peer.
   */
  checkDirectory(peer: NodeId, directory: Directory): string | null {
    const { members, applier } = this.#parts;
    const refusal = checkDirectory(members, applier.store, peer, directory, this.#rules);
    if (refusal === null) return null;
    const { role, membership } = this.raft;
    const takesPart = role === 'leader' || membership.voters.includes(this.#config.nodeId);
    return isReplaying(members, applier.store, this.#config.nodeId, takesPart) ? null : refusal;
  }

  /** What this node says about its data directory in a greeting. */
  get directory(): Directory {
    return ownDirectory(this.#parts.members, this.store, this.#config.nodeId, this.raft.membership);
  }

  /** The addresses where a node may answer, as in NODES; the newest is the first. */
  addressesOf(node: NodeId): string[] {
    return addressesOf(this.#parts.members, this.#config, this.store, node);
  }

  /** Whether this node is the leader, and a majority confirmed it a moment ago. */
  get leadsSurely(): boolean {
    const { contact } = this.#parts.health;
    return this.raft.role === 'leader' && contact.loss === null;
  }

  /** Whether this node has applied an entry of its term. A leader then has everything that was committed before it. */
  get caughtUp(): boolean {
    return this.raft.entryTerm(logIndex(this.store.appliedIndex)) === this.raft.term;
  }

  #dispatch(event: ReplicaEvent): void {
    const { storage, requests: handler } = this.#parts;
    switch (event.type) {
      case 'tick':
        this.#tick();
        return;
      case 'disk':
        for (const completion of event.completions) {
          const events = storage.complete(completion, this.#now);
          for (const done of events) stored(this.#parts, done, this.#now);
        }
        return;
      case 'peer':
        for (const message of event.messages) this.#peerMessage(event.from, message);
        return;
      case 'requests': {
        const { connection, isProxy = false, address, requests } = event;
        addBurst(this.#backlog, { connection, isProxy, address, requests });
        return;
      }
      case 'connection-closed':
        this.#backlog.delete(event.connection);
        handler.connectionClosed(event.connection);
        return;
      case 'password':
        handler.passwords.finished(event.result, this.#requestContext(), this.#now);
        return;
      case 'login-used':
        handler.logins.used(event.token, this.#requestContext(), this.#now);
        return;
      case 'peer-greeted':
        this.#greeted(event);
        return;
      case 'peer-admission':
        this.#parts.members.admissions.set(event.peer, event.refusal);
        return;
      case 'peer-broken':
        handler.peerBroken(event.peer);
        this.#parts.stateCheck.reconnected(event.peer);
        // It may return with another release.
        this.#parts.members.formats.delete(event.peer);
        return;
      case 'peer-lost':
        this.#step({ type: 'connection-lost', peer: event.peer });
        return;
      case 'record-address': {
        const { node, name, address } = event;
        handler.proposeCommand({ kind: 'member', node, storeId: '', name, capacity: 0, address });
        return;
      }
      case 'transfer':
      case 'change-membership':
      case 'campaign':
        this.#step(event);
        return;
      case 'stop':
        this.#stop();
    }
  }

  #workOffBacklog(): void {
    const { requests: handler, work } = this.#parts;
    const context = this.#requestContext();
    const { store } = context;
    const unitsEnd = store.workDone + clientUnitsOf(this.#config);
    let read = 0;
    const isFull = (): boolean => store.workDone + handler.replies.units + read >= unitsEnd;
    drainBacklog(this.#backlog, isFull, (burst, request) => {
      read += unitsToRead(request);
      countBytes(work, request.payload.length);
      handler.clientRequest(burst, request, context, this.#now);
    });
  }

  #step(event: RaftEvent): void {
    stepRaft(this.#parts, event, this.#now);
  }

  #requestContext(): RequestContext {
    const { raft, applier, duties, health } = this.#parts;
    const { store } = applier;
    return {
      role: raft.role,
      leader: raft.leader,
      store,
      duties,
      caughtUp: this.caughtUp,
      unapplied: raft.lastIndex - store.appliedIndex,
      stopping: health.stopping,
      failure: health.failure,
      divergence: health.divergence,
    };
  }

  #greeted(event: ReplicaEvent & { type: 'peer-greeted' }): void {
    const { peer, storeId, name, address, capacity, hasHistory, formatMax } = event;
    const { members, raft } = this.#parts;
    members.greeted.set(peer, { storeId, name, address, capacity });
    members.mayLackRecords = true;
    this.#parts.stateCheck.reconnected(peer);
    // 0 means that the field is missing, so the peer reads level 1.
    members.formats.set(peer, Math.max(1, formatMax));
    if (hasHistory && !raft.hasHistory) this.#step({ type: 'peer-has-history' });
  }

  #peerMessage(from: NodeId, message: PeerMessage): void {
    const { requests: handler, raft, health, work } = this.#parts;
    switch (message.type) {
      case 'raft':
        if (from === health.contact.leader && heardLeader(health.contact, this.#now)) {
          health.checkAt = this.#now;
        }
        this.#step({ type: 'message', from, message: message.message });
        return;
      case 'forward-request': {
        countBytes(work, message.request.payload.length);
        const request = { ...message.request, id: message.id };
        handler.request(0 - from, request, this.#requestContext(), this.#now);
        return;
      }
      case 'forward-reply':
        handler.forwardReply(from, message.id, message.reply);
        return;
      case 'state-hashes':
        this.#parts.stateCheck.heard(from, message.hashes);
        return;
      case 'leadership-request':
        if (raft.role === 'leader') this.#step({ type: 'transfer', to: from });
    }
  }

  #stop(): void {
    const { health, raft, requests } = this.#parts;
    if (health.stopping) return;
    health.stopping = true;
    health.checkAt = this.#now;
    requests.reads.endWatches(
      `${this.#config.name} is stopping; another node continues the request.`,
    );
    // A node hands over when its storage fails, and not again.
    if (health.failure !== null || raft.role !== 'leader') return;
    if (raft.membership.voters.length > 1) this.#step({ type: 'transfer', to: null });
    else health.handedOver = true;
  }

  #tick(): void {
    const { raft, requests: handler } = this.#parts;
    if (this.#now >= raft.deadline()) this.#step({ type: 'tick' });
    handler.tick(this.#now);
    const { passwords, logins } = handler;
    if (this.#now >= passwords.deadline) passwords.tick(this.store.auth, this.#now);
    if (this.#now >= logins.deadline) logins.tick(this.#requestContext(), this.#now);
    performDuties(this.#parts, this.#config, this.#now);
  }

  /** Completes the work that the event caused: proposes, applies, and answers reads. */
  #settle(): void {
    const { raft, requests: handler, work, applier, health } = this.#parts;
    if (handler.proposals.bodies.length > 0) propose(this.#parts, this.#now);
    this.#applyCommitted();
    if (handler.hasPostponed) handler.resume(this.#requestContext(), this.#now);
    const { store } = applier;
    const isCompacting = store.hasWork && store.work(this.#sliceUnits);
    countAs(work, 'applied');
    const { shares } = handler.reads;
    const { isConfirmed, isAsking } = health.contact;
    if (shares.reads > 0 || !isConfirmed || isAsking) this.#askForReads();
    const isReading = handler.reads.isActive && this.#answerReads();
    if (this.#now >= applier.deadline) this.#writeSnapshot();
    const isApplying = raft.commitIndex > store.appliedIndex;
    const isProposing = handler.proposals.bodies.length > 0;
    this.#moreWork = isCompacting || isReading || isApplying || isProposing;
  }

  /** After a storage failure, long ranges are still sent in parts, and end if they stall. */
  #continueStaleRanges(): void {
    const { requests: handler } = this.#parts;
    handler.tick(this.#now);
    if (handler.reads.isActive) this.#answerReads();
  }

  /** Returns whether more reads may be ready. */
  #answerReads(): boolean {
    const { requests: handler, work } = this.#parts;
    const hasMore = handler.reads.answer(this.#requestContext(), this.#now);
    countAs(work, 'answered');
    return hasMore;
  }

  #writeSnapshot(): void {
    writeSnapshot(this.#parts, this.#now);
    countAs(this.#parts.work, 'saved');
  }

  /** Sends the replies, and the state of this node if it is time. */
  #endEvent(): void {
    const { health, storage, raft, requests: handler, work } = this.#parts;
    if (this.#now >= health.checkAt && health.failure === null) checkState(this.#parts, this.#now);
    work.done.answered += handler.replies.units;
    handler.endEvent(this.#now);
    if (this.#now < health.checkAt) return;
    checkHealth(health, this.#config, raft, storage.oldestRequest, this.#now);
    this.#ports.network.publish(this.state());
  }

  /** Applies committed entries, up to the limits for one event. */
  #applyCommitted(): void {
    const { raft, storage, applier, requests: handler, counters, duties } = this.#parts;
    const { store } = applier;
    const applied = store.appliedIndex;
    const known = this.#rules.applies(raft.commitIndex, raft.lastIndex);
    const upTo = Math.min(known, applied + APPLIED_AT_ONCE);
    if (upTo <= applied) return;
    let unitsLeft = this.#sliceUnits;
    for (const entry of raft.entriesBetween(logIndex(applied), logIndex(upTo))) {
      const before = store.workDone;
      const proposed = handler.proposals.inLog.get(entry.index);
      const result = applyEntry(this.#parts, entry, proposed?.command ?? null, this.#now);
      if (this.#parts.health.failure !== null) break;
      if (store.appliedIndex === entry.index) {
        if (proposed !== undefined)
          handler.applied(entry.index, proposed, result, duties, store.isRepeat);
        // Only a follower that is behind still needs it, and it gets the line.
        if (entry.body.kind === 'command') raft.releaseEntry(entry.index, storage.sourceOf(entry));
      }
      // A newer format level may follow, in which this release would misread entries.
      if (!canRead(this.#parts, store.formatLevel, this.#now)) break;
      unitsLeft -= store.workDone - before + unitsOf(bytesOf(entry));
      if (unitsLeft <= 0 || store.isUnderway) break;
    }
    counters.applied += store.appliedIndex - applied;
  }

  /** Sends one ReadIndex request for all reads that arrived, and one for this node's own check of its leader. */
  #askForReads(): void {
    const { requests: handler, health, applier } = this.#parts;
    const { contact } = health;
    const question = handler.reads.shares.reads > 0 ? handler.reads.question() : null;
    if (question !== null) this.#step({ type: 'read', id: question });
    const mayAsk = question !== null || !contact.isConfirmed;
    if (mayAsk && beginAsking(contact, this.#config.nodeId, this.#now)) {
      this.#step({ type: 'read', id: OWN_READ });
    }
    if (contact.isAsking && endAsking(contact, applier.store.appliedIndex, this.#now)) {
      health.checkAt = this.#now;
    }
  }
}
