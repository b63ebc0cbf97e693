/**
 * The only code that steps Raft. `Raft.step` does no I/O, and only returns effects. This class executes the effects in
 * order: messages go to the network, entries and votes to the storage, and confirmed reads to the read handler.
 *
 * The role of the node changes here too. So this class makes the `Leader` of each term that the node wins, and ends it.
 */
import type { Effect, EffectOf, Message, Raft, RaftEvent } from '#core/raft/index.js';
import type { Storage } from '#core/storage/index.js';
import { PROBE_ID } from '#services/follower/leader-contact.js';
import type { EndReason, Leader } from '#services/leader/leader.js';
import { sendChunk, type ChunkRead } from '#services/leader/snapshot-sender.js';
import type { Applier } from './apply/applier.js';
import type { EventWork } from './apply/event-work.js';
import type { NodeClock } from './clock/node-clock.js';
import type { NodeHealth } from './health/node-health.js';
import type { Members } from './members.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { RequestHandler } from './requests/request-handler.js';
import type { CatchUpEvents } from './status/catch-up-events.js';
import type { EntryEvents } from './status/entry-events.js';
import { phrase } from '#core/events/phrase.js';
import { check, checkEqual } from '#core/invariants/checks.js';

export interface DriverDependencies {
  readonly ports: Pick<Ports, 'network' | 'report'>;
  readonly clock: Pick<NodeClock, 'readTimeMs' | 'noteFor' | 'setLeading'>;
  readonly counters: ReplicaCounters;
  readonly work: EventWork;
  readonly raft: Raft;
  readonly storage: Storage;
  readonly applier: Pick<Applier, 'store'>;
  readonly requests: Pick<RequestHandler, 'reads' | 'forwarding'>;
  readonly members: Pick<Members, 'onAppended' | 'onTruncated'>;
  readonly health: Pick<
    NodeHealth,
    'contact' | 'completeness' | 'isReady' | 'checkSoon' | 'onTransferEnded'
  >;
  readonly createLeader: (now: number) => Leader;
  readonly entryEvents: EntryEvents;
  readonly catchUpEvents: CatchUpEvents;
}

const isAppend = (effect: Effect): effect is EffectOf<'append-log'> => effect.type === 'append-log';

export class RaftDriver {
  readonly #dependencies: DriverDependencies;
  #leader: Leader | null = null;

  constructor(dependencies: DriverDependencies) {
    this.#dependencies = dependencies;
  }

  /** Null unless this node leads, and can write. */
  get leader(): Leader | null {
    return this.#leader;
  }

  step(event: RaftEvent, now: number): void {
    const effects = this.#dependencies.raft.step(event, now);
    const first = event.type === 'propose' ? effects.find(isAppend)?.entries[0] : undefined;
    if (first !== undefined) this.#leader?.onAppended(first.index, now);
    // The leader has already promised the next index to the client of such a change.
    const isPromised = event.type === 'change-membership' && event.text !== undefined;
    if (isPromised && !effects.some(isAppend))
      throw new Error('Raft has refused a change that it had allowed');
    this.#executeAll(effects, now);
  }

  /** Passes on all that the leader wants from Raft. */
  drain(now: number): void {
    for (let event; (event = this.#leader?.takeEvent());) this.step(event, now);
  }

  /** Sends a chunk of a snapshot that the storage has read for a follower. */
  sendChunk(read: ChunkRead, now: number): void {
    const { raft, ports, work } = this.#dependencies;
    work.countBytes(read.data.length);
    const event = this.#leader && sendChunk(read, raft.term, ports.network);
    if (event !== null) this.step(event, now);
  }

  /** Hands over the leadership after a failure. Only `send` effects are executed, because they need no disk. */
  resign(message: string, now: number): void {
    if (this.#leader === null) return;
    for (const effect of this.#dependencies.raft.step({ type: 'disk-failed' }, now)) {
      if (effect.type === 'send') this.#execute(effect, now);
    }
    this.#endLeader({ type: 'failed', message });
  }

  #endLeader(reason: EndReason): void {
    this.#leader?.end(reason);
    this.#leader = null;
  }

  #executeAll(effects: readonly Effect[], now: number): void {
    const { work, entryEvents } = this.#dependencies;
    work.beginRaftStep();
    for (const effect of effects) this.#execute(effect, now);
    for (const effect of effects) this.#observe(effect, now);
    entryEvents.afterStep();
  }

  /** Runs after all effects of a step, so that logging never delays a message. */
  #observe(effect: Effect, now: number): void {
    const { raft, health, entryEvents, catchUpEvents } = this.#dependencies;
    if (effect.type === 'append-log') {
      const first = effect.entries[0]?.index ?? Infinity;
      if (first <= raft.commitIndex && !health.contact.isConfirmed) catchUpEvents.onMissing(first);
      entryEvents.onAppended(effect.entries, health.completeness.isOpenToAll, now);
    } else if (effect.type === 'truncate-log') entryEvents.onTruncated(effect.from);
    else if (effect.type === 'store-snapshot') catchUpEvents.onMissing(raft.commitIndex + 1);
    else if (effect.type === 'send-snapshot') catchUpEvents.onSnapshotSent(effect.to);
    else if (effect.type === 'commit') this.#leader?.onCommitted(effect.index, now);
    else if (effect.type === 'role-changed') catchUpEvents.onRoleChanged();
  }

