/**
 * Closes sessions of grpc-js that are abusive or stalled. Node itself ends a session after 8 CONTINUATION frames, 1,000
 * malformed or empty frames, or 1,000 unread answers to PINGs. The cases here are those that Node allows.
 */
import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Budget } from './token-bucket.js';
import { placeOf, type Place } from './connection-limit.js';
import {
  CALL_BYTES,
  UNSENT_BYTES_COUNTED_MAX,
  type HoldingConnection,
} from './connection-memory.js';
import {
  FrameBudget,
  HALF_CLOSED_MS,
  StalledStreams,
  TOO_MANY_PINGS,
  type SessionLimits,
  type SessionPort,
} from './session-limits.js';

interface OpenStream {
  /** The memory of its call, without messages. */
  readonly heldBytes: number;
  /** What its reader leaves pending. In whole writes of at most 1 MiB; only single large items are larger. */
  unreadBytes: number;
  /** Since when `unreadBytes` has not changed. */
  sinceMs: number;
}

/** Number of checks within `stalledReaderMs`. */
const LOOKS = 3;
/** A call takes about twice as much in grpc-js as on the fast path. */
const GRPC_JS_CALL_BYTES = 2 * CALL_BYTES;
/**
 * nghttp2 reports an error after 1,000 resets at once and 33 a second (CVE-2023-44487), and Node 20 has no option for that. Before
 * this happens, the client is asked to use a new connection for its next calls. Its open calls go on.
 */
const RESET_BURST = 500;
const RESETS_PER_SECOND = 30;

export class SessionGuard implements HoldingConnection {
  readonly address: string;
  readonly #session: ServerHttp2Session;
  readonly #socket: Socket;
  readonly #limits: SessionLimits;
  readonly #port: SessionPort;
  readonly #place: Place | undefined;
  readonly #streams = new Map<ServerHttp2Stream, OpenStream>();
  readonly #budget = new FrameBudget();
  readonly #resets = new Budget(RESET_BURST, RESETS_PER_SECOND, performance.now());
  readonly #stalled: StalledStreams;
  #heldBytes = 0;
  #unreadBytes = 0;
  #ending = false;
  #isReplaced = false;

  constructor(
    session: ServerHttp2Session,
    socket: Socket,
    limits: SessionLimits,
    port: SessionPort,
  ) {
    this.address = socket.remoteAddress ?? '';
    this.#session = session;
    this.#socket = socket;
    this.#limits = limits;
    this.#port = port;
    this.#stalled = new StalledStreams(port);
    this.#place = placeOf(socket);
    // grpc-js has no options for these settings.
    const { headerListBytesMax: maxHeaderListSize, windowBytes, stalledReaderMs } = limits;
    session.settings({ maxHeaderListSize, initialWindowSize: windowBytes });
    session.setLocalWindowSize(windowBytes);
    const looks = setInterval(() => this.#look(performance.now()), stalledReaderMs / LOOKS).unref();
    session.on('ping', this.#spend);
    session.on('remoteSettings', this.#spend);
    session.on('stream', (stream, headers) => this.#opened(stream, headers));
    session.once('close', () => {
      clearInterval(looks);
      this.#ending = true;
      this.#stalled.checked();
      this.#report();
    });
  }

  evict(why: string): void {
    this.#end(why);
  }

  #report(): void {
    this.#port.memory.set(this, this.#ending ? 0 : this.#heldBytes + this.#unreadBytes);
  }

  #opened(stream: ServerHttp2Stream, headers: object): void {
    const heldBytes = GRPC_JS_CALL_BYTES + JSON.stringify(headers).length;
    if (this.#streams.size === 0) this.#place?.setIdle(false);
    this.#streams.set(stream, { heldBytes, unreadBytes: 0, sinceMs: 0 });
    this.#heldBytes += heldBytes;
    this.#report();
    // A stream that was opened and reset in the same packet is already closed here.
    if (stream.closed) this.#closed(stream);
    else stream.once('close', () => this.#closed(stream));
    // The answer is sent. Without this, grpc-js would read for as long as the caller sends.
    stream.once('finish', () => {
      if (stream.readableEnded || stream.destroyed) return;
      const timer = setTimeout(() => {
        if (!stream.destroyed) stream.close(constants.NGHTTP2_NO_ERROR);
      }, HALF_CLOSED_MS);
      stream.once('close', () => clearTimeout(timer));
    });
  }

  /**
   * Ends streams whose reader takes none of the pending data. Node's stream time-out does not find them, because
   * keepalive PINGs count as progress of every stream of the session.
   */
  #look(now: number): void {
    this.#unreadBytes = 0;
    for (const [stream, open] of this.#streams) {
      const bytes = stream.writableLength;
      this.#unreadBytes += Math.min(bytes, UNSENT_BYTES_COUNTED_MAX);
      if (bytes === 0 || bytes !== open.unreadBytes) {
        open.unreadBytes = bytes;
        open.sinceMs = now;
      } else if (
        now - open.sinceMs >= this.#limits.stalledReaderMs &&
        this.#stalled.mustEnd(bytes)
      ) {
        stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      }
    }
    this.#stalled.checked();
    this.#report();
  }

  #closed(stream: ServerHttp2Stream): void {
    this.#heldBytes -= this.#streams.get(stream)?.heldBytes ?? 0;
    this.#streams.delete(stream);
    this.#report();
    if (this.#streams.size === 0) this.#place?.setIdle(true);
    const { NGHTTP2_NO_ERROR, NGHTTP2_ENHANCE_YOUR_CALM } = constants;
    const wasReset =
      stream.rstCode !== NGHTTP2_NO_ERROR && stream.rstCode !== NGHTTP2_ENHANCE_YOUR_CALM;
    if (!wasReset) this.#budget.answered();
    else if (!this.#resets.spend(performance.now())) this.#askForNewConnection();
  }

  /** The client closes this one when its calls have ended. If the server did that, calls on their way would fail. */
  #askForNewConnection(): void {
    if (this.#isReplaced || this.#session.destroyed) return;
    this.#isReplaced = true;
    this.#session.goaway();
  }

  readonly #spend = (): void => {
    if (!this.#budget.allowsControl(this.#socket)) this.#end(TOO_MANY_PINGS);
  };

  #end(why: string): void {
    const session = this.#session;
    if (this.#ending || session.destroyed) return;
    this.#ending = true;
    this.#port.cut(why);
    session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from(why, 'utf8'));
    // The GOAWAY is sent in this turn. Frames of a flood that arrive later are not processed.
    setImmediate(() => {
      session.destroy();
      this.#socket.destroy();
    });
  }
}
