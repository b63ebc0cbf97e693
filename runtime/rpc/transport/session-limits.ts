/** The limits of one HTTP/2 connection. The fast path and grpc-js (`SessionGuard`) both enforce them. */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Budget } from './budget.js';

export interface SessionLimits {
  /** Time limit from the preface to the client's SETTINGS. */
  readonly settingsTimeoutMs: number;
  /** Time limit from the start of the connection to its first call. */
  readonly firstCallTimeoutMs: number;
  /** Maximum size of a request's headers in bytes, counted as in RFC 9113, 6.5.2. */
  readonly headerListBytesMax: number;
  /** The flow-control window for received data, of a stream and of the connection. */
  readonly windowBytes: number;
  /** A stream is ended if its reader takes none of the pending data for this time. */
  readonly stalledReaderMs: number;
}

/** How long a caller may take to end its half of the stream after it has the answer, ms. */
export const HALF_CLOSED_MS = 1_000;
/** PING and SETTINGS frames. gRPC clients send a PING for each measurement of a busy link, and every 10 s. */
const CONTROL_BURST = 500;
const CONTROL_PER_SECOND = 50;
/**
 * Limits calls that are reset by the caller (CVE-2023-44487), because each costs up to 2 ms. Honest clients reset calls
 * when a deadline expires: a few at a time, or all calls of a connection at once. These are at most 128.
 */
const RESET_BURST = 160;
const RESETS_PER_SECOND = 30;
/**
 * One PING for this many sent bytes, or for each answered call, is a measurement of the link and not a flood: Go clients may send one
 * after each answer and each event of a watch. The answer to a PING itself has 17 bytes.
 */
const BYTES_PER_CONTROL = 64;

/** The texts of a GOAWAY. */
export const REASONS = {
  // gRPC clients know this text, and send fewer PINGs after it.
  pings: 'too_many_pings',
  resets: 'too many calls were reset before they were answered; give them longer deadlines',
  noSettings: ({ settingsTimeoutMs }: SessionLimits) =>
    `no SETTINGS came within ${settingsTimeoutMs} ms of the preface`,
  noCall: ({ firstCallTimeoutMs }: SessionLimits) =>
    `no call came within ${firstCallTimeoutMs} ms; connect again when there is one`,
} as const;

/** Limits the rate of frames that cost the server work, and bring the client no answer. */
export class FrameBudget {
  readonly #control = new Budget(CONTROL_BURST, CONTROL_PER_SECOND, performance.now());
  readonly #resets = new Budget(RESET_BURST, RESETS_PER_SECOND, performance.now());
  /** The value of `bytesWritten` when the budget was last refilled. */
  #sentAtRefill = 0;

  answered(): void {
    this.#control.earn();
  }

  allowsReset(): boolean {
    return this.#resets.spend(performance.now());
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
