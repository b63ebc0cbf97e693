/**
 * Protects a port that grpc-js serves: it watches one HTTP/2 session, counts its memory, and ends it or its streams if
 * the client is abusive or has stopped reading. Node itself ends a session after 8 CONTINUATION frames, 1,000 malformed
 * or empty frames, or 1,000 unread answers to PINGs. This class handles the cases that Node allows.
 */
import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { TokenBucket } from './token-bucket.js';
import { findSlot, type Slot } from './connection-limit.js';
import {
  CALL_BYTES,
  UNSENT_BYTES_COUNTED_MAX,
  type HoldingConnection,
} from './connection-memory.js';
import {
  ControlFrameLimiter,
  HALF_CLOSED_TIMEOUT_MS,
  StalledStreams,
  TOO_MANY_PINGS,
  type SessionLimits,
  type ServerContext,
} from './session-limits.js';

interface OpenStream {
  /** The memory of its call, without messages. */
  readonly heldBytes: number;
  /** The unread bytes at the last check. Node lowers this number only when a whole write completes, usually at most 1 MiB. */
  unreadBytes: number;
  /** Since when `unreadBytes` has not changed. */
  sinceMs: number;
}

/** How often the streams are checked within `stalledReaderMs`. */
const CHECKS_PER_TIMEOUT = 3;
const CHECK_INTERVAL_MS_MAX = 1_000;
/** The number of streams that Node may refuse between two checks. An honest client stays within the announced limits. */
const REFUSED_STREAMS_MAX = 500;
/** A call takes about twice as much in grpc-js as in our own HTTP/2. */
const GRPC_JS_CALL_BYTES = 2 * CALL_BYTES;
/**
 * nghttp2 reports an error after 1,000 resets at once and 33 a second (CVE-2023-44487), and Node 20 has no option for that. Before
 * this happens, the client is asked to use a new connection for its next calls. Its open calls continue.
 */
const RESET_BURST = 500;
const RESETS_PER_SECOND = 30;

export class SessionGuard implements HoldingConnection {
  readonly address: string;
  readonly #session: ServerHttp2Session;
  readonly #socket: Socket;
  readonly #limits: SessionLimits;
  readonly #server: ServerContext;
  readonly #slot: Slot | undefined;
  readonly #streams = new Map<ServerHttp2Stream, OpenStream>();
  readonly #controlFrames = new ControlFrameLimiter();
  readonly #resets = new TokenBucket(RESET_BURST, RESETS_PER_SECOND, performance.now());
  readonly #stalled: StalledStreams;
  /** The streams that were opened before the last check, and those that Node has accepted since. */
  #knownStreams = 0;
  #heldBytes = 0;
  #unreadBytes = 0;
  #isEnding = false;
  #hasSentGoAway = false;

