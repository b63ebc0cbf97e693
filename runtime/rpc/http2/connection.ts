/**
 * The base class of `ClientConnection` and `ServerConnection`, our own HTTP/2 (RFC 9113). It does what both sides need:
 * settings, flow control, keepalive and errors. docs/decisions.md#fast-http2 says why this code exists.
 *
 * For speed, the frames of one event leave in one system call. For fairness, a connection handles a limited number of
 * frames in one turn, and then lets the event loop serve other connections.
 *
 * The input is in one of four states. `#receive` pauses the socket at the end of a turn.
 * - Reading: frames are handled as they arrive.
 * - Yielded: the turn has ended. `#resumeReading` runs after the event loop has served the other connections.
 * - Delayed: the same, but `#resumeReading` runs only after the time that was given to `delay`.
 * - Backpressured: `#resumeReading` has found too much unsent output. The next write in `#flush` resumes reading.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { status } from '@grpc/grpc-js';
import { IdMap } from '#core/collections/id-map.js';
import { TRANSFER_BYTES_MIN } from '../transport/channel-options.js';
import { FrameReader } from './frame-reader.js';
import {
  ConnectionError,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FRAME_BYTES_MAX,
  FrameBuffer,
  FrameType,
  INT31_MAX,
  NO_BYTES,
  PING_BYTES,
  readSettings,
  Setting,
} from './frames.js';
import { EMPTY_TABLE } from './hpack.js';
import { TURN_MS, type CallStatus, type StreamConnection, type Stream } from './stream.js';

export interface Http2Limits {
  /** The flow-control window for received data, of each stream and of the connection. It must exceed 64 KiB. */
  readonly windowBytes: number;
  /** The largest message that this side accepts. */
  readonly messageBytesMax: number;
  readonly headerListBytesMax: number;
  /** The time between two PINGs, and the time limit for the answer. A transfer that advances counts as an answer. */
  readonly keepaliveMs: number;
  readonly keepaliveTimeoutMs: number;
}

/**
 * A socket emits this event in place of `data` if it reuses its read buffer. The bytes are valid only during the event.
 */
export const BORROWED_DATA = 'lentData';

/** While the output buffer holds this many bytes, messages wait in their streams. */
const CONGESTED_BYTES = 256 * 1024;
/**
 * Only DATA has flow control. So if this much output waits for the other side, the connection stops reading its frames.
 */
const UNSENT_BYTES_MAX = 8 * CONGESTED_BYTES;
/**
 * A turn (the work before the connection yields to the event loop) ends after the socket read that reaches this many
 * frames. A header block counts once for each 64 bytes.
 */
const FRAMES_PER_TURN = 4_096;
/** The hard limit, which ends a turn even in the middle of one socket read. */
const FRAMES_PER_TURN_MAX = 2 * FRAMES_PER_TURN;
/** Charging this cost ends the turn after the current frame. */
const WHOLE_TURN = FRAMES_PER_TURN_MAX;
/** A turn also ends after TURN_MS. To save clock reads, the time is not checked after DATA frames below this size. */
const LONG_FRAME_BYTES = 1_024;
/** When a connection closes, at most this many of its calls end in one turn. */
const STREAMS_CLOSED_PER_TURN = 1_024;
/** How long the answer to a PING may wait. This is the default of QUIC (RFC 9000, 18.2). */
const ACK_DELAY_MS_MAX = 25;
/** How long the other side may take to read a GOAWAY. */
const GOAWAY_LINGER_MS = 1_000;

export abstract class Connection implements StreamConnection {
  readonly limits: Http2Limits;
  sendWindow = DEFAULT_WINDOW_BYTES;
  isClosed = false;
  protected readonly socket: Socket;
  protected readonly streams = new IdMap<Stream>();
  /** The id of the newest stream. Only clients open streams. */
  protected lastStreamId = 0;
  /**
   * The highest id of a stream that this side has reset. Frames for streams up to this id may have been sent before the
   * other side knew of the reset.
   */
  protected lastResetId = 0;
  /**
   * A stream may exceed its window by this much, because the stream may begin before our SETTINGS arrive (RFC 9113,
   * 6.9.3).
   */
  protected windowSlackBytes = 0;
  protected hasSettings = false;
  protected theirStreamsMax = Infinity;
  readonly #reader = new FrameReader();

