/**
 * One stream of our own HTTP/2, on a client or a server. It carries the messages of one gRPC call in both directions:
 * it splits outgoing messages into DATA frames as flow control allows, and joins incoming frames into messages for
 * its listener. Sources: RFC 9113, sections 5.1 and 5.2; "gRPC over HTTP2" (PROTOCOL-HTTP2.md of gRPC).
 *
 * Both directions have a direct way and a buffered way:
 * - `write` puts a message into the connection's output if it fits into one frame now. Otherwise the message waits in
 *   the send queue, and the connection calls `sendFrame` whenever there is room.
 * - `receive` delivers complete messages from the frame itself if it can. The other bytes wait in the receive buffer.
 */
import { performance } from 'node:perf_hooks';
import { status, type Metadata } from '@grpc/grpc-js';
import { claimedSize, decompress } from '../server/decompression.js';
import { LongMessage, type EncodedMessage } from '../transport/encoded-message.js';
import { COMPRESSION_REFUSED } from '../transport/raw-messages.js';
import {
  DEFAULT_WINDOW_BYTES,
  Flag,
  FRAME_BYTES_MAX,
  FrameType,
  NO_BYTES,
  writeUint32,
  type FrameBuffer,
} from './frames.js';
import { PROGRESS_FRACTION } from '../limits/http2-limits.js';

export interface CallStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata?: Metadata | null | undefined;
}

export interface StreamListener {
  /** A message has arrived. It may be a view of a larger buffer. */
  received(message: Buffer): void;
  /** More bytes of a message have arrived, but not all. */
  receiving?(): void;
  /** The other side has sent all its messages. */
  halfClosed(): void;
  /** A message is too large, or can't be decompressed. No message follows. */
  unreadable(problem: CallStatus): void;
  /** The memory of received bytes that are not delivered yet has changed. The listener may end the call. */
  buffered?(bytes: number): void;
  /** Reserves `bytes` of memory for a large message. Calls `proceed` when the memory is reserved, perhaps at once. */
  reserve?(bytes: number, proceed: () => void): void;
  /** This is the last event. `reason` is null if this side has ended the call. */
  closed(reason: CallStatus | null): void;
}

export interface StreamConnection {
  readonly limits: { readonly windowBytes: number; readonly messageBytesMax: number };
  /** A DATA frame of this size is in the output buffer. */
  countSent(bytes: number): void;
  /** How many bytes of DATA one frame may have now. */
  room(): number;
  /** Returns the output buffer, whose frames are sent in this turn of the event loop. */
  output(): FrameBuffer;
  /** Calls `sendFrame` of the stream whenever there is room, until `sendFrame` returns false. */
  schedule(stream: Stream): void;
  sendHeaders(stream: Stream, block: Buffer, isLast: boolean): void;
  /** Returns false if the other side must not send more yet. The connection then calls `openWindow` later. */
  askToOpenWindow(stream: Stream): boolean;
  /** The stream has sent its last frame. */
  finished(stream: Stream): void;
}

interface UnsentChunk {
  bytes: Uint8Array;
  readonly isLast: boolean;
  readonly sent: (() => void) | null;
  next: UnsentChunk | null;
}

/** Each message begins with one byte that says whether it is compressed, and four with its length. */
const PREFIX_BYTES = 5;
/** Further messages wait for the next turn of the event loop, so that other streams are served too. */
const MESSAGES_PER_TURN = 32;
/** A turn of a stream or a connection also ends after this time. */
export const TURN_MS = 10;

export class Stream {
  /** The id is 0 while a client waits until it may open the stream. */
  id = 0;
  /** The listener becomes null after its last event. */
  listener: StreamListener | null = null;
  /** The value of `grpc-encoding`. */
  encoding = 'identity';
  allowsCompression = true;
  /** False for a request that is not gRPC: the listener gets the bytes as they arrive. */
  hasMessages = true;
  /** The receive buffer is at most this many times larger than the received part of the message. */
  bufferFactor = 8;
  /**
   * The size of the first receive window of a server's stream, or Infinity after the window has grown. A large request
   * may wait for memory with this many bytes received, so its buffer is no larger.
   */
  firstWindowBytes = Infinity;