  constructor(
    session: ServerHttp2Session,
    socket: Socket,
    limits: SessionLimits,
    server: ServerContext,
  ) {
    this.address = socket.remoteAddress ?? '';
    this.#session = session;
    this.#socket = socket;
    this.#limits = limits;
    this.#server = server;
    this.#stalled = new StalledStreams(server);
    this.#slot = findSlot(socket);
    if (this.#slot !== undefined)
      this.#slot.close = (reason) => this.#close(constants.NGHTTP2_NO_ERROR, reason);
    // grpc-js has no options for these settings.
    const { headerListBytesMax: maxHeaderListSize, windowBytes, stalledReaderMs } = limits;
    session.settings({ maxHeaderListSize, initialWindowSize: windowBytes });
    session.setLocalWindowSize(windowBytes);
    const checkTimer = setInterval(
      () => {
        this.#checkRefusedStreams();
        this.#checkStalledStreams(performance.now());
      },
      Math.min(stalledReaderMs / CHECKS_PER_TIMEOUT, CHECK_INTERVAL_MS_MAX),
    ).unref();
    session.on('ping', this.#countControlFrame);
    session.on('remoteSettings', this.#countControlFrame);
    session.on('stream', (stream, headers) => this.#trackStream(stream, headers));
    session.once('close', () => {
      clearInterval(checkTimer);
      this.#isEnding = true;
      this.#stalled.finishCheck();
      this.#reportMemory();
    });
  }

  evict(reason: string): void {
    this.#closeForAbuse(reason);
  }

  #reportMemory(): void {
    this.#server.memory.set(this, this.#isEnding ? 0 : this.#heldBytes + this.#unreadBytes);
  }

  #trackStream(stream: ServerHttp2Stream, headers: object): void {
    const heldBytes = GRPC_JS_CALL_BYTES + JSON.stringify(headers).length;
    if (this.#streams.size === 0) this.#slot?.setIdle(false);
    const state: OpenStream = { heldBytes, unreadBytes: 0, sinceMs: 0 };
    this.#streams.set(stream, state);
    this.#knownStreams += 1;
    // grpc-js writes only after its previous write has completed, so each write proves that the client reads. Clearing
    // `unreadBytes` makes the next check see a change, even if both writes have the same size.
    const write = stream.write.bind(stream) as (...values: unknown[]) => boolean;
    stream.write = (...values: unknown[]): boolean => {
      state.unreadBytes = 0;
      return write(...values);
    };
    this.#heldBytes += heldBytes;
    this.#reportMemory();
    // A stream that was opened and reset in the same packet is already closed here.
    if (stream.closed) this.#untrackStream(stream);
    else stream.once('close', () => this.#untrackStream(stream));
    // The answer is sent. Without this, grpc-js would read for as long as the caller sends.
    stream.once('finish', () => {
      if (stream.readableEnded || stream.destroyed) return;
      const timer = setTimeout(() => {
        if (!stream.destroyed) stream.close(constants.NGHTTP2_NO_ERROR);
      }, HALF_CLOSED_TIMEOUT_MS);
      stream.once('close', () => clearTimeout(timer));
    });
  }

  /**
   * Node 20 decodes and refuses any number of streams with oversized headers (CVE-2016-6581), and emits no event for them. They show
   * only in the stream ids, which a client counts as 1, 3, 5 and so on.
   */
  #checkRefusedStreams(): void {
    const opened = Math.ceil((this.#session.state.lastProcStreamID ?? 0) / 2);
    if (opened - this.#knownStreams > REFUSED_STREAMS_MAX)
      this.#closeForAbuse('too many requests with invalid headers');
    this.#knownStreams = opened;
  }

  /**
   * Ends streams whose reader takes none of the pending data. Node's stream timeout does not find them, because
   * keepalive PINGs count as progress of every stream of the session.
   */
  #checkStalledStreams(now: number): void {
    this.#unreadBytes = 0;
    for (const [stream, state] of this.#streams) {
      const bytes = stream.writableLength;
      this.#unreadBytes += Math.min(bytes, UNSENT_BYTES_COUNTED_MAX);
      if (bytes === 0 || bytes !== state.unreadBytes) {
        state.unreadBytes = bytes;
        state.sinceMs = now;
      } else if (
        now - state.sinceMs >= this.#limits.stalledReaderMs &&
        this.#stalled.countAndDecideReset(bytes)
      ) {
        stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      }
    }
    this.#stalled.finishCheck();
    this.#reportMemory();
  }

  #untrackStream(stream: ServerHttp2Stream): void {
    this.#heldBytes -= this.#streams.get(stream)?.heldBytes ?? 0;
    this.#streams.delete(stream);
    this.#reportMemory();
    if (this.#streams.size === 0) this.#slot?.setIdle(true);
    const { NGHTTP2_NO_ERROR, NGHTTP2_ENHANCE_YOUR_CALM } = constants;
    // This class itself closes streams with these two codes. Any other code counts as a reset by the client.
    const wasReset =
      stream.rstCode !== NGHTTP2_NO_ERROR && stream.rstCode !== NGHTTP2_ENHANCE_YOUR_CALM;
    if (!wasReset) this.#controlFrames.addTokenForResponse();
    else if (!this.#resets.tryTake(performance.now())) this.#askForNewConnection();
  }

  /** Sends a GOAWAY, and lets the client close the connection. If the server closed it, calls in transit would fail. */
  #askForNewConnection(): void {
    if (this.#hasSentGoAway || this.#session.destroyed) return;
    this.#hasSentGoAway = true;
    this.#session.goaway();
  }

  readonly #countControlFrame = (): void => {
    if (!this.#controlFrames.tryTakeToken(this.#socket)) this.#closeForAbuse(TOO_MANY_PINGS);
  };

  #closeForAbuse(reason: string): void {
    if (this.#isEnding || this.#session.destroyed) return;
    this.#server.reportAbuse(reason);
    this.#close(constants.NGHTTP2_ENHANCE_YOUR_CALM, reason);
  }

  /** Sends the reason in a GOAWAY, and closes the connection. */
  #close(errorCode: number, reason: string): void {
    const session = this.#session;
    this.#isEnding = true;
    if (!session.destroyed) session.goaway(errorCode, 0, Buffer.from(reason, 'utf8'));
    // The GOAWAY is sent in this turn. Frames of a flood that arrive later are not processed.
    setImmediate(() => {
      session.destroy();
      this.#socket.destroy();
    });
  }
}