  /** A frame that is added directly waits for the next flush. Use `output()`, which also schedules that flush. */
  readonly #unsentFrames = new FrameBuffer();
  /** Streams with data to send, in round-robin order. */
  readonly #readyStreams = new Set<Stream>();
  readonly #tickTimer: NodeJS.Timeout;
  /**
   * The last buffer that the kernel did not take at once. This buffer is used again when the socket has nothing left to
   * write.
   */
  #spareBuffer: Buffer = NO_BYTES;
  #theirInitialWindowBytes = DEFAULT_WINDOW_BYTES;
  /** The bytes of DATA that were received since the last WINDOW_UPDATE of the connection. */
  #receivedBytes = 0;

  /** The work of this turn, counted in frames. */
  #turnCost = 0;
  /** How long reading pauses after this turn. With 0, the connection only yields. */
  #readDelayMs = 0;
  /** True while reading is paused until the other side has read our frames. */
  #isPausedForBackpressure = false;
  #isFlushDue = false;
  /** True if the socket has not finished the last write by the last tick. */
  #isSocketFull = false;
  /** True if the next header block must begin with an HPACK table size update (RFC 7541, 4.2). */
  #isTableSizeDue = false;

  #sincePingMs = 0;
  #awaitsPingAck = false;
  #bytesSinceTick = 0;
  #ackTimer: NodeJS.Timeout | null = null;