  /** Flow control: how many more bytes this side may send, and how many the other side may send. */
  sendWindow = 0;
  receiveWindow: number;
  hasSentEnd = false;
  hasReceivedEnd = false;
  /** The bytes that `content-length` still promises, or NaN without this header. */
  contentBytesLeft = NaN;
  unsentBytes = 0;
  /** Whether the handler of a server has given a response. */
  isAnswered = false;
  /**
   * For how long the other side has stopped reading, or has not closed a finished call. The server connection increases
   * this time.
   */
  stalledMs = 0;

  readonly #connection: StreamConnection;
  /** The send queue is a linked list, because `shift` copies all of a long array. */
  #firstUnsent: UnsentChunk | null = null;
  #lastUnsent: UnsentChunk | null = null;
  /** The bytes that have left the send queue since `stalledMs` was last reset. */
  #progressBytes = 0;
  /** The highest value of `unsentBytes` since the send queue was last empty. */
  #peakUnsentBytes = 0;
  /** The header block that `finish` has set. It is sent when the send queue is empty. */
  #trailers: Buffer | null = null;

  /** Received bytes that are not delivered yet, from `#start` to `#end`. Bytes before `#end` never change. */
  #receiveBuffer: Buffer = NO_BYTES;
  #start = 0;
  #end = 0;
  /** The size of the message that waits to be decompressed. */
  #compressedBytes = 0;
  /** The value that the listener's `buffered` got last. */
  #reportedBytes = 0;
  #isPaused = false;
  /**
   * Keeps the messages in order, even if the listener calls `resume` from a callback. Delivery is blocked:
   * - during the listener's `received`, until it returns;
   * - while a message is decompressed, or the stream has yielded its turn, until `#resumeDelivery`;
   * - for ever after `unreadable` or `halfClosed`.
   */
  #isDeliveryBlocked = false;

  constructor(connection: StreamConnection) {
    this.#connection = connection;
    this.receiveWindow = connection.limits.windowBytes;
  }

  get hasUnsent(): boolean {
    return this.#firstUnsent !== null;
  }

  /** The size of the message that has begun to arrive, or 0 if there is none. */
  get incomingBytes(): number {
    return this.#end - this.#start < PREFIX_BYTES
      ? 0
      : this.#receiveBuffer.readUInt32BE(this.#start + 1);
  }

