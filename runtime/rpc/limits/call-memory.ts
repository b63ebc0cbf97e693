/**
 * Checks the requests of one gRPC call before they are decoded, and counts their memory in the pool `ClientMemory`. A
 * small message can decode into many objects, so its length alone is not a safe limit.
 */
import { status } from '@grpc/grpc-js';
import { unaryError, type UnaryError } from '../errors.js';
import type { CallStatus } from '../http2/stream.js';
import { internalError } from '../server/call-boundary.js';
import {
  decodedBytes,
  TooComplex,
  UNCHECKED_BYTES_MAX,
  type Shape,
} from '#core/admission/message-cost.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import type { Reservation } from '#core/memory/client-memory.js';
import { reserveFor, type PortMemory } from './port-memory.js';

export interface RequestLimits extends PortMemory {
  /** Returns the structure of a method's requests, or undefined if it is not known. */
  readonly shapeOf: (path: string) => Shape | undefined;
}

/** A message that needs no more memory than this is not counted, because the call itself already needs more. */
const UNCOUNTED_BYTES_MAX = 4 * 1024;
/** A large request is stalled if less than this arrives within the stall timeout. */
const PROGRESS_BYTES_MIN = 64 * 1024;

export class CallMemory {
  readonly #limits: RequestLimits;
  readonly #path: string;
  readonly #endCall: (error: UnaryError) => void;
  readonly #reservation: Reservation;
  #bufferedBytes = 0;
  /** The memory of each counted message, with the oldest first, and their sum. */
  readonly #messageSizes: number[] = [];
  #messageBytes = 0;
  /** What the pool has granted for a request that is still arriving. */
  #grantedBytes = 0;
  #stallTimer: NodeJS.Timeout | undefined;
  #isRunning = false;
  #isReleased = false;

  /** `path` is the gRPC method, and `peer` is the `host:port` of the client. `end` ends the call when it is evicted. */
  constructor(limits: RequestLimits, path: string, peer: string, end: (error: UnaryError) => void) {
    this.#limits = limits;
    this.#path = path;
    this.#endCall = end;
    this.#reservation = reserveFor(limits.memory, peer, 'requests', () => this.#evict());
  }

  /**
   * Waits for the memory of the only request of a call, and then calls `proceed`, perhaps at once. `proceed` must not
   * run a handler. The call ends if `receivedBytes` then stops growing while other requests wait.
   */
  expect(bytes: number, receivedBytes: () => number, proceed: () => void): void {
    const { memory, stallTimeoutMs } = this.#limits;
    // A call waits only once, because calls that wait while they hold much memory could deadlock.
    if (this.#grantedBytes > 0) {
      proceed();
      return;
    }
    this.#reservation.wait(Math.min(bytes, memory.grantBytesMax), () => {
      if (this.#isRunning) return;
      this.#grantedBytes = this.#reservation.bytes;
      let lastBytes = receivedBytes();
      clearInterval(this.#stallTimer);
      this.#stallTimer = setInterval(() => {
        const isStalled = receivedBytes() - lastBytes < PROGRESS_BYTES_MIN;
        lastBytes = receivedBytes();
        if (isStalled && memory.isShortOf('requests')) this.#evict();
      }, stallTimeoutMs).unref();
      proceed();
    });
  }

  /** Sets how many received bytes are not part of a delivered message yet. */
  buffered(bytes: number): void {
    if (bytes === this.#bufferedBytes) return;
    this.#bufferedBytes = bytes;
    this.#report();
  }

  /**
   * Checks a message, and counts its memory. Returns the error status if the message must not be decoded, or else null.
   * Of the earlier messages, only the `unreadCount` that the handler has not taken stay counted.
   */
  admit(message: Buffer, unreadCount = 0): CallStatus | null {
    if (message.length <= UNCHECKED_BYTES_MAX) return null;
    let bytes = message.length;
    try {
      const shape = this.#limits.shapeOf(this.#path);
      if (shape !== undefined) bytes += decodedBytes(shape, message);
    } catch (error) {
      if (error instanceof MalformedMessage)
        return { code: status.INTERNAL, details: 'Error deserializing request' };
      if (!(error instanceof TooComplex)) return internalError(this.#path, error);
      return unaryError({ code: 'too-large', outcome: 'refused', message: error.message });
    }
    if (bytes <= UNCOUNTED_BYTES_MAX) return null;
    while (this.#messageSizes.length > unreadCount)
      this.#messageBytes -= this.#messageSizes.shift() ?? 0;
    this.#messageSizes.push(bytes);
    this.#messageBytes += bytes;
    // The message has left the buffer, and must not count twice.
    this.#bufferedBytes = Math.max(0, this.#bufferedBytes - message.length);
    this.#report();
    return this.#reservation.bytes === 0 ? this.#overloaded() : null;
  }

  /** Call it when the handler gets the only request of the call. From then on, the request may have had an effect. */
  markRunning(): void {
    this.#isRunning = true;
    this.#grantedBytes = 0;
    clearInterval(this.#stallTimer);
    this.#report();
  }

  /** Stops counting and waiting. Call it when the call ends. */
  release(): void {
    this.#isReleased = true;
    clearInterval(this.#stallTimer);
    this.#reservation.release();
  }

  #evict(): void {
    if (this.#isReleased) return;
    this.release();
    this.#endCall(this.#overloaded());
  }

  #overloaded(): UnaryError {
    const outcome = this.#isRunning ? 'unknown' : 'not-done';
    return unaryError({ code: 'overloaded', outcome, message: this.#limits.memory.shortageText });
  }

  #report(): void {
    this.#reservation.resize(
      Math.max(this.#grantedBytes, this.#bufferedBytes + this.#messageBytes),
    );
  }
}
