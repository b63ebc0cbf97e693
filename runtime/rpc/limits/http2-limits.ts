/**
 * The limits of one HTTP/2 connection. They protect a server from clients that stop reading
 * or flood it with frames. `ServerConnection` enforces them.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { TokenBucket } from '#core/collections/token-bucket.js';
import type { ClientMemory } from '#core/memory/client-memory.js';

export interface FloodLimits {
  /** Maximum size of a request's headers in bytes, counted as in RFC 9113, 6.5.2. */
  readonly headerListBytesMax: number;
  /** The flow-control window for received data, of a stream and of the connection. */
  readonly windowBytes: number;
  /** A stream is stalled if its client makes no progress with a request or a response for this time. */
  readonly stallTimeoutMs: number;
  /** Whether a client that reads nothing keeps its streams while there is enough memory. */
  readonly keepsStalledReaders: boolean;
}

/** The state and the callbacks that a connection gets from the server that accepted it. */
export interface ServerContext {
  readonly memory: ClientMemory;
  /** Reports that the connection was closed because the client broke a rule. */
  reportAbuse(reason: string): void;
}

/** How long a client may keep its half of a stream open after the response is complete. */
export const HALF_CLOSED_TIMEOUT_MS = 1_000;
/**
 * A client makes progress only if it reads at least this fraction of the queued bytes.
 * So a very slow reader cannot hold much memory for long.
 */
export const PROGRESS_FRACTION = 1 / 8;
const FRAME_BURST = 500;
const FRAMES_PER_SECOND = 50;
/**
 * The sent bytes that allow one extra PING. This exceeds the 17 bytes of a PING's ack, so acks alone
 * cannot sustain a flood.
 */
const SENT_BYTES_PER_PING = 30;

/** The standard GOAWAY text that makes gRPC clients lower their PING rate. */
export const TOO_MANY_PINGS = 'too_many_pings';

/**
 * Limits the rate of control frames, such as PING and SETTINGS, with a token bucket: each frame takes one token.
 * Go clients may send a PING after every response to measure the bandwidth. So finished calls and sent
 * bytes add tokens too.
 */
export class ControlFrameLimiter {
  readonly #tokens = new TokenBucket(FRAME_BURST, FRAMES_PER_SECOND, performance.now());
  #bytesWrittenAtRefill = 0;

  addTokenForResponse(): void {
    this.#tokens.addToken();
  }

  /** Counts one control frame. Returns false if the client has sent too many. */
  tryTakeToken(socket: Socket): boolean {
    if (this.#tokens.tryTake(performance.now())) return true;
    // The bucket is empty. Refill it if the server has sent enough data to justify a whole bucket of PINGs.
    const sentBytes = socket.bytesWritten;
    if (sentBytes - this.#bytesWrittenAtRefill <= FRAME_BURST * SENT_BYTES_PER_PING) return false;
    this.#bytesWrittenAtRefill = sentBytes;
    this.#tokens.refill();
    return true;
  }
}