  /** Timeouts are checked every `tickMs`. The timeouts count ticks, so a pause of this process ends no connection. */
  constructor(
    socket: Socket,
    limits: Http2Limits,
    tickMs: number,
    settings: readonly (readonly [number, number])[],
  ) {
    this.socket = socket;
    this.limits = limits;

    const { windowBytes, headerListBytesMax } = limits;
    this.output().addSettings([...settings, [Setting.maxHeaderListSize, headerListBytesMax]]);
    this.output().addNumber(FrameType.windowUpdate, 0, windowBytes - DEFAULT_WINDOW_BYTES);
    this.#tickTimer = setInterval(() => this.tick(tickMs), tickMs).unref();

    socket.on('data', (bytes: Buffer) => this.#receive(bytes, false));
    socket.on(BORROWED_DATA, (bytes: Buffer) => this.#receive(bytes, true));
    socket.on('drain', () => {
      // A full socket gets room only when the other side takes bytes. Our PING may wait behind them.
      if (this.#isSocketFull) this.#awaitsPingAck = false;
      this.#flush();
    });
    // If all addresses of a host fail, the error has a code but no message.
    socket.on('error', (error: NodeJS.ErrnoException) =>
      this.handleDisconnect(error.message || String(error.code)),
    );
    for (const event of ['end', 'close'])
      socket.on(event, () => this.handleDisconnect('the connection was closed'));
  }

  protected abstract handleHeaders(frame: FrameReader): void;
  /**
   * A frame has arrived that carries no part of a call. `frame.type` has its type. This method may throw a
   * ConnectionError.
   */
  protected abstract handleControl(frame: FrameReader): void;
  /**
   * A stream no longer counts as open. `wasAborted` says that the other side reset it, or broke its
   * rules, before its end.
   */
  protected abstract onStreamRemoved(stream: Stream, wasAborted: boolean): void;
  abstract askToOpenWindow(stream: Stream): boolean;
  abstract finished(stream: Stream): void;

  countSent(bytes: number): void {
    this.sendWindow -= bytes;
  }

  /** Returns the buffer for outgoing frames, and schedules a flush. Some callers need only the flush. */
  output(): FrameBuffer {
    if (!this.#isFlushDue) {
      this.#isFlushDue = true;
      process.nextTick(this.#flush);
    }
    return this.#unsentFrames;
  }

  room(): number {
    const isCongested = this.#unsentFrames.length >= CONGESTED_BYTES;
    return isCongested ? 0 : Math.min(this.sendWindow, FRAME_BYTES_MAX);
  }

  schedule(stream: Stream): void {
    if (!stream.hasUnsent || stream.sendWindow <= 0) return;
    this.#readyStreams.add(stream);
    this.output();
  }

  sendHeaders({ id }: Stream, block: Buffer, isLast: boolean): void {
    this.output().addHeaders(
      id,
      this.#isTableSizeDue ? Buffer.concat([EMPTY_TABLE, block]) : block,
      isLast,
    );
    this.#isTableSizeDue = false;
  }

  /** Closes the connection now. Open calls end as UNAVAILABLE, with this text. */
  destroy(details: string): void {
    const { bytes, length } = this.#unsentFrames;
    // Send the last answers of this turn, as far as the kernel takes them at once.
    if (length > 0 && this.socket.writable) this.socket.write(bytes.subarray(0, length));
    this.#unsentFrames.length = 0;
    this.#unsentFrames.bytes = NO_BYTES;

    this.close({ code: status.UNAVAILABLE, details });
    this.socket.destroy();
  }

  protected handleDisconnect(details: string): void {
    this.destroy(details);
  }

  protected handleInternalError(error: unknown): void {
    throw error;
  }

  /** Counts work that the size of a frame does not show, in the unit of FRAMES_PER_TURN. */
  protected charge(frames: number): void {
    this.#turnCost += frames;
  }

  /** Ends this turn after the current frame, and reads nothing for this time. */
  protected delay(ms: number): void {
    this.#readDelayMs = ms;
    this.charge(WHOLE_TURN);
  }

  /** The memory of frames that the kernel has not taken. */
  protected get outputBytes(): number {
    return this.#unsentFrames.length + this.socket.writableLength;
  }

  /** Tells the other side why the connection ends, and closes it. */
  protected goAway(code: number, details: string, lastStreamId = 0): void {
    if (this.isClosed) return;
    this.#unsentFrames.addGoAway(lastStreamId, code, details);
    this.socket.end(this.#unsentFrames.bytes.subarray(0, this.#unsentFrames.length));
    setTimeout(() => this.socket.destroy(), GOAWAY_LINGER_MS).unref();
    this.close({ code: status.UNAVAILABLE, details });
  }

  /** Ends all calls. Nothing is sent or handled afterwards. */
  protected close(reason: CallStatus): void {
    this.isClosed = true;
    clearInterval(this.#tickTimer);

    const streams = this.streams.values();
    this.streams.clear();
    this.#readyStreams.clear();
    closeAll(streams, reason);
  }

  protected add(stream: Stream, id: number): void {
    this.lastStreamId = id;
    stream.id = id;
    stream.sendWindow = this.#theirInitialWindowBytes;
    this.streams.set(id, stream);
  }

  protected remove(stream: Stream, reason: CallStatus | null): void {
    const wasAborted = reason !== null && stream.listener !== null;
    const wasOpen = this.streams.delete(stream.id);
    if (this.#readyStreams.size > 0) this.#readyStreams.delete(stream);
    stream.close(reason);
    if (wasOpen) this.onStreamRemoved(stream, wasAborted);
  }

  /** Sends RST_STREAM. The listener gets `reason`, which is null if this side is the cause. */
  protected reset(
    id: number,
    code: number,
    reason: CallStatus | null = statusForReset(code),
  ): void {
    this.output().addNumber(FrameType.reset, id, code);
    this.lastResetId = Math.max(this.lastResetId, id);
    const stream = this.streams.get(id);
    if (stream !== undefined) this.remove(stream, reason);
  }

  /** Returns undefined if the stream is closed. Throws a ConnectionError if it was never opened. */
  protected findStream(id: number): Stream | undefined {
    if (id <= this.lastStreamId && id % 2 === 1) return this.streams.get(id);
    throw new ConnectionError(ErrorCode.protocol, `stream ${id} was never opened`);
  }

  /** Passes received bytes to their stream, or resets the stream if the bytes break one of its rules. */
  protected deliver(
    stream: Stream,
    bytes: Buffer,
    start: number,
    end: number,
    isLast: boolean,
  ): void {
    // Without a `content-length` header this value is NaN, so both comparisons with it are false.
    stream.contentBytesLeft -= end - start;
    const hasWrongLength = stream.contentBytesLeft < 0 || (isLast && stream.contentBytesLeft > 0);
    const exceedsWindow = stream.receiveWindow < -this.windowSlackBytes;

    if (stream.hasReceivedEnd) {
      this.reset(stream.id, ErrorCode.streamClosed);
    } else if (exceedsWindow) {
      this.reset(stream.id, ErrorCode.flowControl);
    } else if (hasWrongLength) {
      this.reset(stream.id, ErrorCode.protocol);
    } else if (stream.listener !== null) {
      stream.hasReceivedEnd = isLast;
      stream.receive(bytes, start, end, this.#reader.isBorrowed);
    } else if (isLast) {
      this.remove(stream, null);
    } else {
      // The call has ended, so discard the data. Keep the window open: some clients read only after they
      // have sent everything.
      stream.openWindow();
    }
  }

  protected tick(ms: number): void {
    // An idle connection keeps no buffer.
    if (this.#unsentFrames.length === 0) {
      this.#spareBuffer = NO_BYTES;
      this.#unsentFrames.bytes = NO_BYTES;
    }

    if (this.#bytesSinceTick >= TRANSFER_BYTES_MIN) this.#awaitsPingAck = false;
    this.#bytesSinceTick = 0;
    this.#isSocketFull = this.socket.writableNeedDrain;

    const { keepaliveMs, keepaliveTimeoutMs } = this.limits;
    this.#sincePingMs += ms;
    if (this.#sincePingMs < (this.#awaitsPingAck ? keepaliveTimeoutMs : keepaliveMs)) return;
    if (this.#awaitsPingAck) {
      this.destroy(`no answer to a PING came within ${keepaliveTimeoutMs} ms`);
      return;
    }

    this.#awaitsPingAck = true;
    this.#sincePingMs = 0;
    this.output().add(FrameType.ping, 0, 0, Buffer.alloc(PING_BYTES));
  }

  /**
   * Lets the ready streams add their frames, and writes all frames to the socket. The socket does not copy the bytes,
   * so two buffers take turns:
   * 1. The kernel takes only a part of buffer A. The socket now owns A: new frames in A would overwrite unsent bytes.
   * 2. So A becomes the spare buffer, and new frames go into buffer B.
   * 3. Later, the same happens to B. If the socket was empty before that write, A is free, and takes the new frames.
   *    Otherwise they need a new buffer.
   */
  readonly #flush = (): void => {
    const { socket } = this;
    const output = this.#unsentFrames;

    // This is round-robin: a stream that is added again moves to the end, where the loop visits it again.
    for (const stream of this.#readyStreams) {
      if (this.room() <= 0) break;
      this.#readyStreams.delete(stream);
      if (stream.sendFrame() && stream.hasUnsent) this.#readyStreams.add(stream);
    }
    this.#isFlushDue = false;
    if (this.isClosed || output.length === 0 || socket.writableNeedDrain) return;

    const frames = output.bytes.subarray(0, output.length);
    const freeBuffer = socket.writableLength === 0 ? this.#spareBuffer : NO_BYTES;
    output.length = 0;
    this.#isSocketFull = false;
    socket.write(frames);

    if (this.#isPausedForBackpressure) socket.resume();
    this.#isPausedForBackpressure = false;

    const socketOwnsBuffer = socket.writableLength > 0;
    if (socketOwnsBuffer) {
      this.#spareBuffer = output.bytes;
      output.bytes = freeBuffer;
    }

    // Continue in the next turn, so that a long message does not keep other connections waiting.
    if (this.#readyStreams.size > 0 && this.room() > 0) setImmediate(this.#flush);
  };

  /** Handles the frames of one socket read. If that uses up the turn, it pauses the socket. */
  #receive(bytes: Buffer, isBorrowed: boolean): void {
    const frame = this.#reader;
    const turnEnd = performance.now() + TURN_MS;
    this.#bytesSinceTick += bytes.length;
    if (!this.isClosed) frame.add(bytes, isBorrowed);

    try {
      while (!this.isClosed && this.#turnCost < FRAMES_PER_TURN_MAX && frame.next()) {
        this.#handleFrame(frame);
        const isCostly = frame.type !== FrameType.data || frame.length >= LONG_FRAME_BYTES;
        const isLate = isCostly && performance.now() > turnEnd;
        const isOutputFull = this.#unsentFrames.length > UNSENT_BYTES_MAX;
        if (isLate || isOutputFull) this.charge(WHOLE_TURN);
      }
    } catch (error) {
      if (error instanceof ConnectionError) this.goAway(error.code, error.message);
      else this.handleInternalError(error);
    }
    if (this.#turnCost < FRAMES_PER_TURN) return;

    this.#turnCost = 0;
    this.socket.pause();
    // Return the unhandled bytes to the socket, so that it does not emit `end` before they are handled.
    this.socket.unshift(frame.takeRest());

    if (this.#readDelayMs === 0) setImmediate(this.#resumeReading);
    else setTimeout(this.#resumeReading, this.#readDelayMs);
    this.#readDelayMs = 0;
  }

  readonly #resumeReading = (): void => {
    this.#isPausedForBackpressure = !this.isClosed && this.#unsentFrames.length > UNSENT_BYTES_MAX;
    if (!this.#isPausedForBackpressure) this.socket.resume();
  };

  #handleFrame(frame: FrameReader): void {
    const { type } = frame;
    this.#turnCost += type === FrameType.data ? 1 : 1 + ((frame.end - frame.start) >> 6);
    if (!this.hasSettings && type !== FrameType.settings) {
      throw new ConnectionError(ErrorCode.protocol, 'the first frame must be SETTINGS');
    }

    if (type === FrameType.data) this.#handleData(frame);
    else if (type === FrameType.headers) this.handleHeaders(frame);
    else if (type === FrameType.windowUpdate) this.#handleWindowUpdate(frame);
    else if (type === FrameType.reset) this.#handleResetFrame(frame);
    else {
      const isAck = (frame.flags & Flag.ack) !== 0;
      if (type === FrameType.settings && !isAck) this.#applySettings(readSettings(frame.content));
      if (type === FrameType.ping && !isAck) this.#acknowledgePing(frame.content);
      // The other side's own PING may be all that it sends during a download.
      if (type === FrameType.ping) this.#awaitsPingAck = false;
      this.handleControl(frame);
    }
  }

  /**
   * gRPC for Go sends a PING after almost every message, to estimate the bandwidth.
   * An answer in a packet of its own would double the writes of a busy connection.
   * So the answer waits briefly for other frames, as acknowledgements do in TCP.
   */
  #acknowledgePing(content: Buffer): void {
    this.#unsentFrames.add(FrameType.ping, Flag.ack, 0, content);
    this.#ackTimer ??= setTimeout(() => {
      this.#ackTimer = null;
      this.output();
    }, ACK_DELAY_MS_MAX).unref();
  }

  #handleData(frame: FrameReader): void {
    const { stream: id, length, start, end } = frame;
    const isLast = (frame.flags & Flag.endStream) !== 0;

    // Only the windows of the streams hold data back, so that a paused stream does not stop the others.
    this.#receivedBytes += length;
    if (this.#receivedBytes >= this.limits.windowBytes / 2) {
      this.output().addNumber(FrameType.windowUpdate, 0, this.#receivedBytes);
      this.#receivedBytes = 0;
    }

    // An empty DATA frame counts as a control frame, so that a server can limit a flood of them.
    if (start === end && !isLast) this.handleControl(frame);

    const stream = this.findStream(id);
    if (stream !== undefined) {
      stream.receiveWindow -= length;
      this.deliver(stream, frame.bytes, start, end, isLast);
    } else if (id > this.lastResetId) this.reset(id, ErrorCode.streamClosed);
  }

  protected handleReset(stream: Stream, code: number): void {
    this.remove(stream, statusForReset(code));
  }

  #handleResetFrame({ stream: id, bytes, start }: FrameReader): void {
    const stream = this.findStream(id);
    if (stream !== undefined) this.handleReset(stream, bytes.readUInt32BE(start));
  }

  #handleWindowUpdate({ stream: id, bytes, start }: FrameReader): void {
    const increment = bytes.readInt32BE(start) & INT31_MAX;
    // The id 0 stands for the whole connection.
    const stream = id === 0 ? null : this.findStream(id);
    // An update may still arrive for a closed stream (RFC 9113, 6.9).
    if (stream === undefined) return;

    const isForConnection = stream === null;
    const target = isForConnection ? this : stream;
    target.sendWindow += increment;

    const isInvalid = increment === 0 || target.sendWindow > INT31_MAX;
    if (isInvalid) {
      const code = increment === 0 ? ErrorCode.protocol : ErrorCode.flowControl;
      if (isForConnection)
        throw new ConnectionError(code, `the window can't grow by ${increment} bytes`);
      this.reset(id, code);
    } else if (!isForConnection) {
      this.schedule(stream);
    } else if (this.#readyStreams.size > 0) {
      // Schedule a flush for the streams that have waited for this window.
      this.output();
    }
  }

  #applySettings(settings: ReadonlyMap<number, number>): void {
    this.hasSettings = true;
    this.theirStreamsMax = settings.get(Setting.maxConcurrentStreams) ?? this.theirStreamsMax;
    this.#isTableSizeDue ||= settings.has(Setting.headerTableSize);

    // A new initial window also changes the windows of the open streams, by the difference (RFC 9113, 6.9.2).
    const windowBytes = settings.get(Setting.initialWindowSize) ?? this.#theirInitialWindowBytes;
    // Updating eight streams counts as the work of one frame.
    this.charge(this.streams.size >> 3);
    for (const stream of this.streams.values()) {
      stream.sendWindow += windowBytes - this.#theirInitialWindowBytes;
      if (stream.sendWindow > INT31_MAX) {
        throw new ConnectionError(
          ErrorCode.flowControl,
          `the window of stream ${stream.id} is too large`,
        );
      }
      this.schedule(stream);
    }
    this.#theirInitialWindowBytes = windowBytes;

    this.output().add(FrameType.settings, Flag.ack, 0, NO_BYTES);
  }
}

function closeAll(streams: Stream[], reason: CallStatus): void {
  for (const stream of streams.splice(0, STREAMS_CLOSED_PER_TURN)) stream.close(reason);
  if (streams.length > 0) setImmediate(closeAll, streams, reason);
}

/** The status of a call whose stream was reset with this code ("gRPC over HTTP2", section "Errors"). */
export function statusForReset(code: number): CallStatus {
  return (
    STATUS_BY_RESET_CODE[code] ?? {
      code: status.INTERNAL,
      details: `Received RST_STREAM with code ${code}`,
    }
  );
}

const STATUS_BY_RESET_CODE: Readonly<Record<number, CallStatus>> = {
  [ErrorCode.refusedStream]: { code: status.UNAVAILABLE, details: 'Stream refused by server' },
  [ErrorCode.cancel]: { code: status.CANCELLED, details: 'Call cancelled' },
  [ErrorCode.enhanceYourCalm]: { code: status.RESOURCE_EXHAUSTED, details: 'A limit was exceeded' },
  [ErrorCode.inadequateSecurity]: {
    code: status.PERMISSION_DENIED,
    details: 'Protocol not secure enough',
  },
};
