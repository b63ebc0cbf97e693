/** One node as the router sees it: its state, and the requests that it has not answered. */
import type { NodeState, Welcome } from '../../../../core/session/frames.js';
import { OutgoingCalls, type NextId } from '../../../../core/session/outgoing-calls.js';
import type { NodeSilence } from '../node-timeout.js';
import { frameFor, type LostConnection, type PendingRequest } from './pending-request.js';
import type { RouterNodeView } from '../types.js';

export class NodeConnection implements RouterNodeView {
  readonly id: number;
  readonly silence: NodeSilence;
  connected = false;
  /** Updated by `findRoutes`. */
  fresh = false;
  doubted = false;
  /** Another node leads, and this node's writes were already taken back. */
  deposalSeen = false;
  /** Since when it has answered none of the reads (or writes) that it has, in ms; Infinity: it has none. */
  readsOwedSince = Infinity;
  writesOwedSince = Infinity;
  /** It has answered no read (or write) for too long, so other nodes are preferred. Its next answer resets this. */
  leavesReads = false;
  leavesWrites = false;
  /** When writes last went to another node, although this one leads; -Infinity: never. */
  bypassedAt = -Infinity;
  /** Its time limits for writes are multiplied by this until then. */
  patience = 1;
  patientUntil = -Infinity;
  state: NodeState | null = null;
  /** When it last sent something; null: never. */
  heard: number | null = null;
  /** The requests that it has not answered. */
  readonly calls = new OutgoingCalls<PendingRequest>();
  /** How many of them are writes. */
  writesInFlight = 0;
  /** How many of these it must answer promptly. */
  #promptWrites = 0;
  /** How many of them are watches that it serves. It owes no answer to them. */
  watches = 0;
  /** How many requests it has answered. */
  reads = 0;
  writes = 0;
  /** Until the node reports its state again. */
  #lost: LostConnection | null = null;

  constructor(id: number, silence: NodeSilence) {
    this.id = id;
    this.silence = silence;
  }

  get timeoutMs(): number {
    return this.silence.timeoutMs;
  }

  connect(welcome: Welcome, now: number): void {
    this.connected = true;
    this.fresh = true;
    this.doubted = false;
    this.leavesReads = false;
    this.leavesWrites = false;
    this.patience = 1;
    this.bypassedAt = -Infinity;
    this.state = null;
    this.heard = now;
    this.silence.connected(now);
    this.calls.connected(welcome);
  }

  /** Forgets the state that it reported: a new process may answer at its address. */
  disconnect(): LostConnection {
    this.#lost ??= { incarnation: this.state?.incarnation, hasNodeSurvived: false };
    this.connected = false;
    this.fresh = false;
    this.state = null;
    return this.#lost;
  }

  hear(state: NodeState, now: number): void {
    if (this.#lost !== null)
      this.#lost.hasNodeSurvived = this.#lost.incarnation === state.incarnation;
    this.#lost = null;
    this.heard = now;
    this.silence.heard(true, now);
    this.state = state;
    this.doubted = false;
  }

  /** Adds the request to the node's batch, which is sent at the end of the event. */
  send(pending: PendingRequest, now: number, nextId: NextId): void {
    pending.node = this;
    pending.attempts += 1;
    pending.askedAt = now;
    pending.sentAt = now;
    pending.id = this.calls.start(pending, frameFor(pending, now), now, nextId);
    if (pending.type === 'write') this.writesInFlight += 1;
    if (pending.isPromptWrite) {
      this.#promptWrites += 1;
      pending.client.writes.sent += 1;
      pending.client.writes.sentBytes += pending.bytes;
      this.writesOwedSince = Math.min(this.writesOwedSince, now);
    } else if (pending.type !== 'write') {
      this.readsOwedSince = Math.min(this.readsOwedSince, now);
    }
  }

  /**
   * The request is no longer in flight here. `isAnswered`: false if it was taken back, cancelled or timed out. Then a node
   * that has begun its answer is told to stop.
   */
  end(pending: PendingRequest, isAnswered = false): void {
    if (!isAnswered && pending.isServed) this.calls.cancel(pending.id);
    if (isAnswered) this.calls.end(pending.id, pending);
    else this.calls.withdraw(pending.id, pending);
    pending.node = null;
    if (pending.type === 'write') this.writesInFlight -= 1;
    if (pending.isPromptWrite) {
      this.#promptWrites -= 1;
      pending.client.writes.sent -= 1;
      pending.client.writes.sentBytes -= pending.bytes;
    }
    if (this.#promptWrites === 0) this.writesOwedSince = Infinity;
    if (pending.isWatch && pending.isServed) this.watches -= 1;
    if (!this.#owesReads) this.readsOwedSince = Infinity;
  }

  get #owesReads(): boolean {
    return this.calls.open.size > this.writesInFlight + this.watches;
  }

  /** It has sent a message of a long answer or of a watch. */
  serves(pending: PendingRequest, now: number): void {
    if (pending.isWatch && !pending.isServed) {
      this.watches += 1;
      if (!this.#owesReads) this.readsOwedSince = Infinity;
    }
    pending.askedAt = pending.isWatch ? Infinity : now;
    pending.isServed = true;
    pending.losses = null;
  }

  /** It answered a request, or sent a message of an answer, so its other requests are not late yet. */
  answered(isWrite: boolean, now: number): void {
    if (isWrite) {
      this.leavesWrites = false;
      if (this.writesOwedSince !== Infinity) this.writesOwedSince = now;
    } else {
      this.leavesReads = false;
      if (this.readsOwedSince !== Infinity) this.readsOwedSince = now;
    }
  }

  /** A long message is arriving, and all other answers wait behind it. */
  receiving(now: number): void {
    if (this.writesOwedSince !== Infinity) this.writesOwedSince = now;
    if (this.readsOwedSince !== Infinity) this.readsOwedSince = now;
  }

  /** Requests without an answer. The first message answers a watch. */
  get inFlight(): number {
    return this.calls.unanswered;
  }
}
