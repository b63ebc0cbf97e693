/**
 * The limits of one HTTP/2 connection, which Node calls a session. They protect a server from clients that stop reading
 * or flood it with frames. Our own HTTP/2 (`ServerConnection`) and grpc-js (`SessionGuard`) both enforce them with the
 * classes here.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { TokenBucket } from './token-bucket.js';
import { UNSENT_BYTES_COUNTED_MAX, type ConnectionMemory } from './connection-memory.js';

export interface SessionLimits {
  /** Maximum size of a request's headers in bytes, counted as in RFC 9113, 6.5.2. */
  readonly headerListBytesMax: number;
  /** The flow-control window for received data, of a stream and of the connection. */
  readonly windowBytes: number;
  /** A reader is stalled if it takes none of the pending data for this time. */
  readonly stalledReaderMs: number;
}

/** What a connection needs from its port. */
export interface SessionPort {
  readonly memory: ConnectionMemory;
  /** Returns true if the streams of stalled readers must end, because other calls need their memory. */
  isShortOfMemory(): boolean;
  /** Reports that the connection was closed because the client broke a rule. */
  reportAbuse(reason: string): void;
}

/**
 * Counts the unsent bytes of one connection's stalled streams, in periodic checks. A client that is only paused also
 * looks stalled, so these streams stay open while there is enough memory.
 */
export class StalledStreams {
  readonly #port: SessionPort;
  #reportedBytes = 0;
  #bytesInThisCheck = 0;

  constructor(port: SessionPort) {
    this.#port = port;
  }

  /** Call it for each stalled stream in a check. Returns whether that stream must end. */
  mustEnd(unsentBytes: number): boolean {
    const isLarge = unsentBytes > UNSENT_BYTES_COUNTED_MAX;
    if (isLarge) this.#bytesInThisCheck += unsentBytes;
    return (isLarge && this.#port.memory.hasTooManyStalled) || this.#port.isShortOfMemory();
  }

  /** Reports the total of this check to the port. Call it after each check, and when the connection has closed. */
  finishCheck(): void {
    this.#port.memory.addStalled(this.#bytesInThisCheck - this.#reportedBytes);
    [this.#reportedBytes, this.#bytesInThisCheck] = [this.#bytesInThisCheck, 0];
  }
}

/** How long a caller may take to end its half of the stream after it has the answer. */
export const HALF_CLOSED_MS = 1_000;
/** The allowed rate of PING and SETTINGS frames. gRPC clients send a PING for each measurement of a busy link, and every 10 s. */
const CONTROL_BURST = 500;
const CONTROL_PER_SECOND = 50;
/**
 * One PING for this many sent bytes, or for each answered call, is a measurement of the link and not a flood: Go clients may send one
 * after each answer and each event of a watch. The answer to a PING itself has 17 bytes, and the shortest message 14.
 */
const BYTES_PER_CONTROL = 30;

/** The text of a GOAWAY. gRPC clients know it, and send fewer PINGs after it. */
export const TOO_MANY_PINGS = 'too_many_pings';

/** Limits the rate of frames that cost the server work, and bring the client no answer. */
export class FrameBudget {
  readonly #control = new TokenBucket(CONTROL_BURST, CONTROL_PER_SECOND, performance.now());
  /** The value of `bytesWritten` when the budget was last refilled. */
  #sentAtRefill = 0;

  /** Allows one more control frame, because the server has answered a call. */
  creditAnswer(): void {
    this.#control.earn();
  }

  /** Counts one control frame. Returns false if the client has sent too many. */
  allowsControl(socket: Socket): boolean {
    if (this.#control.spend(performance.now())) return true;
    const sent = socket.bytesWritten;
    if (sent - this.#sentAtRefill <= CONTROL_BURST * BYTES_PER_CONTROL) return false;
    this.#sentAtRefill = sent;
    this.#control.refill();
    return true;
  }
}
