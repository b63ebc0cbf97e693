/** The answering side of a connection. It turns streams into calls, and has the limits of `SessionGuard`. */
import type { Socket } from 'node:net';
import type { Metadata } from '@grpc/grpc-js';
import {
  FrameBudget,
  HALF_CLOSED_MS,
  REASONS,
  type SessionLimits,
} from '../transport/session-limits.js';
import type { HttpExchange } from '../transport/http-bridge.js';
import { INTERNAL_ERROR, requestErrors } from '../request-errors.js';
import { Connection, type Http2Limits } from './connection.js';
import type { FrameReader } from './frame-reader.js';
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  INT31_MAX,
  NO_BYTES,
  Setting,
} from './frames.js';
import { readRequest, type RequestHead } from './headers.js';
import { HeaderDecoder, sizeOf } from './hpack.js';
import { httpExchange } from './http-stream.js';
import { ServerCall, type CallOrigin, type Services } from './server-call.js';
import { Stream } from './stream.js';

export interface ServerLimits extends Http2Limits, SessionLimits {
  /** Calls at a time. */
  readonly streamsMax: number;
  /** New calls are refused while more bytes of answers than this wait for the client. */
  readonly unsentBytesMax: number;
  /** A connection without a call is closed after this time. */
  readonly idleMs: number;
}

export interface ServerEvents {
  /** May change the metadata of a call before its handler sees it. */
  checkCaller(metadata: Metadata): void;
  /** The connection was closed because the client broke a rule. */
  cut(why: string): void;
  /** Takes a request that is not gRPC. Default: it gets the status 415. */
  readonly http?: ((exchange: HttpExchange) => void) | undefined;
}

/** A client may open any number of streams before it has read our SETTINGS. Node allows as many invalid frames. */
const FREE_REFUSALS = 1_000;
const TICK_MS_MAX = 1_000;
/** The shortest time limit is checked this many times. */
const TICKS_MIN = 4;

export class ServerConnection extends Connection implements CallOrigin {
  readonly peer: string;
  readonly services: Services;
  readonly #limits: ServerLimits;
  readonly #events: ServerEvents;
  readonly #decoder: HeaderDecoder<RequestHead>;
  readonly #budget = new FrameBudget();
  #idleMs = 0;
  #refusals = 0;
  /** After `drain`: the last stream that is answered. */
  #lastAccepted = INT31_MAX;

