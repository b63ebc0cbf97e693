/**
 * Splits the bytes that a `Connection` receives into HTTP/2 frames (RFC 9113, section 4). It removes padding, and joins
 * the frames of a header block. A DATA frame that arrives in parts becomes several frames, so that its data need not be
 * copied.
 */
import {
  checkFrame,
  ConnectionError,
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  INT31_MAX,
  NO_BYTES,
  PRIORITY_BYTES,
} from './frames.js';

/** nghttp2 has the same limit against floods of CONTINUATION frames (CVE-2024-28182). */
const CONTINUATIONS_MAX = 8;

/**
 * The reader is a cursor: after `next` has returned true, its fields describe one frame. So a frame allocates nothing.
 */
export class FrameReader {
  type = 0;
  flags = 0;
  stream = 0;
  /** The length of the payload with its padding, which counts for flow control. */
  length = 0;
  /** The content of the frame is in `bytes`, from `start` to `end`. */
  bytes: Buffer = NO_BYTES;
  start = 0;
  end = 0;
  /** True if `bytes` is a read buffer that the socket reuses. The caller must then copy what it keeps. */
  isBorrowed = false;
  #input: Buffer = NO_BYTES;
  #inputOffset = 0;
  /** How much of the current DATA frame has not arrived, and the flags for its last part. */
  #missingBytes = 0;
  #lastFlags = 0;
  /** A header block whose last frame has not arrived. */
  #partialBlock: {
    readonly stream: number;
    readonly flags: number;
    readonly parts: Buffer[];
  } | null = null;

  get content(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  /**
   * Adds received bytes. Call it only after `next` has returned false, or after `takeRest`.
   * If `isBorrowed` is true, the reader keeps no view of `bytes` beyond that point.
   */
  add(bytes: Buffer, isBorrowed = false): void {
    const hasPartialFrame = this.#input.length > 0;
    this.#input = hasPartialFrame ? Buffer.concat([this.#input, bytes]) : bytes;
    this.isBorrowed = isBorrowed && !hasPartialFrame;
  }

  /** Removes and returns the bytes after the current frame. */
  takeRest(): Buffer {
    const [input, offset] = [this.#input, this.#inputOffset];
    [this.#input, this.#inputOffset] = [NO_BYTES, 0];
    if (offset === input.length) return NO_BYTES;
    return this.isBorrowed ? Buffer.from(input.subarray(offset)) : input.subarray(offset);
  }

  /**
   * Moves to the next frame, or returns false if none is complete. Throws a ConnectionError if the frame is malformed.
   */
  next(): boolean {
    while (this.#readFrame()) {
      const isPartialBlock =
        this.type === FrameType.headers && (this.flags & Flag.endHeaders) === 0;
      if (this.#partialBlock === null && !isPartialBlock && this.type !== FrameType.continuation)
        return true;
      if (this.#joinHeaderBlock()) return true;
    }
    this.#input = this.takeRest();
    this.bytes = NO_BYTES;
    return false;
  }

  #readFrame(): boolean {
    if (this.#missingBytes > 0) return this.#readPartialData(this.#inputOffset);
    const bytes = this.#input;
    const offset = this.#inputOffset;
    if (bytes.length - offset < FRAME_HEADER_BYTES) return false;
    // The header has the length (3 bytes), the type (1), the flags (1) and the stream id (4).
    const lengthAndType = bytes.readInt32BE(offset);
    this.length = lengthAndType >>> 8;
    this.type = lengthAndType & 0xff;
    this.flags = bytes[offset + 4] ?? 0;
    this.stream = bytes.readInt32BE(offset + 5) & INT31_MAX;
    checkFrame(this.type, this.flags, this.stream, this.length);
    this.bytes = bytes;
    this.start = offset + FRAME_HEADER_BYTES;
    this.end = this.start + this.length;
    if (this.end > bytes.length) {
      const isPlainData = this.type === FrameType.data && (this.flags & Flag.padded) === 0;
      if (!isPlainData) return false;
      [this.#missingBytes, this.#lastFlags] = [this.length, this.flags];
      return this.#readPartialData(this.start);
    }
    this.#inputOffset = this.end;
    // This selects DATA (type 0) and HEADERS (type 1), which may have padding.
    if (this.type <= FrameType.headers) this.#stripPaddingAndPriority();
    return true;
  }

  #readPartialData(start: number): boolean {
    this.bytes = this.#input;
    this.length = Math.min(this.#missingBytes, this.bytes.length - start);
    this.start = start;
    this.#inputOffset = this.end = start + this.length;
    this.#missingBytes -= this.length;
    this.flags = this.#missingBytes === 0 ? this.#lastFlags : 0;
    return this.length > 0;
  }

  /** The first byte of a padded frame is the length of its padding. Priorities are deprecated (RFC 9113, 5.3.2). */
  #stripPaddingAndPriority(): void {
    if ((this.flags & Flag.padded) !== 0) this.end -= this.bytes[this.start++] ?? 0;
    if (this.type === FrameType.headers && (this.flags & Flag.priority) !== 0)
      this.start += PRIORITY_BYTES;
    if (this.start > this.end)
      throw new ConnectionError(ErrorCode.protocol, 'a frame is shorter than its padding');
  }

  /**
   * Returns true if, with this frame, the header block is complete. The reader then shows the block
   * as one HEADERS frame.
   */
  #joinHeaderBlock(): boolean {
    const expected = this.#partialBlock === null ? FrameType.headers : FrameType.continuation;
    const { stream, flags, parts } = (this.#partialBlock ??= {
      stream: this.stream,
      flags: this.flags,
      parts: [],
    });
    if (this.type !== expected || this.stream !== stream) {
      throw new ConnectionError(
        ErrorCode.protocol,
        'the frames of a header block are out of order',
      );
    }
    if (parts.length > CONTINUATIONS_MAX) {
      throw new ConnectionError(
        ErrorCode.enhanceYourCalm,
        `a header block has more than ${CONTINUATIONS_MAX} CONTINUATION frames`,
      );
    }
    parts.push(Buffer.from(this.content));
    if ((this.flags & Flag.endHeaders) === 0) return false;
    this.#partialBlock = null;
    this.bytes = Buffer.concat(parts);
    this.type = FrameType.headers;
    this.flags = flags;
    this.start = 0;
    this.end = this.bytes.length;
    return true;
  }
}
