/**
 * Takes the frames of one session stream through the admission, at a node and at a proxy. Behind it, each request has
 * a known kind, an id of its own and a checked size, and each credit or cancellation belongs to an open call.
 *
 * Credits, cancellations and pings never wait. They are counted: a client that sends more of them than its calls
 * explain loses its connection.
 */
import { METHODS, methodWithNumber } from '../api/methods.js';
import { TokenBucket } from '../collections/token-bucket.js';
import {
  awaitsReply,
  copyRequest,
  countsTowardRequestsMax,
  failure,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../session/frames.js';
import { asAdmitted, type Admission, type Admitted, type Applicant } from './admission.js';
import { ROUND_COST } from './turns.js';

export interface SessionAdmissionPorts {
  /** Passes frames on. Their replies must come to `onReplies`. */
  admit(frames: Admitted<readonly Request[]>): void;
  /** Answers a request that was not passed on. This reply must not come to `onReplies`. */
  refuse(reply: Reply): void;
  /** Closes the connection, and with it this admission. */
  onAbuse(reason: string): void;
  /** `hasDeferred` has become false. */
  onCaughtUp?(): void;
}

export interface SessionSender {
  /** Names the TCP connection, which may have several streams. */
  readonly connection: string;
  /** A proxy has admitted its clients itself. None of them may make the others wait, or close their stream. */
  readonly isProxy: boolean;
}

/** Each request and each message explains a credit and a cancellation, which may cross the end of the call. */
const FRAMES_PER_MESSAGE = 2;
/** Calls that have ended explain at most this many, so that a client cannot save up for a flood. */
const SAVED_FRAMES_MAX = 32_768;
/** The frames that need no explanation, such as pings. */
const FRAME_BURST = 1_000;
const FRAMES_PER_SECOND = 100;
/** A message is handled in parts of this cost, so that the connections of an address take turns within a round. */
const PART_COST = ROUND_COST / 4;
/** The size of one chunk from a socket. */
const PINNED_BYTES_MAX = 64 * 1024;
const ABUSE =
  'too many credits, cancellations, pings or invalid frames; send them only for open calls';
const KINDS: ReadonlySet<number> = new Set(Object.values(RequestKind));

export class SessionAdmission {
  readonly #admission: Admission;
  readonly #sender: SessionSender;
  readonly #ports: SessionAdmissionPorts;
  /** The ids of the calls without any reply, and of those that have had a message. */
  readonly #unanswered = new Set<number>();
  readonly #streaming = new Set<number>();
  /** The unanswered calls of callers that are not verified, and those of them that are not passed on yet. */
  readonly #applicants = new Map<number, Applicant>();
  readonly #waiting = new Set<number>();
  readonly #unexplainedFrames: TokenBucket;
  #explainedFrames = 0;
  /** The frames that wait for their turn, and the function that ends this wait. */
  #deferred: readonly Request[] = [];
  #endWait: (() => void) | null = null;
  /** The frames that `#handle` will pass on together. It is null outside that method. */
  #batch: Request[] | null = null;

  /** Times are ms, from any monotonic clock. */
  constructor(
    admission: Admission,
    sender: SessionSender,
    ports: SessionAdmissionPorts,
    now: number,
  ) {
    this.#admission = admission;
    this.#sender = sender;
    this.#ports = ports;
    this.#unexplainedFrames = new TokenBucket(FRAME_BURST, FRAMES_PER_SECOND, now);
  }

  get unansweredCount(): number {
    return this.#unanswered.size;
  }

  /** Whether requests wait for their share. The transport must limit how much it reads meanwhile. */
  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether a part of a message waits for its turn. The transport must read no more meanwhile. */
  get hasDeferred(): boolean {
    return this.#deferred.length > 0;
  }

  /** A message with more credits, cancellations and pings for earlier calls is certainly an abuse. */
  get controlFramesMax(): number {
    return this.#sender.isProxy
      ? Infinity
      : FRAME_BURST + this.#explainedFrames + this.#streaming.size;
  }

  /** Takes the frames of one message. Their callers must be what the connection proves. */
  receive(frames: readonly Request[], now: number): void {
    if (this.#sender.isProxy) this.#handle(frames, now);
    else if (this.hasDeferred) this.#deferred = this.#deferred.concat(frames);
    else {
      this.#deferred = frames;
      this.#takeTurns(now);
    }
  }

  #takeTurns(now: number): void {
    const { turns } = this.#admission;
    while (this.hasDeferred) {
      const address = this.#deferred[0]?.caller?.address ?? '';
      const { length, cost } = firstPartOf(this.#deferred, this.#admission);
      if (!turns.tryTake(address, cost)) {
        this.#endWait = turns.wait(address, this.#sender.connection, cost, () => {
          this.#handlePart(length, now);
          this.#takeTurns(now);
          if (!this.hasDeferred) this.#ports.onCaughtUp?.();
        });
        return;
      }
      this.#handlePart(length, now);
    }
  }

  #handlePart(length: number, now: number): void {
    const part = this.#deferred.slice(0, length);
    this.#deferred = this.#deferred.slice(length);
    this.#handle(part, now);
  }

  #handle(frames: readonly Request[], now: number): void {
    const batch: Request[] = (this.#batch = []);
    let steered: Set<number> | undefined;
    for (const frame of frames) {
      const isUseful = awaitsReply(frame.kind)
        ? this.#open(frame)
        : this.#steer(frame, (steered ??= new Set()));
      if (isUseful || this.#sender.isProxy) continue;
      if (this.#explainedFrames > 0) this.#explainedFrames -= 1;
      else if (!this.#unexplainedFrames.tryTake(now)) {
        this.#deferred = [];
        this.#ports.onAbuse(ABUSE);
        return;
      }
    }
    this.#batch = null;
    if (batch.length > 0) this.#ports.admit(asAdmitted(batch));
  }

  onReplies(replies: readonly Reply[]): void {
    for (const { id, more } of replies) {
      if (this.#unanswered.has(id)) {
        this.#markAnswered(id);
        if (more) this.#streaming.add(id);
      } else if (!more) this.#streaming.delete(id);
      if (more) this.#explainFrames();
    }
  }

  close(): void {
    this.#deferred = [];
    this.#endWait?.();
    this.#waiting.clear();
    for (const id of this.#applicants.keys()) this.#markAnswered(id);
  }

  /** Opens a call, or refuses it. Returns false if the frame must be counted. */
  #open(request: Request): boolean {
    const { id, kind, payload, position, caller = {} } = request;
    const isPing = kind === RequestKind.ping;
    if (this.#unanswered.has(id) || this.#streaming.has(id)) {
      const text = `request ${id} of this connection is still open; give each request a new id`;
      this.#ports.refuse(failure(id, Outcome.refused, 'invalid', text));
      return false;
    }
    if (!KINDS.has(kind)) {
      const text = `request kind ${kind} is unknown here; use a client of this version`;
      this.#ports.refuse(failure(id, Outcome.refused, 'unimplemented', text));
      return false;
    }
    const admission = this.#admission;
    const path = pathOf(request);
    const isPositionTooLong = position !== undefined && position.length > admission.bytesMax;
    const problem = admission.checkSize(path, isPositionTooLong ? position : payload);
    if (problem !== null) {
      this.#ports.refuse(failure(id, Outcome.refused, problem.code, problem.message));
      return false;
    }
    this.#unanswered.add(id);
    if (isPing || this.#sender.isProxy) this.#pass(request);
    // A write must not overtake an earlier one that waits.
    else if (this.hasWaiting || !admission.isVerified(caller))
      this.#enter(copyRequest(request), path);
    else this.#pass(wouldPinMessage(request) ? copyRequest(request) : request);
    return !isPing;
  }

  #enter(request: Request, path: string): void {
    const { id, payload, caller } = request;
    const applicant: Applicant = {
      caller: { ...caller, connection: this.#sender.connection },
      path,
      payload,
      admit: () => {
        if (this.#waiting.delete(id)) this.#pass(request);
      },
      refuse: (message) => this.#endWaiting(failure(id, Outcome.notDone, 'overloaded', message)),
    };
    this.#applicants.set(id, applicant);
    this.#waiting.add(id);
    this.#admission.enter(applicant);
  }

  /** Handles a credit or a cancellation. Only the first one of a message for a running stream is not counted. */
  #steer(frame: Request, steered: Set<number>): boolean {
    const { id, kind } = frame;
    const isStreaming = this.#streaming.has(id);
    if (this.#waiting.has(id)) {
      if (kind === RequestKind.cancel)
        this.#endWaiting(failure(id, Outcome.notDone, 'cancelled', 'the request was cancelled'));
    } else if (isStreaming || this.#unanswered.has(id)) this.#pass(frame);
    if (!isStreaming || steered.has(id)) return false;
    steered.add(id);
    return true;
  }

  #pass(frame: Request): void {
    if (countsTowardRequestsMax(frame.kind)) this.#explainFrames();
    if (this.#batch === null) this.#ports.admit(asAdmitted([frame]));
    else this.#batch.push(frame);
  }

  #explainFrames(): void {
    const openCount = this.#unanswered.size + this.#streaming.size;
    if (this.#explainedFrames < SAVED_FRAMES_MAX + openCount * FRAMES_PER_MESSAGE)
      this.#explainedFrames += FRAMES_PER_MESSAGE;
  }

  #endWaiting(reply: Reply): void {
    this.#waiting.delete(reply.id);
    this.#markAnswered(reply.id);
    this.#ports.refuse(reply);
  }

  #markAnswered(id: number): void {
    this.#unanswered.delete(id);
    const applicant = this.#applicants.get(id);
    if (applicant === undefined) return;
    this.#applicants.delete(id);
    this.#admission.leave(applicant);
  }
}

/** The bytes of a request are views, and keep its whole message in memory, where nobody counts it. A login may wait for minutes. */
function wouldPinMessage({ kind, payload, position }: Request): boolean {
  return (
    kind === RequestKind.login ||
    position !== undefined ||
    payload.buffer.byteLength > payload.length + PINNED_BYTES_MAX
  );
}

function firstPartOf(
  frames: readonly Request[],
  admission: Admission,
): { length: number; cost: number } {
  const part = { length: 0, cost: 0 };
  for (const frame of frames) {
    if (part.cost >= PART_COST) break;
    part.length += 1;
    part.cost += awaitsReply(frame.kind) ? admission.costOf(pathOf(frame), frame.payload) : 1;
  }
  return part;
}

/** Returns the gRPC method as which the payload will be decoded, or '' if there is none. */
export function pathOf({ kind, method }: Request): string {
  return (kind === RequestKind.watch ? METHODS.Watch : methodWithNumber(method))?.path ?? '';
}
