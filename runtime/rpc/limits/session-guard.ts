/**
 * Guards one HTTP/2 connection (a session) of a grpc-js server. It reports the memory of the connection, closes the connection
 * if the client floods it, and resets stalled streams, whose client has stopped reading. Node itself already stops floods of
 * CONTINUATION frames, of malformed or empty frames, and of PINGs whose acks the client does not read.
 */
import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { TokenBucket } from '../../../core/collections/token-bucket.js';
import { findSlot, type Slot } from './connection-limit.js';
import {
  ControlFrameLimiter,
  HALF_CLOSED_TIMEOUT_MS,
  PROGRESS_FRACTION,
  TOO_MANY_PINGS,
  type SessionLimits,
  type ServerContext,
} from './session-limits.js';
import type { Reservation } from '../../../core/memory/client-memory.js';
import {
  CALL_BYTES,
  mustEndStalledReaders,
  peerOf,
  reserveFor,
  UNSENT_BYTES_COUNTED_MAX,
} from './port-memory.js';

interface OpenStream {
  /** The estimated memory of the gRPC call on this stream, without its messages. */
  readonly callBytes: number;
  /** The size of the write buffer at the last check. Node lowers it only when a whole write completes. */
  unsentBytes: number;
  /** The time (ms) of the last check that found the write buffer empty or changed, or the connection busy. It is 0 before the first check. */
  lastProgressAt: number;
}

/** How often the streams are checked within `stallTimeoutMs`. */
const CHECKS_PER_TIMEOUT = 3;
const CHECK_INTERVAL_MS_MAX = 1_000;
/** The number of streams that Node may refuse between two checks. An honest client stays within the announced limits. */
const REFUSED_STREAMS_MAX = 500;
/** An open call needs about twice as much memory in grpc-js as in our own HTTP/2 server. */
const GRPC_JS_CALL_BYTES = 2 * CALL_BYTES;
/**
 * The rate limit for stream resets. Node's HTTP/2 library fails a connection above a burst of 1,000 and a refill rate of 33 per
 * second (CVE-2023-44487). Our limit is lower, so that we can first move the client to a new connection gracefully.
 */
const RESET_BURST = 500;
const RESETS_PER_SECOND = 30;
/** In a GOAWAY, Node replaces this stream id with that of the last stream it has processed. */
const LAST_PROCESSED_STREAM = 0;

export class SessionGuard {
  readonly #session: ServerHttp2Session;
  readonly #socket: Socket;
  readonly #limits: SessionLimits;
  readonly #server: ServerContext;
  /** This connection's entry in the port's connection limit, which may evict it. Undefined if the socket has already closed. */
  readonly #slot: Slot | undefined;
  readonly #streams = new Map<ServerHttp2Stream, OpenStream>();
  readonly #controlFrameLimiter = new ControlFrameLimiter();
  readonly #resetLimiter = new TokenBucket(RESET_BURST, RESETS_PER_SECOND, performance.now());
  readonly #reservation: Reservation;
  /** All streams up to the last check, plus those accepted since. Any further stream that the client opened was refused. */
  #accountedStreamCount = 0;
  #callBytes = 0;
  #unsentBytes = 0;
  /** The bytes that had been written to the socket when the connection was last found busy. */
  #writtenBytes = 0;
  #isClosing = false;
  #hasSentGoAway = false;

