/**
 * Passes each event of a node, each message of a peer and each event of the storage to the modules that it concerns.
 * The work that follows, such as applying entries and answering reads, is in the steps of `Replica.handle`.
 */
import type { Request } from '#core/envelope/frames.js';
import { phrase } from '#core/events/phrase.js';
import type {
  LogIndex,
  LogPosition,
  Message,
  NodeId,
  RaftEvent,
  RaftView,
  SnapshotMeta,
} from '#core/raft/index.js';
import type { Storage, StorageEvent } from '#core/storage/index.js';
import type { Acknowledgements } from '#services/follower/acknowledgements.js';
import type { FirstLeadership } from '#services/follower/first-leadership.js';
import type { SnapshotInstall } from '#services/follower/snapshot-install.js';
import {
  connectionOfForwarder,
  type PeerMessage,
  type Ports,
  type ReplicaEvent,
} from '#services/replica/ports.js';
import type { Failure } from '#services/replica/problems.js';
import type { Snapshots } from './apply/snapshots.js';
import type { NodeClock } from './clock/node-clock.js';
import type { Founding } from './founding.js';
import type { NodeHealth } from './health/node-health.js';
import type { StateCheck } from './health/state-check.js';
import type { Members } from './members.js';
import type { PeerPolicy } from './peer-policy.js';
import type { RaftDriver } from './raft-driver.js';
import type { Backlog, Sender } from './requests/backlog.js';
import type { NodeContext, RequestHandler } from './requests/request-handler.js';
import type { Shutdown } from './shutdown.js';
import type { CatchUpEvents } from './status/catch-up-events.js';

interface RouterDependencies {
  readonly ports: Pick<Ports, 'network' | 'report'>;
  readonly raft: RaftView;
  readonly driver: RaftDriver;
  readonly storage: Storage;
  readonly clock: NodeClock;
  readonly backlog: Backlog;
  readonly requests: RequestHandler;
  readonly context: () => NodeContext;
  readonly snapshots: Snapshots;
  readonly snapshotInstall: SnapshotInstall;
  readonly acknowledgements: Acknowledgements;
  readonly members: Members;
  readonly peerPolicy: PeerPolicy;
  readonly founding: Founding;
  readonly health: NodeHealth;
  readonly stateCheck: StateCheck;
  readonly shutdown: Shutdown;
  readonly catchUpEvents: CatchUpEvents;
}

/**
 * The only events that a failed node handles (see `fail`). The node still answers stale reads, rejects other requests,
 * and can be stopped.
 */
const HANDLED_AFTER_FAILURE: ReadonlySet<ReplicaEvent['type']> = new Set([
  'requests',
  'connection-closed',
  'stop',
]);

export class EventRouter {
  readonly #dependencies: RouterDependencies;
  /** Decides when this node asks to become the leader. Null unless `asksToLead` is set and the node has never asked. */
  readonly #firstLeadership: FirstLeadership | null;
  #now = 0;

  constructor(dependencies: RouterDependencies, firstLeadership: FirstLeadership | null) {
    this.#dependencies = dependencies;
    this.#firstLeadership = firstLeadership;
  }

  /** Sets the time for the other methods. */
  beginEvent(now: number): void {
    this.#now = now;
  }

  receive(event: ReplicaEvent): void {
    const { health, backlog } = this.#dependencies;
    if (health.failure === null || HANDLED_AFTER_FAILURE.has(event.type)) this.#dispatch(event);
    if (event.type === 'tick') backlog.onTick();
  }

