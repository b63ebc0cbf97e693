/**
 * Takes the frames of one envelope stream through the admission, at a node and at a proxy. After the admission, each
 * request has a known kind, an id of its own and a checked size, and each credit or cancellation belongs to an open
 * call.
 *
 * A request keeps its place in the fair queue until its first reply, also if its client has hung up. Credits,
 * cancellations and pings never wait. These control frames are counted: a client that sends more control frames than
 * its calls justify loses its connection (control-frame-budget.ts).
 */
import { check, checkEqual, sumOf } from '../invariants/checks.js';
import { METHODS, methodWithNumber } from '../api/methods.js';
import {
  ANONYMOUS,
  awaitsReply,
  copyRequest,
  countedRequestBytes,
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../envelope/frames.js';
import { asAdmitted, laneOfKind, type Admission, type Admitted } from './admission.js';
import { ControlFrameBudget } from './control-frame-budget.js';
import { ABANDONED_REQUEST_MS, type Ticket } from './fair-queue.js';

export interface StreamAdmissionPorts {
  /** The time in ms, from any monotonic clock. */
  now(): number;
  /** Calls `run` in a later event, after `ms`. */
  after(ms: number, run: () => void): void;
  /** Passes frames on. Their replies must come to `onReplies`. */
  admit(frames: Admitted<readonly Request[]>): void;
  /** Answers a request that was not passed on. This reply must not come to `onReplies`. */
  refuse(reply: Reply): void;
  /** Closes the connection, and with it this admission. */
  onAbuse(reason: string): void;
  /** Called once after `close`. The node or the router can now drop what it has left of the connection. */
  onEnded(): void;
}

export interface StreamSender {
  /** Names the TCP connection, which may have several streams. */
  readonly connection: string;
  /**
   * True if the sender is a proxy, which has queued its clients' requests itself. No client of a proxy may make the
   * other clients wait, or get their shared stream closed.
   */
  readonly isProxy: boolean;
}

/** A call without any reply so far. Its first reply ends it, or makes it a *streaming* call if more will follow. */
interface UnansweredCall extends Pick<Request, 'caller' | 'method'> {
  /** Its place in the fair queue. */
  readonly ticket: Ticket | null;
  readonly bytes: number;
  /** A request that is cancelled while it waits is answered in its turn, so that cancellations can't flood. */
  isCancelled?: boolean;
}

type UnansweredState =
  /** A ping, or a request of a proxy. It is passed on at once, without a ticket. */
  | 'bypassed-queue'
  /** The request waits in the fair queue. The node or the router does not know it yet. */
  | 'waiting'
  /** The request has had its turn, and keeps its place in the fair queue. */
  | 'in-progress';

function stateOf({ ticket }: UnansweredCall): UnansweredState {
  if (ticket === null) return 'bypassed-queue';
  return ticket.isWaiting ? 'waiting' : 'in-progress';
}

/** Whether a frame is taken from the budget for control frames. */
type FrameCost = 'free' | 'counted';

/** The size of one chunk from a socket. */
const PINNED_BYTES_MAX = 64 * 1024;
/** The estimated memory of an unanswered request without its payload. */
const REQUEST_OVERHEAD_BYTES = 1024;
const ABUSE =
  'too many credits, cancellations, pings or invalid frames; send them only for open calls';
const KINDS: ReadonlySet<number> = new Set(Object.values(RequestKind));
const WITHOUT_TICKET: UnansweredCall = { ticket: null, bytes: 0, method: 0 };

export class StreamAdmission {
  /** The memory of the unanswered requests. The transport must count this memory in the pool. */
  unansweredBytes = 0;
  readonly #admission: Admission;
  readonly #sender: StreamSender;
  readonly #ports: StreamAdmissionPorts;
  readonly #unanswered = new Map<number, UnansweredCall>();
  /** The ids of the calls that have had a message, and no result yet. */
  readonly #streaming = new Set<number>();
  readonly #budget: ControlFrameBudget;
  #waitingCount = 0;
  /** Whether the requests go to the share of the clients without a login (see `#takeTicket`). */
  #lacksLogin = false;
  /** While `closing`, the client is gone, but some of its requests are still in progress. */
  #state: 'open' | 'closing' | 'ended' = 'open';
  /** The frames that will be passed on together. */
  #batch: Request[] = [];

  constructor(admission: Admission, sender: StreamSender, ports: StreamAdmissionPorts) {
    this.#admission = admission;
    this.#sender = sender;
    this.#ports = ports;
    this.#budget = new ControlFrameBudget(ports);
  }

  get unansweredCount(): number {
    return this.#unanswered.size;
  }

  /** Whether requests wait in the fair queue. */
  get hasWaiting(): boolean {
    return this.#waitingCount > 0;
  }

  /**
   * The limit for pings, and for credits and cancellations of earlier calls, in one message. A message with more is
   * certainly an abuse.
   */
  get controlFramesMax(): number {
    return this.#sender.isProxy ? Infinity : this.#budget.framesMax + this.#streaming.size;
  }

  /** Takes the frames of one message. Their callers must be what the connection proves. */
  receive(frames: readonly Request[]): void {
    let idsWithFreeFrame: Set<number> | undefined;
    for (const frame of frames) {
      let cost: FrameCost;
      if (awaitsReply(frame.kind)) {
        cost = this.#openCall(frame);
      } else {
        idsWithFreeFrame ??= new Set();
        cost = this.#handleControlFrame(frame, idsWithFreeFrame);
      }

      if (cost === 'free' || this.#sender.isProxy) continue;
      if (!this.#budget.trySpend()) {
        this.#ports.onAbuse(ABUSE);
        return;
      }
    }
    this.#flush();
  }

  onReplies(replies: readonly Reply[]): void {
    for (const reply of replies) {
      const { id, more } = reply;
      const call = this.#unanswered.get(id);
      if (call !== undefined) this.#markAnswered(id, call, reply);
      if (!more) this.#streaming.delete(id);
      else if (call !== undefined) this.#streaming.add(id);
      if (more) this.#budget.earn(this.#openCallCount);
    }

    if (this.#state === 'closing' && this.#unanswered.size === 0)
      this.#ports.after(0, () => this.#end());
  }

  /**
   * Call this method when the connection has closed. It drops the requests that were not passed on, and cancels the
   * others. Replies must still come to `onReplies` until `onEnded`, because a write may be too far on its way to be
   * cancelled.
   */
  close(): void {
    const unsent = this.#batch.splice(0).filter(({ kind }) => awaitsReply(kind));
    const unsentIds = new Set(unsent.map(({ id }) => id));
    for (const [id, call] of this.#unanswered) {
      const isInProgress = stateOf(call) === 'in-progress' && !unsentIds.has(id);
      if (isInProgress) this.#batch.push(emptyRequest(id, RequestKind.cancel));
      else this.#markAnswered(id, call);
    }

    if (this.#unanswered.size === 0) {
      this.#end();
      return;
    }

    this.#state = 'closing';
    this.#ports.after(ABANDONED_REQUEST_MS, () => this.#end());
    this.#flush();
  }

  /** The number of calls that were passed on, and have no result yet. */
  get admittedCount(): number {
    return this.#unanswered.size - this.#waitingCount + this.#streaming.size;
  }

  /** The places of this stream in the fair queue. */
  get tickets(): Ticket[] {
    const tickets = [...this.#unanswered.values()].map(({ ticket }) => ticket);
    return tickets.filter((ticket) => ticket !== null);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  checkInvariants(): void {
    const bytes = sumOf(this.#unanswered.values(), (call) => call.bytes);
    const waiting = this.tickets.filter(({ isWaiting }) => isWaiting);
    checkEqual('a stream counts its unanswered bytes', this.unansweredBytes, bytes);
    checkEqual('a stream counts its waiting requests', this.#waitingCount, waiting.length);
    check('a closed stream has no waiting request', this.isOpen || waiting.length === 0);
    checkEqual('admitted frames are passed on in the same event', this.#batch.length, 0);
    for (const id of this.#streaming)
      check('a call with a message counts as answered', !this.#unanswered.has(id));
  }

  checkAtRest(): void {
    check('a closed stream has ended', this.#state !== 'closing');
    checkEqual('each request of a stream is answered', this.#unanswered.size, 0);
  }

  #end(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    for (const [id, call] of this.#unanswered) this.#markAnswered(id, call);
    this.#ports.onEnded();
  }

  /** Opens a call, or refuses it. A refused request and a ping count as control frames. */
  #openCall(request: Request): FrameCost {
    const { id, kind, payload, position } = request;
    if (this.#unanswered.has(id) || this.#streaming.has(id)) {
      const text = `request ${id} of this connection is still open; give each request a new id`;
      this.#ports.refuse(failure(id, Outcome.refused, 'invalid', text));
      return 'counted';
    }
    if (!KINDS.has(kind)) {
      const text = `request kind ${kind} is unknown here; use a client of this version`;
      this.#ports.refuse(failure(id, Outcome.refused, 'unimplemented', text));
      return 'counted';
    }

    // A position has the same size limit as a payload. If it is too long, `measure` refuses it with the usual error.
    const isPositionTooLong = position !== undefined && position.length > this.#admission.bytesMax;
    const size = this.#admission.measure(pathOf(request), isPositionTooLong ? position : payload);
    if (typeof size !== 'number') {
      this.#ports.refuse(failure(id, Outcome.refused, size.code, size.message));
      return 'counted';
    }

    if (kind === RequestKind.ping || this.#sender.isProxy) {
      this.#unanswered.set(id, WITHOUT_TICKET);
      this.#batch.push(request);
    } else {
      const tokenAndPositionBytes = countedRequestBytes(request) - payload.length;
      this.#enterQueue(request, size + tokenAndPositionBytes);
    }
    return kind === RequestKind.ping ? 'counted' : 'free';
  }

  #enterQueue(request: Request, size: number): void {
    const { id, method, caller = ANONYMOUS } = request;
    const ticket = this.#takeTicket(request, size);
    const call = { ticket, caller, method, bytes: REQUEST_OVERHEAD_BYTES + size };
    this.#unanswered.set(id, call);
    this.unansweredBytes += call.bytes;
    this.#budget.earn(this.#openCallCount);

    if (!ticket.isWaiting) {
      this.#batch.push(wouldPinMessage(request) ? copyRequest(request) : request);
      return;
    }

    this.#waitingCount += 1;
    // A closure here would keep the request, and so its whole message.
    ticket.onTurn = this.#takeTurn.bind(this, copyRequest(request), call, this.#ports.now());
  }

  /**
   * Each address has a *share* of the fair queue, but all addresses that lack a login have one share together. A stream
   * changes its share only while none of its requests waits. Otherwise its writes could change their order:
   * 1. The address lacks a login, so write A waits in the common share.
   * 2. Another request of the address succeeds, so the address has its own share again.
   * 3. Write B finds room in that share, and overtakes A.
   */
  #takeTicket({ kind, caller = ANONYMOUS }: Request, size: number): Ticket {
    if (!this.hasWaiting) this.#lacksLogin = this.#admission.lacksLogin(caller);

    const { connection } = this.#sender;
    return this.#admission.enter(laneOfKind(kind), caller, size, connection, this.#lacksLogin);
  }

  /** Passes on a request whose wait has ended, with the rest of its timeout. */
  #takeTurn(request: Request, call: UnansweredCall, arrivedAt: number): void {
    const { id, timeoutMs } = request;
    this.#waitingCount -= 1;

    // A timeout of 0 stands for the default of the server.
    if (timeoutMs > 0) request.timeoutMs = Math.ceil(timeoutMs - (this.#ports.now() - arrivedAt));
    const hasTimedOut = timeoutMs > 0 && request.timeoutMs <= 0;
    if (hasTimedOut || call.isCancelled === true) {
      const text = 'the request waited behind others of its address, and was not sent';
      this.#markAnswered(id, call);
      this.#ports.refuse(failure(id, Outcome.notDone, hasTimedOut ? 'timeout' : 'cancelled', text));
      return;
    }

    this.#batch.push(request);
    if (this.#batch.length === 1) this.#admission.queue.afterTurns(() => this.#flush());
  }

  /** Handles a credit or a cancellation. In each message, only the first such frame for each streaming call is free. */
  #handleControlFrame(frame: Request, idsWithFreeFrame: Set<number>): FrameCost {
    const { id, kind } = frame;
    const call = this.#unanswered.get(id);
    const isStreaming = this.#streaming.has(id);
    if (call !== undefined && stateOf(call) === 'waiting') {
      if (kind === RequestKind.cancel) call.isCancelled = true;
    } else if (isStreaming || call !== undefined) {
      this.#batch.push(frame);
    }

    if (!isStreaming || idsWithFreeFrame.has(id)) return 'counted';
    idsWithFreeFrame.add(id);
    return 'free';
  }

  #flush(): void {
    const batch = this.#batch;
    this.#batch = [];
    if (batch.length > 0) this.#ports.admit(asAdmitted(batch));
  }

  get #openCallCount(): number {
    return this.#unanswered.size + this.#streaming.size;
  }

  #markAnswered(id: number, call: UnansweredCall, reply?: Reply): void {
    const { ticket, bytes, method, caller = ANONYMOUS } = call;
    this.#unanswered.delete(id);
    this.unansweredBytes -= bytes;
    if (stateOf(call) === 'waiting') this.#waitingCount -= 1;
    ticket?.leave();

    if (ticket === null || reply === undefined) return;
    if (reply.outcome === Outcome.ok) this.#admission.recordSuccess(caller, method);
    else this.#admission.recordFailure(caller, reply);
  }
}

/**
 * The bytes of a request are views into the received message. They keep that whole message in memory, and no limit
 * counts that memory. A login may wait for minutes.
 */
function wouldPinMessage({ kind, payload, position }: Request): boolean {
  return (
    kind === RequestKind.login ||
    position !== undefined ||
    payload.buffer.byteLength > payload.length + PINNED_BYTES_MAX
  );
}

/** Returns the gRPC method as which the payload will be decoded, or '' if there is none. */
export function pathOf({ kind, method }: Request): string {
  return (kind === RequestKind.watch ? METHODS.Watch : methodWithNumber(method))?.path ?? '';
}
