/**
 * Steps Raft, and carries out its effects in their order: messages go to the network, entries and votes to the storage,
 * confirmed reads and changes of the leader to the request handler.
 */
import type { Effect, EffectOf, Message, Raft, RaftEvent } from '../../../core/raft/index.js';
import type { Storage, StorageEvent } from '../../../core/storage/index.js';
import { OWN_READ } from '../../follower/core/leader-contact.js';
import type { Leadership } from '../../leader/core/leadership.js';
import { SnapshotSender } from '../../leader/core/snapshot-sender.js';
import type { Applier } from './apply/applier.js';
import type { EventWork } from './apply/event-work.js';
import type { NodeHealth } from './health/node-health.js';
import type { Members } from './members.js';
import type { Ports } from './ports.js';
import type { ReplicaConfig, ReplicaCounters } from './replica-config.js';
import type { RequestHandler } from './requests/request-handler.js';
import { phrase } from '../../../core/events/phrase.js';

/** Raft, and the receivers of its effects. */
export interface DriverDependencies {
  readonly config: Pick<ReplicaConfig, 'chunkBytes'>;
  readonly ports: Pick<Ports, 'network' | 'report'>;
  readonly counters: ReplicaCounters;
  readonly work: EventWork;
  readonly raft: Raft;
  readonly storage: Storage;
  readonly applier: Pick<Applier, 'store'>;
  readonly requests: Pick<RequestHandler, 'reads' | 'writes' | 'forwarding'>;
  readonly members: Pick<Members, 'appended' | 'truncated'>;
  readonly health: Pick<NodeHealth, 'contact' | 'completeness' | 'checkSoon' | 'handOverEnded'>;
  readonly leadership: Leadership;
}

export class RaftDriver {
  readonly #dependencies: DriverDependencies;
  readonly #snapshotSender: SnapshotSender;

  constructor(dependencies: DriverDependencies) {
    const { config, raft, storage, ports } = dependencies;
    this.#dependencies = dependencies;
    this.#snapshotSender = new SnapshotSender(raft, storage, ports.network, config.chunkBytes);
  }

  step(event: RaftEvent, now: number): void {
    this.#carryOutAll(this.#dependencies.raft.step(event, now), now);
  }

  /** Proposes the pending entries of the request handler. */
  propose(now: number): void {
    const { raft, requests, counters, leadership } = this.#dependencies;
    leadership.proposeEpochFirst();
    const bodies = requests.writes.proposals.queued;
    counters.proposed += bodies.length;
    const effects = raft.step({ type: 'propose', bodies }, now);
    const first = effects.find((effect) => effect.type === 'append-log')?.entries[0];
    if (first !== undefined) leadership.proposalsAccepted(first.index, now);
    this.#carryOutAll(effects, now);
  }

  /** The storage has read a chunk of a snapshot for a follower. */
  sendChunk(chunk: StorageEvent & { readonly type: 'snapshot-read' }, now: number): void {
    this.#dependencies.work.countBytes(chunk.data.length);
    const gone = this.#snapshotSender.send(chunk);
    if (gone !== null) this.step(gone, now);
  }

  /** A leader that can no longer write hands over to another node. Only the messages are carried out: they need no disk. */
  resign(now: number): void {
    const { raft } = this.#dependencies;
    if (raft.role !== 'leader') return;
    for (const effect of raft.step({ type: 'disk-failed' }, now)) {
      if (effect.type === 'send') this.#carryOut(effect, now);
    }
  }

  #carryOutAll(effects: readonly Effect[], now: number): void {
    const { work, leadership } = this.#dependencies;
    work.beginRaftStep();
    for (const effect of effects) this.#carryOut(effect, now);
    leadership.measureCommit(now);
  }

  #carryOut(effect: Effect, now: number): void {
    const { raft, ports, storage, requests, members, health, work } = this.#dependencies;
    switch (effect.type) {
      case 'send':
        if (effect.message.type === 'append-request') {
          work.countReplicated(effect.message.entries);
        }
        ports.network.send(effect.to, {
          type: 'raft',
          message: this.#withCommitWish(effect.message),
        });
        return;
      case 'append-log':
        work.countReplicated(effect.entries);
        storage.append(effect.entries);
        health.completeness.appended(effect.entries);
        members.appended(effect.entries, this.#dependencies.applier.store.appliedIndex);
        return;
      case 'persist-vote':
        storage.saveVote(effect.vote);
        return;
      case 'truncate-log':
        storage.truncate(effect.from);
        members.truncated(effect.from);
        return;
      case 'commit':
        storage.noteCommit(effect.index);
        return;
      case 'read-ready':
        if (effect.id === OWN_READ) health.contact.readConfirmed(effect.index);
        else requests.reads.confirmed(effect.id, effect.index);
        return;
      case 'read-failed':
        if (effect.id === OWN_READ) health.contact.readFailed(now);
        else requests.reads.failed(effect.id, effect.reason, raft.leader);
        return;
      case 'proposal-refused':
        this.#dependencies.leadership.proposalsRefused(effect);
        return;
      case 'send-snapshot':
        this.#snapshotSender.read(effect);
        return;
      case 'store-snapshot':
        health.completeness.receivesSnapshot(effect.snapshot.index);
        storage.storeSnapshot(effect.snapshot, effect.offset, effect.data);
        return;
      case 'role-changed':
        this.#roleChanged(effect, now);
        return;
      case 'transfer-ended':
        if (raft.transferTarget === null) health.handOverEnded();
        return;
      case 'entries-lost':
      case 'decision':
        ports.report(effect);
        return;
      case 'membership-changed':
        ports.report({ type: 'membership', ...effect.membership });
        return;
      case 'change-refused':
        ports.report({ type: 'decision', phrase: phrase('membership-refused', { detail: effect.reason }) });
    }
  }

  /** The events of a watch can only leave when this node knows that their entry is committed. */
  #withCommitWish(message: Message): Message {
    const hasWatches = this.#dependencies.requests.reads.watches.size > 0;
    return hasWatches && message.type === 'append-reply' && message.success
      ? { ...message, awaitsCommit: true }
      : message;
  }

  #roleChanged({ role, term, leader }: EffectOf<'role-changed'>, now: number): void {
    const { requests, counters, health, leadership, ports } = this.#dependencies;
    if (role === 'candidate') counters.elections++;
    if (leader !== health.contact.leader) counters.leaderChanges++;
    if (leader !== health.contact.leader && leader !== null) counters.leadersSeen++;
    if (health.contact.follow(leader, term, now)) {
      requests.forwarding.abandonAll('the leader changed before the answer came.');
    }
    if (role === 'leader' && leadership.duties === null) leadership.begin(now);
    if (role !== 'leader' && leadership.duties !== null) leadership.end();
    health.checkSoon(now);
    ports.report({ type: 'role', role, term, leader });
  }
}