  /**
   * Sends a message. `sent` is called when the whole message has passed flow control, which may be at once,
   * and never if the stream breaks. A client sets `isLast` to end its half of the stream.
   */
  write(message: EncodedMessage, sent: (() => void) | null, isLast = false): void {
    if (this.listener === null || this.#trailers !== null) return;

    const length = PREFIX_BYTES + message.length;
    const isInParts = message instanceof LongMessage;
    const mustQueue =
      isInParts || this.hasUnsent || length > this.sendWindow || length > this.#connection.room();
    if (mustQueue) {
      const prefix = new Uint8Array(PREFIX_BYTES);
      writeUint32(prefix, 1, message.length);
      const parts = isInParts ? message.parts : [message];
      const chunks = message.length === 0 ? [prefix] : [prefix, ...parts];
      const last = chunks.pop() as Uint8Array;
      for (const part of chunks) this.#enqueue(part, null, false);
      this.#enqueue(last, sent, isLast);
      this.#connection.schedule(this);
      return;
    }

    // The message fits into one frame now, so write it directly. Its first byte, 0, means that it is not compressed.
    const output = this.#connection.output();
    const offset = output.beginData(isLast ? Flag.endStream : 0, this.id, length);
    output.bytes[offset] = 0;
    writeUint32(output.bytes, offset + 1, message.length);
    output.bytes.set(message, offset + PREFIX_BYTES);
    this.#recordSent(length, isLast);
    sent?.();
  }

  /** Like `write`, for a stream without messages. */
  writeBytes(bytes: Uint8Array, sent: () => void, isLast: boolean): void {
    if (this.listener === null) return;
    this.#enqueue(bytes, sent, isLast);
    this.#connection.schedule(this);
  }

  /** A server ends the call with this header block, after all its messages. */
  finish(trailers: Buffer): void {
    if (this.listener === null) return;
    this.#trailers = trailers;
    this.#receiveBuffer = NO_BYTES;
    this.#start = 0;
    this.#end = 0;

    // `sendFrame` calls this method again after each frame.
    if (this.hasUnsent) return;
    this.#connection.sendHeaders(this, trailers, true);
    this.#recordSent(0, true);
  }

  /**
   * Sends one frame from the send queue. Returns false if the queue is empty, or the window of this stream is used up.
   */
  sendFrame(): boolean {
    const chunk = this.#firstUnsent;
    if (chunk === null || this.sendWindow <= 0) return false;

    const part = chunk.bytes.subarray(0, Math.min(this.sendWindow, this.#connection.room()));
    chunk.bytes = chunk.bytes.subarray(part.length);
    const endsChunk = chunk.bytes.length === 0;
    const isLast = endsChunk && chunk.isLast;
    const output = this.#connection.output();
    const offset = output.beginData(isLast ? Flag.endStream : 0, this.id, part.length);
    output.bytes.set(part, offset);

    this.#peakUnsentBytes = Math.max(this.#peakUnsentBytes, this.unsentBytes);
    this.unsentBytes -= part.length;
    if (endsChunk) this.#dequeue(chunk);

    // Only real progress resets the stall timeout. If every frame did:
    // 1. A client requests a large response, which waits in this queue.
    // 2. Shortly before each timeout, the client opens its window by one byte.
    // 3. The response holds its memory almost for ever.
    this.#progressBytes += part.length;
    const progressBytesMin = Math.max(FRAME_BYTES_MAX, this.#peakUnsentBytes * PROGRESS_FRACTION);
    if (this.#progressBytes >= progressBytesMin || !this.hasUnsent) {
      this.stalledMs = 0;
      this.#progressBytes = 0;
    }
    if (!this.hasUnsent) this.#peakUnsentBytes = 0;

    this.#recordSent(part.length, isLast);
    if (endsChunk) chunk.sent?.();
    if (this.#trailers !== null) this.finish(this.#trailers);
    return true;
  }

  /** Delivers no messages until `resume`. The other side can send one more window. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#deliverBuffered();
  }

  /**
   * Takes the content of a DATA frame. The connection has set `receiveWindow` and `hasReceivedEnd` before.
   * `isBorrowed` says that the socket will reuse `bytes`.
   */
  receive(bytes: Buffer, start: number, end: number, isBorrowed = false): void {
    // Deliver without a copy if no earlier bytes wait, and the listener may keep views of `bytes`.
    const canSkipBuffer = this.#start === this.#end && !isBorrowed;
    const restStart = canSkipBuffer ? this.#deliver(bytes, start, end) : start;
    if (restStart < end && this.#isActive) this.#appendToBuffer(bytes, restStart, end);
    this.#deliverBuffered();

    const awaitsRestOfMessage =
      this.#start < this.#end && !this.#isPaused && !this.#isDeliveryBlocked;
    if (awaitsRestOfMessage) this.listener?.receiving?.();
  }

  /** Drops what is not sent or delivered, and gives the listener its last event. */
  close(reason: CallStatus | null): void {
    const { listener } = this;
    this.listener = null;
    while (this.#firstUnsent !== null) this.#dequeue(this.#firstUnsent);
    this.#receiveBuffer = NO_BYTES;
    listener?.closed(reason);
  }

  /** False once the call has ended, even if its last messages are not sent yet. */
  get #isActive(): boolean {
    return this.listener !== null && this.#trailers === null;
  }

  #enqueue(bytes: Uint8Array, sent: (() => void) | null, isLast: boolean): void {
    const unsent: UnsentChunk = { bytes, isLast, sent, next: null };
    if (this.#lastUnsent === null) this.#firstUnsent = unsent;
    else this.#lastUnsent.next = unsent;
    this.#lastUnsent = unsent;
    this.unsentBytes += bytes.length;
  }

  #dequeue({ bytes, next }: UnsentChunk): void {
    this.unsentBytes -= bytes.length;
    this.#firstUnsent = next;
    if (next === null) this.#lastUnsent = null;
  }

  #recordSent(sentBytes: number, isLast: boolean): void {
    this.sendWindow -= sentBytes;
    this.#connection.countSent(sentBytes);
    if (!isLast) return;
    this.hasSentEnd = true;
    this.#connection.finished(this);
  }

  /**
   * Buffers undelivered bytes. The buffer grows with the bytes that have arrived, because a prefix
   * may claim any length. For example, with a first window of 64 KiB and a request that claims 1 MiB:
   * 1. 1 KiB arrives. The buffer gets 8 KiB (`bufferFactor`).
   * 2. 16 KiB have arrived. The buffer gets 64 KiB, not 128 KiB: the request may have to wait for memory, and the
   *    client can send only its first window meanwhile.
   * 3. `ServerCall` gets the memory, lifts `bufferFactor` and opens the window. The next buffer fits the whole request.
   */
  #appendToBuffer(bytes: Buffer, start: number, end: number): void {
    if (this.#end + end - start > this.#receiveBuffer.length) {
      const keptBytes = this.#end - this.#start;
      const neededBytes = keptBytes + end - start;
      const hasPrefix = keptBytes === 0 && neededBytes >= PREFIX_BYTES;
      const length = hasPrefix ? bytes.readUInt32BE(start + 1) : this.incomingBytes;
      const claimedBytes = PREFIX_BYTES + Math.min(length, this.#connection.limits.messageBytesMax);

      // A client may use the default window until our SETTINGS arrive.
      const windowBytes = Math.max(
        this.firstWindowBytes,
        neededBytes > this.firstWindowBytes ? DEFAULT_WINDOW_BYTES : 0,
      );
      const mayWaitForMemory = neededBytes <= windowBytes && claimedBytes > 2 * windowBytes;
      const expectedBytes = mayWaitForMemory ? windowBytes : claimedBytes;

      // The claim says nothing about the bytes after the first message, so the buffer then doubles.
      const isWithinMessage = neededBytes <= claimedBytes;
      const capacity = isWithinMessage
        ? Math.min(expectedBytes, this.bufferFactor * neededBytes)
        : 2 * neededBytes;

      const larger = Buffer.allocUnsafe(capacity);
      this.#receiveBuffer.copy(larger, 0, this.#start, this.#end);
      this.#receiveBuffer = larger;
      this.#start = 0;
      this.#end = keptBytes;
    }

    this.#end += bytes.copy(this.#receiveBuffer, this.#end, start, end);
  }

  /** Delivers the buffered messages and reports the memory of the rest. Then it reports the end, or asks for more. */
  #deliverBuffered(): void {
    if (this.#start < this.#end) {
      this.#start = this.#deliver(this.#receiveBuffer, this.#start, this.#end);
      if (this.#start >= this.#end) {
        this.#receiveBuffer = NO_BYTES;
        this.#start = 0;
        this.#end = 0;
      }
    }

    const bufferedBytes = this.#receiveBuffer.length + this.#compressedBytes;
    if (bufferedBytes !== this.#reportedBytes) {
      this.#reportedBytes = bufferedBytes;
      this.listener?.buffered?.(bufferedBytes);
    }

    if (this.#isPaused || this.#isDeliveryBlocked || this.listener === null) return;
    if (this.hasReceivedEnd) {
      this.#isDeliveryBlocked = true;
      this.listener.halfClosed();
    } else this.openWindow();
  }

  /** Lets the other side send more, if it has used half of its window. */
  openWindow(): void {
    const { windowBytes } = this.#connection.limits;
    if (this.receiveWindow > windowBytes / 2 || !this.#connection.askToOpenWindow(this)) return;
    this.#connection
      .output()
      .addNumber(FrameType.windowUpdate, this.id, windowBytes - this.receiveWindow);
    this.receiveWindow = windowBytes;
    this.firstWindowBytes = Infinity;
  }

  /** Delivers the complete messages in these bytes. Returns the position of the rest. */
  #deliver(bytes: Buffer, start: number, end: number): number {
    if (!this.hasMessages) return this.#deliverBytes(bytes, start, end);
    const { messageBytesMax } = this.#connection.limits;
    let offset = start;
    let turnEnd: number | null = null;
    for (let count = 1; end - offset >= PREFIX_BYTES; count += 1) {
      if (this.#isPaused || this.#isDeliveryBlocked || !this.#isActive) break;

      const length = bytes.readUInt32BE(offset + 1);
      if (length > messageBytesMax) {
        this.#fail(
          status.RESOURCE_EXHAUSTED,
          `Received message larger than max (${length} vs ${messageBytesMax})`,
        );
        break;
      }
      const flag = bytes[offset];
      const isCompressed = flag === 1 && this.encoding !== 'identity';
      if (flag !== 0 && !isCompressed) {
        this.#fail(
          status.INTERNAL,
          `Received message with the compression flag ${flag}, which is invalid for its grpc-encoding`,
        );
        break;
      }
      const next = offset + PREFIX_BYTES + length;
      if (next > end) break;

      const message = bytes.subarray(offset + PREFIX_BYTES, next);
      this.#isDeliveryBlocked = true;
      if (isCompressed) {
        this.#decompress(message);
      } else {
        // A single message needs no time limit, which saves reading the clock.
        if (next < end) turnEnd ??= performance.now() + TURN_MS;
        this.listener?.received(message);
        const isLate = turnEnd !== null && performance.now() > turnEnd;
        if (count < MESSAGES_PER_TURN && !isLate) this.#isDeliveryBlocked = false;
        else setImmediate(() => this.#resumeDelivery());
      }
      offset = next;
    }
    return offset;
  }

  /**
   * Delivers a body that is not gRPC. The chunks are small, because a delivered chunk no longer counts
   * in the memory limit.
   */
  #deliverBytes(bytes: Buffer, start: number, end: number): number {
    let offset = start;
    while (offset < end && !this.#isPaused && !this.#isDeliveryBlocked && this.#isActive) {
      const next = Math.min(end, offset + FRAME_BYTES_MAX);
      this.#isDeliveryBlocked = true;
      this.listener?.received(bytes.subarray(offset, next));
      this.#isDeliveryBlocked = false;
      offset = next;
    }
    return offset;
  }

  #resumeDelivery(): void {
    this.#isDeliveryBlocked = false;
    this.#deliverBuffered();
  }

  #decompress(bytes: Buffer): void {
    if (!this.allowsCompression) {
      this.listener?.unreadable(COMPRESSION_REFUSED);
      return;
    }

    this.#compressedBytes = bytes.length;
    const start = (): void =>
      decompress(this.#connection, {
        encoding: this.encoding,
        bytes,
        decompressedBytesMax: this.#connection.limits.messageBytesMax,
        isWanted: () => this.#isActive,
        done: (decompressed) => {
          this.#compressedBytes = 0;
          this.listener?.received(decompressed);
          this.#resumeDelivery();
        },
        failed: (problem) => this.listener?.unreadable(problem),
      });

    const { messageBytesMax } = this.#connection.limits;
    const claimedBytes = Math.min(claimedSize(this.encoding, bytes) ?? 0, messageBytesMax);
    if (claimedBytes > FRAME_BYTES_MAX && this.listener?.reserve)
      this.listener.reserve(claimedBytes, start);
    else start();
  }

  #fail(code: number, details: string): void {
    this.#isDeliveryBlocked = true;
    this.listener?.unreadable({ code, details });
  }
}
