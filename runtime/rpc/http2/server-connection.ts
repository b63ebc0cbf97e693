/**
 * The server's side of our own HTTP/2. `GrpcServer` creates a `ServerConnection` for each connection at a client port.
 * This class turns streams into calls, and protects the process from clients that flood it or stop reading.
 *
 * The server sends a GOAWAY in three cases:
 * - `drain` is graceful. New streams are refused, and the connection closes after its last call.
 * - `goAway` closes at once, and reports the client's abuse.
 * - `#closeForNewConnection` closes at once without a report, because the port has too many connections.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Metadata } from '@grpc/grpc-js';
import { TokenBucket } from '#core/collections/token-bucket.js';
import { findSlot, type Slot } from '../limits/connection-limit.js';
import {
  ControlFrameLimiter,
  HALF_CLOSED_TIMEOUT_MS,
  TOO_MANY_PINGS,
  type FloodLimits,
  type ServerContext,
} from '../limits/http2-limits.js';
import type { HttpHandler } from '../server/http-exchange.js';
import { INTERNAL_ERROR, requestErrors } from '../request-errors.js';
import { Connection, type Http2Limits } from './connection.js';
import type { FrameReader } from './frame-reader.js';
import {
  ConnectionError,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FRAME_BYTES_MAX,
  FrameType,
  INT31_MAX,
  NO_BYTES,
  Setting,
} from './frames.js';
import { RequestReader, type RequestHead } from './headers.js';
import { HeaderDecoder } from './hpack.js';
import { Http2Request, Http2Response } from './http-stream.js';
import { ServerCall, type CallOrigin, type Services } from './server-call.js';
import { Stream, type CallStatus } from './stream.js';
import type { Reservation } from '#core/memory/client-memory.js';
import {
  CALL_BYTES,
  mustEndStalledReaders,
  peerOf,
  reserveFor,
  UNSENT_BYTES_COUNTED_MAX,
} from '../limits/port-memory.js';

export interface ServerLimits extends Http2Limits, FloodLimits {
  readonly streamsMax: number;
}

export interface ServerEvents extends ServerContext {
  /** May change the metadata of a call before its handler sees it. */
  sanitizeMetadata(metadata: Metadata): void;
  /** Takes a request that is not gRPC. Without this handler, such a request gets the status 415. */
  readonly http?: HttpHandler | undefined;
  /** Reports that `sendAway` has asked the client to use another server. */
  readonly sentAway?: () => void;
}

/** This many refused streams do not count as abuse, because a client learns the stream limit only from our SETTINGS. */
const TOLERATED_REFUSALS = 1_000;
const TICK_MS_MAX = 1_000;
/** A stalled reader is checked this many times within its time limit. */
const CHECKS_PER_TIMEOUT = 4;
/**
 * The rate limit for rapid resets (CVE-2023-44487): calls that the client cancels within two ticks. Such calls cause
 * work, but escape flow control. Above the limit, each reset pauses reading for RESET_DELAY_MS.
 *
 * A call that was answered before its reset does not count, because it has held its place like any complete call.
 * etcd's Go client ends each single keep-alive in that way.
 */
const RESET_BURST = 5_000;
const RESETS_PER_SECOND = 2_000;
const RESET_DELAY_MS = 10;
/** Starting or aborting a call counts as this many frames towards the work limit of one event loop turn. */
const CALL_COST_FRAMES = 8;
/**
 * A request waits for memory with the bytes of its first window. On a small host, the window shrinks so that this many
 * first windows fit into the memory pool.
 */
const FIRST_WINDOWS_IN_POOL = 8_192;

/** The highest accepted stream id of a connection that is not draining. No id is higher. */
const ALL_STREAMS = INT31_MAX;

class ServerStream extends Stream {
  /** The memory of its call, without messages. */
  callBytes = CALL_BYTES;
}

