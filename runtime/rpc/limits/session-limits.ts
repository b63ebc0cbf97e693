/** The limits of one HTTP/2 connection. The fast path and grpc-js (`SessionGuard`) both enforce them. */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Budget } from './token-bucket.js';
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
  /** True: the streams of stalled readers are ended, because others need their memory. */
  isShortOfMemory(): boolean;
  /** Reports that the connection was closed because the client broke a rule. */
  cut(why: string): void;
}

/** The stalled readers of one connection. A paused client is one too, so they keep their streams while there is room. */
export class StalledStreams {
  readonly #port: SessionPort;
  #counted = 0;
  #found = 0;

  constructor(port: SessionPort) {
    this.#port = port;
  }

  /** Call it for each stalled stream in a check. Returns whether that stream must end. */
  mustEnd(unsentBytes: number): boolean {
    const isLarge = unsentBytes > UNSENT_BYTES_COUNTED_MAX;
    if (isLarge) this.#found += unsentBytes;
    return (isLarge && this.#port.memory.hasTooManyStalled) || this.#port.isShortOfMemory();
  }

  /** Call it after each check, and when the connection has closed. */
  checked(): void {
    this.#port.memory.addStalled(this.#found - this.#counted);
    [this.#counted, this.#found] = [this.#found, 0];
  }
}

/** How long a caller may take to end its half of the stream after it has the answer, ms. */
export const HALF_CLOSED_MS = 1_000;
/** PING and SETTINGS frames. gRPC clients send a PING for each measurement of a busy link, and every 10 s. */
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
  readonly #control = new Budget(CONTROL_BURST, CONTROL_PER_SECOND, performance.now());
  /** The value of `bytesWritten` when the budget was last refilled. */
  #sentAtRefill = 0;

  answered(): void {
    this.#control.earn();
  }

  allowsControl(socket: Socket): boolean {
    if (this.#control.spend(performance.now())) return true;
    const sent = socket.bytesWritten;
    if (sent - this.#sentAtRefill <= CONTROL_BURST * BYTES_PER_CONTROL) return false;
    this.#sentAtRefill = sent;
    this.#control.refill();
    return true;
  }
}