  /** The client's preface must have been read from `socket`. */
  constructor(socket: Socket, limits: ServerLimits, services: Services, events: ServerEvents) {
    const shortestMs = Math.min(
      limits.settingsTimeoutMs,
      limits.stalledReaderMs,
      services.bodyTimeoutMs,
    );
    super(socket, limits, Math.min(TICK_MS_MAX, shortestMs / TICKS_MIN), [
      Setting.maxConcurrentStreams,
      limits.streamsMax,
    ]);
    this.peer = `${socket.remoteAddress}:${socket.remotePort}`;
    this.services = services;
    this.#limits = limits;
    this.#events = events;
    this.#decoder = new HeaderDecoder(limits.headerListBytesMax, (fields) => {
      // One byte of a block may stand for a field of 4 KiB (CVE-2016-6581).
      this.charge(fields.reduce((bytes, field) => bytes + sizeOf(field), 0) >> 8);
      const head = readRequest(fields);
      events.checkCaller(head.metadata);
      return head;
    });
    socket.resume();
  }

  /** Accepts no more calls, and closes the connection after the last answer. */
  drain(): void {
    this.#lastAccepted = Math.min(this.#lastAccepted, this.lastStream);
    if (this.streams.size === 0) super.goAway(ErrorCode.none, '', this.#lastAccepted);
    else this.output().addGoAway(this.#lastAccepted, ErrorCode.none, '');
  }

  finished(stream: Stream): void {
    this.#budget.answered();
    if (stream.hasReceivedEnd) this.remove(stream, null);
    else stream.close(null);
  }

  protected removed(wasAborted: boolean): void {
    // Streams that the client makes us reset count like those that it resets (CVE-2025-8671).
    if (wasAborted && !this.#budget.allowsReset())
      this.goAway(ErrorCode.enhanceYourCalm, REASONS.resets);
    else if (this.streams.size === 0 && this.#lastAccepted < INT31_MAX) this.drain();
  }

  /** Clients repeat the calls after the last stream in a GOAWAY. So it names every stream that may have had an effect. */
  protected override goAway(code: number, details: string): void {
    if (!this.isClosed) this.#events.cut(details);
    super.goAway(code, details, Math.min(this.#lastAccepted, this.lastStream));
  }

  /** Handlers have their own boundary, so the state of this connection is no longer reliable. */
  protected override failed(error: unknown): void {
    requestErrors.add('grpc', 'a frame', error);
    this.goAway(ErrorCode.internal, INTERNAL_ERROR);
  }

  protected control({ type }: FrameReader): void {
    if (this.#budget.allowsControl(this.socket)) return;
    const isPing = type === FrameType.ping || type === FrameType.settings;
    throw new ConnectionError(
      ErrorCode.enhanceYourCalm,
      isPing ? REASONS.pings : 'too many frames were empty, refused or unknown',
    );
  }

  protected headers(frame: FrameReader): void {
    const { stream: id } = frame;
    const isLast = (frame.flags & Flag.endStream) !== 0;
    const head = this.#decoder.decode(frame.bytes, frame.start, frame.end);
    if (id <= this.lastStream || id % 2 === 0) {
      this.control(frame);
      this.#trailers(id, isLast && head?.kind === 'trailers');
      return;
    }
    const { streamsMax, unsentBytesMax } = this.#limits;
    const hasRoom =
      this.streams.size < streamsMax &&
      this.unsentBytes <= unsentBytesMax &&
      id <= this.#lastAccepted;
    if (head?.kind !== 'request' || !hasRoom) {
      this.lastStream = id;
      if (head?.kind !== 'request' || ++this.#refusals > FREE_REFUSALS) this.control(frame);
      const code = hasRoom ? ErrorCode.protocol : ErrorCode.refusedStream;
      this.reset(id, head === null ? ErrorCode.enhanceYourCalm : code);
      return;
    }
    const stream = new Stream(this);
    stream.encoding = head.encoding;
    stream.promisedBytes = head.contentLength;
    this.add(stream, id);
    this.#idleMs = 0;
    const { http } = this.#events;
    if (head.httpFields === null || http === undefined) new ServerCall(this, stream, head).start();
    else
      http(
        httpExchange(this, stream, head.httpFields, () => this.reset(id, ErrorCode.internal, null)),
      );
    if (isLast) this.deliver(stream, NO_BYTES, 0, 0, true);
  }

  #trailers(id: number, isValid: boolean): void {
    const stream = this.streamOf(id);
    if (stream === undefined) {
      if (id > this.lastReset)
        throw new ConnectionError(ErrorCode.streamClosed, `stream ${id} is closed`);
    } else if (isValid || stream.hasReceivedEnd) this.deliver(stream, NO_BYTES, 0, 0, true);
    else this.reset(id, ErrorCode.protocol);
  }

  protected override tick(ms: number): void {
    super.tick(ms);
    const limits = this.#limits;
    for (const stream of this.streams.values()) this.#checkStream(stream, ms);
    this.#idleMs = this.streams.size === 0 ? this.#idleMs + ms : 0;
    if (!this.hasSettings && this.#idleMs >= limits.settingsTimeoutMs) {
      this.goAway(ErrorCode.settingsTimeout, REASONS.noSettings(limits));
    } else if (this.lastStream === 0 && this.#idleMs >= limits.firstCallTimeoutMs) {
      this.goAway(ErrorCode.none, REASONS.noCall(limits));
    } else if (this.#idleMs >= limits.idleMs) this.drain();
  }

  #checkStream(stream: Stream, ms: number): void {
    const { id, listener, hasSentEnd, hasUnsent } = stream;
    if (listener instanceof ServerCall) listener.tick(ms);
    if (!hasSentEnd && !hasUnsent) return;
    stream.stalledMs += ms;
    if (stream.stalledMs <= (hasSentEnd ? HALF_CLOSED_MS : this.#limits.stalledReaderMs)) return;
    this.reset(id, hasSentEnd ? ErrorCode.none : ErrorCode.enhanceYourCalm, null);
  }
}