  #send({ to, message }: EffectOf<'send'>): void {
    const { ports, clock, work, entryEvents } = this.#dependencies;
    const plain = { type: 'raft', message: this.#withFlags(message) } as const;
    const note = clock.noteFor(to, message);
    const isSent = ports.network.send(to, note === undefined ? plain : { ...plain, clock: note });
    if (message.type !== 'append-request') return;
    work.countReplicated(message.entries);
    if (isSent) entryEvents.onSent(to, message.previous.index + message.entries.length);
  }

  #execute(effect: Effect, now: number): void {
    const { raft, ports, clock, storage, requests, members, health, work } = this.#dependencies;
    switch (effect.type) {
      case 'send':
        this.#send(effect);
        return;
      case 'append-log':
        work.countReplicated(effect.entries);
        storage.append(effect.entries);
        health.completeness.onAppended(effect.entries);
        members.onAppended(effect.entries, this.#dependencies.applier.store.appliedIndex);
        return;
      case 'persist-vote':
        storage.saveVote(effect.vote);
        return;
      case 'truncate-log':
        storage.truncate(effect.from);
        members.onTruncated(effect.from);
        return;
      case 'commit':
        storage.noteCommit(effect.index);
        return;
      case 'read-ready':
        // A probe is a ReadIndex request with which a follower tests its contact with the leader.
        if (effect.id === PROBE_ID) health.contact.onProbeReply(effect.index);
        else
          requests.reads.confirmBatch(effect.id, effect.index, effect.timeMs ?? clock.readTimeMs);
        return;
      case 'read-failed':
        if (effect.id === PROBE_ID) health.contact.onProbeFailed(now);
        else requests.reads.failBatch(effect.id, effect.reason, raft.leader);
        return;
      case 'proposal-refused':
        this.#leader?.onRefused(effect.leader);
        return;
      case 'send-snapshot':
        storage.readSnapshot(effect);
        return;
      case 'store-snapshot':
        health.completeness.onSnapshotChunk(effect.snapshot.index);
        storage.storeSnapshot(effect.snapshot, effect.offset, effect.data);
        return;
      case 'role-changed':
        this.#changeRole(effect, now);
        return;
      case 'transfer-ended':
        // A refused request for a transfer also has this effect, while an earlier transfer may still be running.
        if (raft.transferTarget === null) health.onTransferEnded();
        return;
      case 'entries-lost':
      case 'decision':
        ports.report(effect);
        return;
      case 'membership-changed':
        ports.report({ type: 'membership', ...effect.membership });
        return;
      case 'change-refused':
        ports.report({
          type: 'decision',
          phrase: phrase('membership-refused', { detail: effect.reason }),
        });
    }
  }

  /** Adds to a message what its receiver must know, and Raft does not. */
  #withFlags(message: Message): Message {
    const { health, requests, clock } = this.#dependencies;
    if (message.type === 'heartbeat-reply' && !health.isReady) return { ...message, unready: true };
    if (message.type === 'read-index-reply') {
      const { type, term, id, index } = message;
      return { type, term, id, index, timeMs: clock.readTimeMs };
    }
    if (message.type === 'read-index-request' && requests.reads.dueKeys.size > 0)
      return { ...message, dueKeys: requests.reads.dueKeys.take() };

    // A follower with watches asks the leader to send each new commit index at once, to keep watch latency low.
    const hasWatches = requests.reads.watches.size > 0;
    return hasWatches && message.type === 'append-reply' && message.success
      ? { ...message, awaitsCommit: true }
      : message;
  }

  #changeRole({ role, term, leader }: EffectOf<'role-changed'>, now: number): void {
    const { requests, counters, health, ports, clock, createLeader } = this.#dependencies;
    if (role === 'candidate') counters.elections++;
    if (leader !== health.contact.leader && leader !== null) counters.leadersSeen++;
    if (health.contact.follow(leader, term, now)) {
      requests.forwarding.abandonAll('the leader changed before the answer came.');
    }
    clock.setLeading(role === 'leader');
    if (role === 'leader') this.#leader ??= createLeader(now);
    else this.#endLeader({ type: 'stepped-down', successor: leader });
    health.checkSoon(now);
    ports.report({ type: 'role', role, term, leader });
  }

  /** Each effect has reached its module. That does not hold after `resign`. */
  checkInvariants(): void {
    const { raft, storage, health } = this.#dependencies;
    health.contact.checkInvariants(raft.leader, raft.term);
    checkEqual(
      'a node has a leader exactly while it leads',
      this.#leader !== null,
      raft.role === 'leader',
    );

    const rule = "the storage's log ends with the last entry of Raft";
    checkEqual<number>(rule, storage.lastEntry.index, raft.lastIndex);
    checkEqual<number>(rule, storage.lastEntry.term, raft.lastTerm);
    check('Raft counts only synced entries as durable', raft.durableIndex <= storage.durableIndex);
    const committed = Math.min(raft.commitIndex, storage.durableIndex);
    checkEqual('the storage knows the commit index', storage.durablyCommitted, committed);
  }

  checkAtRest(): void {
    const { raft } = this.#dependencies;
    checkEqual('each entry becomes durable', raft.durableIndex, raft.lastIndex);
  }
}
