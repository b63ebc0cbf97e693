/**
 * Closes sessions of grpc-js that are abusive or stalled. Node itself ends a session after 8 CONTINUATION frames, 1,000
 * malformed or empty frames, or 1,000 unread answers to PINGs. The cases here are those that Node allows, or for which
 * it ends the session without a reason and keeps the connection open (nghttp2's limit for resets is 1,000 at once).
 */
import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { FrameBudget, HALF_CLOSED_MS, REASONS, type SessionLimits } from './session-limits.js';

/** What the reader of a stream leaves pending. */
interface Unread {
  /** In whole writes of at most 1 MiB; only single large items are larger. */
  bytes: number;
  /** Since when `bytes` has not changed. */
  sinceMs: number;
}

/** Number of checks within `stalledReaderMs`. */
const LOOKS = 3;

export class SessionGuard {
  readonly #session: ServerHttp2Session;
  readonly #socket: Socket;
  readonly #limits: SessionLimits;
  readonly #cut: (why: string) => void;
  readonly #unread = new Map<ServerHttp2Stream, Unread>();
  readonly #budget = new FrameBudget();
  #ending = false;

  /** `cut` is called with the reason when the guard ends the session. */
  constructor(
    session: ServerHttp2Session,
    socket: Socket,
    limits: SessionLimits,
    cut: (why: string) => void,
  ) {
    this.#session = session;
    this.#socket = socket;
    this.#limits = limits;
    this.#cut = cut;
    // grpc-js has no options for these settings.
    const { headerListBytesMax: maxHeaderListSize, windowBytes } = limits;
    session.settings({ maxHeaderListSize, initialWindowSize: windowBytes });
    session.setLocalWindowSize(windowBytes);
    this.#watchBeginning();
    session.on('ping', this.#spend);
    session.on('remoteSettings', this.#spend);
  }

  #watchBeginning(): void {
    const session = this.#session;
    const { settingsTimeoutMs, firstCallTimeoutMs, stalledReaderMs } = this.#limits;
    const settings = setTimeout(() => {
      this.#end(constants.NGHTTP2_SETTINGS_TIMEOUT, REASONS.noSettings(this.#limits));
    }, settingsTimeoutMs);
    const call = setTimeout(() => {
      this.#end(constants.NGHTTP2_NO_ERROR, REASONS.noCall(this.#limits));
    }, firstCallTimeoutMs);
    const looks = setInterval(() => this.#endStalled(performance.now()), stalledReaderMs / LOOKS);
    looks.unref();
    session.once('remoteSettings', () => clearTimeout(settings));
    session.on('stream', (stream) => {
      clearTimeout(call);
      this.#watchStream(stream);
    });
    session.once('close', () => {
      clearTimeout(settings);
      clearTimeout(call);
      clearInterval(looks);
    });
  }

  #watchStream(stream: ServerHttp2Stream): void {
    this.#unread.set(stream, { bytes: 0, sinceMs: 0 });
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
  #endStalled(now: number): void {
    for (const [stream, unread] of this.#unread) {
      const bytes = stream.writableLength;
      if (bytes === 0 || bytes !== unread.bytes) {
        unread.bytes = bytes;
        unread.sinceMs = now;
      } else if (now - unread.sinceMs >= this.#limits.stalledReaderMs) {
        stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      }
    }
  }

  /** Counts the stream if the caller reset it. */
  #closed(stream: ServerHttp2Stream): void {
    this.#unread.delete(stream);
    const { NGHTTP2_NO_ERROR, NGHTTP2_ENHANCE_YOUR_CALM } = constants;
    const wasReset =
      stream.rstCode !== NGHTTP2_NO_ERROR && stream.rstCode !== NGHTTP2_ENHANCE_YOUR_CALM;
    if (!wasReset) this.#budget.answered();
    else if (!this.#budget.allowsReset()) this.#end(NGHTTP2_ENHANCE_YOUR_CALM, REASONS.resets);
  }

  readonly #spend = (): void => {
    if (!this.#budget.allowsControl(this.#socket))
      this.#end(constants.NGHTTP2_ENHANCE_YOUR_CALM, REASONS.pings);
  };

  #end(code: number, why: string): void {
    const session = this.#session;
    if (this.#ending || session.destroyed) return;
    this.#ending = true;
    this.#cut(why);
    session.goaway(code, 0, Buffer.from(why, 'utf8'));
    // The GOAWAY is sent in this turn. Frames of a flood that arrive later are not processed.
    setImmediate(() => {
      session.destroy();
      this.#socket.destroy();
    });
  }
}
