/**
 * Checks the requests of one gRPC call before they are decoded, and reports their memory to the port's `RequestMemory`. A
 * small message can decode into many objects, so its length alone is not a safe limit. The grpc-js server and our own
 * HTTP/2 server both use this class.
 */
import { status } from '@grpc/grpc-js';
import { unaryError, type UnaryError } from '../errors.js';
import type { CallStatus } from '../http2/stream.js';
import { hostOf } from '../caller.js';
import { internalError } from '../server/call-boundary.js';
import { decodedBytes, TooComplex, UNCHECKED_BYTES_MAX, type Shape } from './message-cost.js';
import type { HoldingCall, RequestMemory } from './request-memory.js';
import { MalformedMessage } from '../../../core/protobuf/index.js';

export interface RequestLimits {
  readonly memory: RequestMemory;
  /** Returns the structure of a method's requests, or undefined if it is not known. */
  readonly shapeOf: (path: string) => Shape | undefined;
}

/** A message that needs no more memory than this is not counted, because the call itself already needs more. */
export const UNCOUNTED_BYTES_MAX = 4 * 1024;

export class CallMemory implements HoldingCall {
  readonly address: string;
  /** Becomes false when a call with a single request has received that request. It stays true for a stream of requests. */
  isUnfinished = true;
  readonly #limits: RequestLimits;
  readonly #path: string;
  readonly #endCall: (error: UnaryError) => void;
  #bufferedBytes = 0;
  #messageBytes = 0;
  #isReleased = false;

  /** `path` is the gRPC method, and `peer` is the `host:port` of the client. `end` ends the call when it is evicted. */
  constructor(limits: RequestLimits, path: string, peer: string, end: (error: UnaryError) => void) {
    this.address = hostOf(peer);
    this.#limits = limits;
    this.#path = path;
    this.#endCall = end;
  }

  /** Sets how many received bytes are not part of a delivered message yet. */
  buffered(bytes: number): void {
    if (bytes === this.#bufferedBytes) return;
    this.#bufferedBytes = bytes;
    this.#report();
  }

  /**
   * Checks a message, and counts its memory until the call ends, because a handler may keep a view of it. Returns the error
   * status if the message must not be decoded, or else null. The counting may evict this call, even if the result is null.
   */
  admit(message: Buffer): CallStatus | null {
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
    this.#messageBytes += bytes;
    this.#report();
    return null;
  }

  evict(error: UnaryError): void {
    this.#isReleased = true;
    this.#endCall(error);
  }

  /** Stops counting. Call it when the call ends. */
  release(): void {
    if (this.#bufferedBytes + this.#messageBytes > 0) this.#limits.memory.set(this, 0);
    this.#isReleased = true;
  }

  #report(): void {
    if (!this.#isReleased) this.#limits.memory.set(this, this.#bufferedBytes + this.#messageBytes);
  }
}
