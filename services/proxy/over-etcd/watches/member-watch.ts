/** The router's side of one watch: how far it is, its flow control, and the messages that wait for its client. */
import { decode } from '#core/protobuf/index.js';
import { emptyReply, NO_BYTES, Outcome, type Request } from '#core/envelope/frames.js';
import { Position, WatchCreateRequest, WatchRequest } from '#proto/generated/messages.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import { WatchMessage, type EventMessage } from './messages.js';
import type { Outbox } from './outbox.js';
import type { WatchPorts } from './ports.js';

/** etcd's filters NOPUT and NODELETE. It ignores other numbers. */
export const ALL_FILTERS = [0, 1];
/** A queue accepts no further message at either limit. */
const QUEUED_MESSAGES_MAX = 1_024;
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** A client that does not read keeps its queue for this long. */
const STALL_MS_MAX = 2_000;

/** Which events a watch gets. */
export type Selection = Pick<WatchCreateRequest, 'key' | 'rangeEnd' | 'filters' | 'prevKv'>;

export class MemberWatch {
  /** The id of the router's request. */
  readonly id: number;
  readonly selection: Selection;
  /** Names the connection of its client. */
  readonly connection: string;
  readonly #ports: WatchPorts;
  readonly #outbox: Outbox;
  /** The newest revision that the client could know when it sent the request. */
  readonly #knownRevision: number;
  /** `resumed`: the watch began in an earlier request. `confirmed`: this request has got its first message. */
  #state: 'new' | 'resumed' | 'confirmed';
  /** How many more messages the router accepts. */
  #credit: number;
  #nextRevision: number;
  #reportedRevision = 0;
  #wantsProgress = false;
  readonly #queue: EventMessage[] = [];
  #queuedBytes = 0;
  #stalledSince: number | null = null;

  /** Throws a `MalformedMessage` if the request's payload or position can't be decoded. */
  constructor(
    { id, payload, position, credit, caller }: Request,
    ports: WatchPorts,
    outbox: Outbox,
  ) {
    const { key, rangeEnd, filters, prevKv, startRevision } =
      decode(WatchRequest, payload).createRequest ?? decode(WatchCreateRequest, NO_BYTES);
    const resumeRevision = decode(Position, position ?? NO_BYTES).revision;
    this.id = id;
    this.selection = {
      // As in etcd, an empty key stands for the smallest key.
      key: key || '\0',
      rangeEnd,
      filters: ALL_FILTERS.filter((filter) => filters.includes(filter)),
      prevKv,
    };
    this.#ports = ports;
    this.#outbox = outbox;
    this.connection = caller?.connection ?? '';
    this.#knownRevision = ports.seen().seenRevision;
    this.#state = resumeRevision > 0 ? 'resumed' : 'new';
    // In the first request of a watch, a credit of 0 turns flow control off.
    this.#credit = credit === 0 ? Infinity : credit;
    this.#nextRevision = resumeRevision || startRevision;
  }

  /** All earlier events are sent or queued. Before `startAfter`, 0 means "from now on", as on the wire. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /** The router knows that the watch has all events up to this revision. */
  get reportedRevision(): number {
    return this.#reportedRevision;
  }

  get isNew(): boolean {
    return this.#state === 'new';
  }

  /** With credit, the queue is empty. */
  get hasCredit(): boolean {
    return this.#credit > 0;
  }

  /** Whether a message about the progress is requested, and may be sent. */
  get awaitsProgress(): boolean {
    return this.#wantsProgress && this.hasCredit && this.#state === 'confirmed';
  }

  /**
   * Sets the start of a watch that names no start revision. The watch gets no event that its client may know, even if
   * the member lags.
   */
  startAfter(revision: number): void {
    this.#nextRevision ||= Math.max(revision, this.#knownRevision) + 1;
  }

  /** Sends the first message, once. `revision` is that of the member. */
  confirm(revision: number): void {
    if (this.#state === 'confirmed') return;
    this.#sendPosition(revision, Math.max(revision, this.#knownRevision), /* isResponse */ false);
    this.#state = 'confirmed';
  }

  /** Sends or queues the next events. Returns false, and changes nothing, if the queue is full. */
  offer(message: EventMessage): boolean {
    if (this.hasCredit) this.#send(message);
    else {
      const isFull =
        this.#queue.length >= QUEUED_MESSAGES_MAX || this.#queuedBytes >= QUEUED_BYTES_MAX;
      if (isFull || !message.tryHold(this.#ports.pool)) return false;
      this.#queue.push(message);
      this.#queuedBytes += message.payload.length;
    }
    this.#nextRevision = message.nextRevision;
    return true;
  }

  /** Records that the watch has no further events up to this revision. */
  advance(revision: number): void {
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
  }

  /** Sends the position if it is requested, or if etcd has sent a notification by itself. */
  reportProgress(revision: number, isNotification: boolean): void {
    this.#wantsProgress ||= isNotification;
    if (!this.awaitsProgress) return;
    this.#wantsProgress = false;
    this.#sendPosition(revision, revision, isNotification);
  }

  /** Allows more messages. A credit of 0 asks for a message, even if nothing has changed. */
  grant(credit: number): void {
    if (credit === 0) this.#wantsProgress = true;
    else this.#stalledSince = null;
    this.#credit += credit;
    for (const message of this.#dequeue(this.#credit)) this.#send(message);
  }

  /**
   * Drops the queue if the client has stopped reading, or if other watches need the memory. Returns true in that case,
   * and etcd must send the dropped events again.
   */
  dropIfSlow(nowMs: number, isMemoryNeeded: boolean): boolean {
    const [oldest] = this.#queue;
    if (oldest === undefined) return false;
    this.#stalledSince ??= nowMs;
    if (nowMs - this.#stalledSince < STALL_MS_MAX && !isMemoryNeeded) return false;
    this.#nextRevision = oldest.firstRevision;
    this.dropQueue();
    return true;
  }

  get hasQueue(): boolean {
    return this.#queue.length > 0;
  }

  dropQueue(): void {
    this.#dequeue(Infinity);
  }

  checkInvariants(): void {
    const bytes = sumOf(this.#queue, ({ payload }) => payload.length);
    checkEqual('a watch counts its queued bytes', this.#queuedBytes, bytes);
    check('a watch with credit has no queue', !this.hasCredit || !this.hasQueue);
  }

  #dequeue(count: number): EventMessage[] {
    const messages = this.#queue.splice(0, count);
    for (const message of messages) {
      this.#queuedBytes -= message.payload.length;
      message.release();
    }
    return messages;
  }

  #sendPosition(seenRevision: number, newestRevision: number, isResponse: boolean): void {
    const seen = { ...this.#ports.seen(), seenRevision };
    this.#send(new WatchMessage(this.#nextRevision, seen, { newestRevision, isResponse }));
  }

  #send({ payload, position, nextRevision }: WatchMessage): void {
    const reply = emptyReply(this.id, Outcome.ok);
    reply.more = true;
    // The envelope protocol numbers the first message of a watch 0, and all later ones 1.
    reply.number = this.isNew ? 0 : 1;
    reply.payload = payload;
    reply.position = position;
    this.#reportedRevision = nextRevision - 1;
    this.#credit -= 1;
    this.#outbox.add(this.connection, reply);
  }
}