  #dispatch(event: ReplicaEvent): void {
    const { storage, peerPolicy, backlog, requests, context, driver } = this.#dependencies;
    const { health, stateCheck, members, founding, shutdown } = this.#dependencies;
    switch (event.type) {
      case 'tick':
        this.#tick();
        return;
      case 'disk':
        for (const completion of event.completions) {
          const events = storage.complete(completion, this.#now);
          for (const storageEvent of events) this.onStorageEvent(storageEvent);
        }
        return;
      case 'peer':
        if (peerPolicy.checkMembership(event.from) !== null) return;
        for (const message of event.messages) this.#onPeerMessage(event.from, message);
        return;
      case 'requests':
        this.#admit(event, event.requests);
        return;
      case 'connection-closed':
        backlog.forget(event.connection);
        requests.onConnectionClosed(event.connection, driver.leader);
        return;
      case 'password':
        requests.onPasswordResult(event.result, context(), this.#now);
        return;
      case 'login-used':
        requests.logins.recordUse(event.token, context(), this.#now);
        return;
      case 'peer-greeted':
        this.#onGreeting(event);
        return;
      case 'peer-admission':
        health.setPeerRefusal(event.peer, event.refusal);
        return;
      case 'peer-broken':
        requests.forwarding.onPeerBroken(event.peer);
        stateCheck.resendTo(event.peer);
        members.onDisconnected(event.peer);
        founding.onDisconnected(event.peer);
        return;
      case 'peer-lost':
        this.#step({ type: 'connection-lost', peer: event.peer });
        return;
      case 'peer-receiving':
        this.#step({ type: 'receiving', peer: event.peer });
        return;
      case 'transfer':
      case 'change-membership':
      case 'campaign':
        this.#step(event);
        return;
      case 'stop':
        shutdown.begin(this.#now);
    }
  }

  #admit({ connection, isProxy, address }: Sender, received: readonly Request[]): void {
    const { requests, context, backlog } = this.#dependencies;
    const admitted = requests.admit(connection, received, context(), this.#now);
    backlog.add({ connection, isProxy, address, requests: admitted });
  }

  #onGreeting(event: ReplicaEvent & { type: 'peer-greeted' }): void {
    const { members, driver, catchUpEvents, stateCheck, founding } = this.#dependencies;
    const { peer, storeId, name, address, capacity } = event;
    members.onGreeting(peer, { storeId, name, address, capacity });
    driver.leader?.onGreeting();
    catchUpEvents.onGreeting(peer);
    stateCheck.resendTo(peer);
    founding.onGreeting(peer, event);
    if (founding.isDue) this.#step({ type: 'all-empty' });
  }

  #onPeerMessage(from: NodeId, message: PeerMessage): void {
    const { clock, requests, stateCheck, raft } = this.#dependencies;
    switch (message.type) {
      case 'raft':
        clock.receive(from, message.message, message.clock);
        this.#onRaftMessage(from, message.message);
        return;
      case 'forward-request':
        // The forwarding follower counts as a proxy: it has already admitted the request, and it limits the sessions of
        // its own clients.
        this.#admit({ connection: connectionOfForwarder(from), isProxy: true }, [
          { ...message.request, id: message.id },
        ]);
        return;
      case 'forward-reply':
        requests.forwarding.receiveReply(from, message.id, message.reply);
        return;
      case 'state-hashes':
        stateCheck.receiveHashes(from, message.hashes);
        return;
      case 'leadership-request':
        if (raft.role === 'leader') this.#step({ type: 'transfer', to: from });
    }
  }

  #onRaftMessage(from: NodeId, message: Message): void {
    const { snapshotInstall, health, catchUpEvents, driver } = this.#dependencies;
    const isChunk = message.type === 'snapshot-chunk';
    if (isChunk && !snapshotInstall.admitChunk(message.snapshot, this.#now)) return;
    if (health.contact.onMessage(from, this.#now)) health.checkSoon(this.#now);
    catchUpEvents.beforeMessage(from, message);
    if (message.type === 'read-index-request' && message.dueKeys !== undefined)
      driver.leader?.wantDeleted(message.dueKeys);
    this.#step({ type: 'message', from, message });
  }

  #tick(): void {
    const { raft, requests, context, driver, health, members, storage } = this.#dependencies;
    if (this.#now >= raft.deadline()) this.#step({ type: 'tick' });
    requests.tick(context(), this.#now);
    driver.leader?.tick(this.#now);
    driver.drain(this.#now);

    const identity = this.#firstLeadership?.poll(raft, health.isReady, members.greeted);
    // The node asks for the leadership only when identity.json is on disk (the event `identity-saved`).
    if (identity) storage.saveIdentity(identity);
  }

  /** Repeats the request for the first leadership, if that is due. */
  retryFirstLeadership(): void {
    if (this.#firstLeadership?.takeRetry(this.#dependencies.raft, this.#now) === true)
      this.#askToLead();
  }

  #askToLead(): void {
    const { raft, health, ports } = this.#dependencies;
    const { role, leader } = raft;
    if (role === 'leader' || health.isStopping) return;
    if (leader === null) this.#step({ type: 'campaign' });
    else ports.network.send(leader, { type: 'leadership-request' });
  }

  onStorageEvent(event: StorageEvent): void {
    const { acknowledgements, snapshots, driver } = this.#dependencies;
    switch (event.type) {
      case 'log-durable':
        if (!acknowledgements.delay()) this.onLogDurable(event.last);
        return;
      case 'vote-durable':
      case 'snapshot-stored':
        this.#step(event);
        return;
      case 'snapshot-saved':
        this.#step(snapshots.onSaved(event.snapshot, this.#now));
        return;
      case 'snapshot-installed':
        this.#onSnapshotInstalled(event.snapshot);
        return;
      case 'snapshot-rejected':
        this.#onSnapshotRejected(event.index, event.reason);
        return;
      case 'snapshot-read':
        driver.sendChunk(event, this.#now);
        return;
      case 'identity-saved':
        this.#firstLeadership?.onRequested(this.#now);
        this.#askToLead();
        return;
      case 'failed':
        this.fail({
          code: event.code === 'full' ? 'disk-full' : 'failed',
          message: event.message,
        });
    }
  }

  #onSnapshotInstalled(snapshot: SnapshotMeta): void {
    const { snapshotInstall, ports } = this.#dependencies;
    const { index, size: bytes } = snapshot;
    snapshotInstall.install(snapshot);
    this.#step({ type: 'snapshot-installed', snapshot });
    ports.report({ type: 'snapshot', index, bytes, how: 'installed' });
  }

  #onSnapshotRejected(index: LogIndex, detail: string): void {
    const { snapshotInstall, ports } = this.#dependencies;
    const failure = snapshotInstall.checkRejection(index, detail);
    if (failure !== null) {
      this.fail(failure);
      return;
    }
    this.#step({ type: 'snapshot-rejected', index });
    ports.report({ type: 'decision', phrase: phrase('snapshot-damaged', { index, detail }) });
  }

  onLogDurable(last: LogPosition): void {
    this.#step({ type: 'log-durable', last });
    this.#step(this.#dependencies.snapshots.onLogDurable(this.#now));
  }

  /**
   * Puts the node into the failed state, in which it does not propose, apply or acknowledge entries.
   *
   * The storage stops only if the disk itself has failed. After another failure, such as an unreadable entry, it may
   * still write the entries of this event, a slice of a snapshot, or a note of the commit index. That is harmless,
   * because a healthy node would write the same.
   */
  fail(failure: Failure): void {
    const { driver, health, requests, ports } = this.#dependencies;
    driver.resign(failure.message, this.#now);
    health.fail(failure, this.#now);
    requests.abandonAll(failure.message);
    ports.report({ type: failure.code, message: failure.message });
  }

  #step(event: RaftEvent | null): void {
    if (event !== null) this.#dependencies.driver.step(event, this.#now);
  }
}