export class ServerConnection extends Connection implements CallOrigin {
  readonly peer: string;
  readonly services: Services;
  readonly #limits: ServerLimits;
  readonly #events: ServerEvents;
  readonly #decoder: HeaderDecoder<RequestHead>;
  readonly #controlFrameLimiter = new ControlFrameLimiter();
  readonly #resetLimiter = new TokenBucket(RESET_BURST, RESETS_PER_SECOND, performance.now());
  readonly #firstWindowBytes: number;
  /** The memory reserved for the open calls. The reservation shrinks only at a tick, so most calls don't change it. */
  readonly #callMemory: Reservation;
  readonly #unsentMemory: Reservation;
  readonly #slot: Slot | undefined;
  #isIdle = true;
  #totalCallBytes = 0;
  /** The newest stream at the last tick, and at the tick before it. */
  #newestAtLastTick = 0;
  #newestTwoTicksAgo = 0;
  #refusedStreamCount = 0;
  #refusedLastTime = false;
  /** The highest stream id that the server accepts. `drain` lowers it to the newest stream. */
  #acceptedStreamIdMax = ALL_STREAMS;

  /** The client's preface must have been read from `socket`. */
  constructor(socket: Socket, limits: ServerLimits, services: Services, events: ServerEvents) {
    const { memory } = events;
    const windowBytes = Math.floor(memory.bytesMax / FIRST_WINDOWS_IN_POOL);
    const firstWindowBytes = Math.max(FRAME_BYTES_MAX, Math.min(windowBytes, DEFAULT_WINDOW_BYTES));
    super(socket, limits, Math.min(TICK_MS_MAX, limits.stallTimeoutMs / CHECKS_PER_TIMEOUT), [
      [Setting.maxConcurrentStreams, limits.streamsMax],
      [Setting.initialWindowSize, firstWindowBytes],
    ]);

    this.peer = peerOf(socket);
    this.#firstWindowBytes = firstWindowBytes;
    this.windowSlackBytes = DEFAULT_WINDOW_BYTES - firstWindowBytes;
    this.services = services;
    this.#limits = limits;
    this.#events = events;

    const reader = new RequestReader((metadata) => events.sanitizeMetadata(metadata));
    this.#decoder = new HeaderDecoder(limits.headerListBytesMax, (fields) => {
      const head = reader.read(fields);
      // One byte of a block may stand for a field of 4 KiB (CVE-2016-6581), so each 256 decoded bytes count as a frame.
      this.charge(head.bytes >> 8);
      return head;
    });

    const evict = (reason: string): void => this.goAway(ErrorCode.enhanceYourCalm, reason);
    this.#callMemory = reserveFor(memory, this.peer, 'calls', evict);
    this.#unsentMemory = reserveFor(memory, this.peer, 'responses', evict);

    this.#slot = findSlot(socket);
    if (this.#slot !== undefined)
      this.#slot.close = (reason) => this.#closeForNewConnection(reason);
    socket.resume();
  }

  get bytesRead(): number {
    return this.socket.bytesRead;
  }

  abort({ id }: Stream): void {
    if (this.streams.get(id) !== undefined) this.reset(id, ErrorCode.enhanceYourCalm, null);
  }

  /**
   * Frees the file descriptor for a new connection. The GOAWAY lets the client retry the calls that have not arrived.
   */
  #closeForNewConnection(reason: string): void {
    this.output().addGoAway(
      Math.min(this.#acceptedStreamIdMax, this.lastStreamId),
      ErrorCode.none,
      reason,
    );
    this.destroy(reason);
  }

  /** Accepts no more calls, and closes the connection after the last answer. */
  drain(): void {
    this.#acceptedStreamIdMax = Math.min(this.#acceptedStreamIdMax, this.lastStreamId);
    // A drain is not abuse, so it bypasses the report in `this.goAway`.
    if (this.streams.size === 0) super.goAway(ErrorCode.none, '', this.#acceptedStreamIdMax);
    else this.output().addGoAway(this.#acceptedStreamIdMax, ErrorCode.none, '');
  }

  /** Asks the client to use another server. */
  sendAway(): void {
    const isDraining = this.#acceptedStreamIdMax < ALL_STREAMS;
    if (isDraining) return;

    this.#events.sentAway?.();
    this.drain();
  }

  /**
   * Resets the stream so that the client retries, but only every second time, so that a retry here gets a real status.
   */
  refuse({ id }: Stream): boolean {
    this.#refusedLastTime = !this.#refusedLastTime;
    if (this.#refusedLastTime) this.reset(id, ErrorCode.refusedStream, null);
    return this.#refusedLastTime;
  }

  askToOpenWindow({ listener }: Stream): boolean {
    return !(listener instanceof ServerCall) || listener.askToOpenWindow();
  }

  finished(stream: Stream): void {
    this.#controlFrameLimiter.addTokenForResponse();
    if (stream.hasReceivedEnd) this.remove(stream, null);
    else stream.close(null);
  }

  protected onStreamRemoved(stream: ServerStream, wasAborted: boolean): void {
    this.#totalCallBytes -= stream.callBytes;

    // Streams that the client makes us reset count like streams that the client resets itself (CVE-2025-8671).
    if (wasAborted) {
      this.charge(CALL_COST_FRAMES);
      const isRapid = stream.id > this.#newestTwoTicksAgo && !stream.isAnswered;
      if (isRapid && !this.#resetLimiter.tryTake(performance.now())) this.delay(RESET_DELAY_MS);
    }

    const isDraining = this.#acceptedStreamIdMax < ALL_STREAMS;
    if (isDraining && this.streams.size === 0) this.drain();
  }

  protected override close(reason: CallStatus): void {
    super.close(reason);
    this.#callMemory.release();
    this.#unsentMemory.release();
  }

  /**
   * Reports abuse, and closes the connection. The GOAWAY must cover every stream that may have had an effect:
   * 1. A put on stream 7 reaches its handler.
   * 2. Suppose that the GOAWAY names stream 5 as the last one.
   * 3. The client concludes that the put was not processed, and retries it. The put is applied twice.
   */
  protected override goAway(code: number, details: string): void {
    if (!this.isClosed) this.#events.reportAbuse(details);
    super.goAway(code, details, Math.min(this.#acceptedStreamIdMax, this.lastStreamId));
  }

  /**
   * Closes the connection, whose state is now unreliable. Errors of handlers are caught elsewhere,
   * and never arrive here.
   */
  protected override handleInternalError(error: unknown): void {
    requestErrors.add('grpc', 'a frame', error);
    this.goAway(ErrorCode.internal, INTERNAL_ERROR);
  }

  /** Counts a frame against the rate limit for control frames. Trailers and refused or invalid requests count too. */
  protected handleControl({ type }: FrameReader): void {
    if (this.#controlFrameLimiter.tryTakeToken(this.socket)) return;

    const isPing = type === FrameType.ping || type === FrameType.settings;
    throw new ConnectionError(
      ErrorCode.enhanceYourCalm,
      isPing ? TOO_MANY_PINGS : 'too many frames were empty, refused or unknown',
    );
  }

  protected handleHeaders(frame: FrameReader): void {
    const { stream: id } = frame;
    const isLast = (frame.flags & Flag.endStream) !== 0;
    // Even a refused block must be decoded, because it may change the HPACK table (RFC 9113, 4.3).
    const head = this.#decoder.decode(frame.bytes, frame.start, frame.end);

    const opensStream = id > this.lastStreamId && id % 2 === 1;
    if (!opensStream) {
      this.handleControl(frame);
      this.#handleTrailers(id, isLast && head?.kind === 'trailers');
      return;
    }

    const isRequest = head?.kind === 'request';
    const isFull = this.streams.size >= this.#limits.streamsMax;
    const isAfterDrain = id > this.#acceptedStreamIdMax;
    if (!isRequest || isFull || isAfterDrain) {
      this.lastStreamId = id;

      // Invalid headers always count against the flood limit. A valid request counts only after many refusals.
      if (isRequest) this.#refusedStreamCount += 1;
      const countsAsFlood = !isRequest || this.#refusedStreamCount > TOLERATED_REFUSALS;
      if (countsAsFlood) this.handleControl(frame);

      // Only REFUSED_STREAM tells the client that it may retry the call (RFC 9113, 8.7).
      const isTooLarge = head === null;
      if (isTooLarge) this.reset(id, ErrorCode.enhanceYourCalm);
      else if (isFull || isAfterDrain) this.reset(id, ErrorCode.refusedStream);
      else this.reset(id, ErrorCode.protocol);
      return;
    }

    this.#openCall(id, head, isLast);
  }

  #openCall(id: number, head: RequestHead, isLast: boolean): void {
    const stream = new ServerStream(this);
    stream.encoding = head.encoding;
    stream.contentBytesLeft = head.contentLength;
    stream.firstWindowBytes = this.#firstWindowBytes;
    stream.receiveWindow = this.#firstWindowBytes;

    stream.callBytes += head.bytes;
    this.#totalCallBytes += stream.callBytes;
    if (this.#totalCallBytes > this.#callMemory.bytes)
      this.#callMemory.resize(this.#totalCallBytes);
    // To make room, the memory pool may have closed this very connection, which releases its reservation.
    const wasEvicted = this.#callMemory.bytes === 0;
    if (wasEvicted)
      throw new ConnectionError(ErrorCode.enhanceYourCalm, this.#events.memory.shortageText);

    if (this.#isIdle) this.#setIdle(false);
    this.charge(CALL_COST_FRAMES);
    this.add(stream, id);

    const { http } = this.#events;
    if (head.httpFields === null || http === undefined) {
      new ServerCall(this, stream, head).start();
    } else {
      const abort = (): void => this.reset(id, ErrorCode.internal, null);
      const request = new Http2Request(this.socket, stream, head.httpFields, isLast);
      http(request, new Http2Response(this, stream, request, abort));
    }
    if (isLast) this.deliver(stream, NO_BYTES, 0, 0, true);
  }

  #setIdle(isIdle: boolean): void {
    this.#isIdle = isIdle;
    this.#slot?.setIdle(isIdle);
  }

  #handleTrailers(id: number, isValid: boolean): void {
    const stream = this.findStream(id);
    if (stream === undefined) {
      // Trailers are no error if the client may have sent them before it saw our reset.
      if (id > this.lastResetId)
        throw new ConnectionError(ErrorCode.streamClosed, `stream ${id} is closed`);
    } else if (isValid || stream.hasReceivedEnd) {
      // `deliver` resets a stream that has already ended, with STREAM_CLOSED.
      this.deliver(stream, NO_BYTES, 0, 0, true);
    } else {
      this.reset(id, ErrorCode.protocol);
    }
  }

  protected override tick(ms: number): void {
    super.tick(ms);

    let unsentBytes = this.outputBytes;
    for (const stream of this.streams.values()) {
      this.#resetIfStalled(stream, ms);
      unsentBytes += Math.min(stream.unsentBytes, UNSENT_BYTES_COUNTED_MAX);
    }
    this.#callMemory.resize(this.#totalCallBytes);
    this.#unsentMemory.resize(unsentBytes);

    if (!this.#isIdle && this.streams.size === 0) this.#setIdle(true);
    this.#newestTwoTicksAgo = this.#newestAtLastTick;
    this.#newestAtLastTick = this.lastStreamId;
  }

  /** Resets a stream whose client does not close it after the answer, or has stopped reading. */
  #resetIfStalled(stream: Stream, ms: number): void {
    const { id, hasSentEnd, hasUnsent } = stream;
    if (!hasSentEnd && !hasUnsent) return;

    stream.stalledMs += ms;
    if (hasSentEnd) {
      if (stream.stalledMs > HALF_CLOSED_TIMEOUT_MS) this.reset(id, ErrorCode.none, null);
    } else if (
      stream.stalledMs > this.#limits.stallTimeoutMs &&
      (!this.#limits.keepsStalledReaders || mustEndStalledReaders(this.#events.memory))
    ) {
      this.abort(stream);
    }
  }
}