  constructor(
    session: ServerHttp2Session,
    socket: Socket,
    limits: SessionLimits,
    server: ServerContext,
  ) {
    this.#session = session;
    this.#socket = socket;
    this.#limits = limits;
    this.#server = server;
    this.#reservation = reserveFor(server.memory, peerOf(socket), 'calls', (reason) =>
      this.#closeForAbuse(reason),
    );
    this.#slot = findSlot(socket);
    if (this.#slot !== undefined)
      this.#slot.close = (reason) => this.#close(constants.NGHTTP2_NO_ERROR, reason);
    // grpc-js has no options for these settings.
    const { headerListBytesMax: maxHeaderListSize, windowBytes, stallTimeoutMs } = limits;
    session.settings({ maxHeaderListSize, initialWindowSize: windowBytes });
    session.setLocalWindowSize(windowBytes);
    const checkTimer = setInterval(
      () => {
        this.#checkRefusedStreams();
        this.#checkStalledStreams(performance.now());
      },
      Math.min(stallTimeoutMs / CHECKS_PER_TIMEOUT, CHECK_INTERVAL_MS_MAX),
    ).unref();
    session.on('ping', this.#onControlFrame);
    session.on('remoteSettings', this.#onControlFrame);
    session.on('stream', (stream, headers) => this.#onStreamOpened(stream, headers));
    session.once('close', () => {
      clearInterval(checkTimer);
      this.#isClosing = true;
      this.#reservation.release();
    });
  }

  #reportMemory(): void {
    this.#reservation.resize(this.#callBytes + this.#unsentBytes);
  }

  #onStreamOpened(stream: ServerHttp2Stream, headers: object): void {
    const callBytes = GRPC_JS_CALL_BYTES + JSON.stringify(headers).length;
    if (this.#streams.size === 0) this.#slot?.setIdle(false);
    const state: OpenStream = { callBytes, unsentBytes: 0, lastProgressAt: 0 };
    this.#streams.set(stream, state);
    this.#accountedStreamCount += 1;
    // grpc-js writes only after its previous write has completed, so each write proves that the client reads. Clearing
    // `unsentBytes` makes the next check see a change, even if both writes have the same size.
    const write = stream.write.bind(stream) as (...values: unknown[]) => boolean;
    stream.write = (...values: unknown[]): boolean => {
      state.unsentBytes = 0;
      return write(...values);
    };
    this.#callBytes += callBytes;
    this.#reportMemory();
    // A stream that was opened and reset in the same packet is already closed here.
    if (stream.closed) this.#onStreamClosed(stream);
    else stream.once('close', () => this.#onStreamClosed(stream));
    // After the response, close the stream if the client does not. Otherwise grpc-js would keep reading its data forever.
    stream.once('finish', () => {
      if (stream.readableEnded || stream.destroyed) return;
      const timer = setTimeout(() => {
        if (!stream.destroyed) stream.close(constants.NGHTTP2_NO_ERROR);
      }, HALF_CLOSED_TIMEOUT_MS);
      stream.once('close', () => clearTimeout(timer));
    });
  }

  /**
   * Node 20 decodes and refuses any number of streams with oversized headers (CVE-2016-6581), and emits no event for them. But the
   * last stream id reveals how many streams the client has opened, because it numbers them 1, 3, 5 and so on.
   */
  #checkRefusedStreams(): void {
    const openedStreamCount = Math.ceil((this.#session.state.lastProcStreamID ?? 0) / 2);
    if (openedStreamCount - this.#accountedStreamCount > REFUSED_STREAMS_MAX)
      this.#closeForAbuse('too many requests with invalid headers');
    this.#accountedStreamCount = openedStreamCount;
  }

  /** Resets stalled streams if memory is short. Node's stream timeout misses them, because it counts PINGs as progress. */
  #checkStalledStreams(now: number): void {
    const isBusy = this.#checkBusy();
    this.#unsentBytes = 0;
    for (const [stream, state] of this.#streams) {
      const bytes = stream.writableLength;
      this.#unsentBytes += Math.min(bytes, UNSENT_BYTES_COUNTED_MAX);
      if (bytes === 0 || bytes !== state.unsentBytes || isBusy) {
        state.unsentBytes = bytes;
        state.lastProgressAt = now;
      } else if (
        now - state.lastProgressAt >= this.#limits.stallTimeoutMs &&
        (!this.#limits.keepsStalledReaders || mustEndStalledReaders(this.#server.memory))
      ) {
        stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      }
    }
    this.#reportMemory();
  }

  /**
   * While the client reads all that the connection's window allows, a stream may wait long for its turn. Node does not tell which
   * stream got the bytes. So the client must read a share of all waiting bytes, as it must for each stream in our own HTTP/2.
   */
  #checkBusy(): boolean {
    if (this.#session.state.remoteWindowSize !== 0) return false;
    let waitingBytes = 0;
    for (const stream of this.#streams.keys()) waitingBytes += stream.writableLength;
    const { bytesWritten } = this.#socket;
    if (bytesWritten - this.#writtenBytes <= waitingBytes * PROGRESS_FRACTION) return false;
    this.#writtenBytes = bytesWritten;
    return true;
  }

  #onStreamClosed(stream: ServerHttp2Stream): void {
    this.#callBytes -= this.#streams.get(stream)?.callBytes ?? 0;
    this.#streams.delete(stream);
    this.#reportMemory();
    if (this.#streams.size === 0) this.#slot?.setIdle(true);
    const { NGHTTP2_NO_ERROR, NGHTTP2_ENHANCE_YOUR_CALM } = constants;
    // This class itself closes streams with these two codes. Any other code counts as a reset by the client.
    const wasReset =
      stream.rstCode !== NGHTTP2_NO_ERROR && stream.rstCode !== NGHTTP2_ENHANCE_YOUR_CALM;
    // Each finished call allows one more PING, because Go clients may send one after every response.
    if (!wasReset) this.#controlFrameLimiter.addTokenForResponse();
    else if (!this.#resetLimiter.tryTake(performance.now())) this.#askForNewConnection();
  }

  /** Sends a GOAWAY, and lets the client close the connection. If the server closed it, calls in transit would fail. */
  #askForNewConnection(): void {
    if (this.#hasSentGoAway || this.#session.destroyed) return;
    this.#hasSentGoAway = true;
    this.#session.goaway();
  }

  readonly #onControlFrame = (): void => {
    if (!this.#controlFrameLimiter.tryTakeToken(this.#socket)) this.#closeForAbuse(TOO_MANY_PINGS);
  };

  #closeForAbuse(reason: string): void {
    if (this.#isClosing || this.#session.destroyed) return;
    this.#server.reportAbuse(reason);
    this.#close(constants.NGHTTP2_ENHANCE_YOUR_CALM, reason);
  }

  #close(errorCode: number, reason: string): void {
    const session = this.#session;
    this.#isClosing = true;
    if (!session.destroyed)
      session.goaway(errorCode, LAST_PROCESSED_STREAM, Buffer.from(reason, 'utf8'));
    // Node writes the GOAWAY in this turn of the event loop, so destroy the connection only afterwards.
    setImmediate(() => {
      session.destroy();
      this.#socket.destroy();
    });
  }
}
