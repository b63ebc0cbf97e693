/**
 * Cuts the bytes of a connection into frames. It removes padding, and joins the frames of a header block. A DATA frame that arrives in
 * parts becomes several frames, so that it need not be copied.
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
} from './frames.js';

/** The same limit as in nghttp2 (CVE-2024-28182). */
const CONTINUATIONS_MAX = 8;
const PRIORITY_BYTES = 5;

/** A cursor: after `next` has returned true, its fields describe one frame. So a frame allocates nothing. */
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
  /** `bytes` will be overwritten, so what is kept of them must be copied. */
  isLent = false;
  #input: Buffer = NO_BYTES;
  #at = 0;
  /** How much of the current DATA frame has not arrived, and the flags for its last part. */
  #missingBytes = 0;
  #lastFlags = 0;
  /** A header block whose last frame has not arrived. */
  #block: { readonly stream: number; readonly flags: number; readonly parts: Buffer[] } | null =
    null;

  get content(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  /** Call it only after `next` has returned false, or after `takeRest`. From then on, `bytes` may be overwritten if `isLent`. */
  add(bytes: Buffer, isLent = false): void {
    const hasBegun = this.#input.length > 0;
    this.#input = hasBegun ? Buffer.concat([this.#input, bytes]) : bytes;
    this.isLent = isLent && !hasBegun;
  }

  /** Removes and returns the bytes after the current frame. */
  takeRest(): Buffer {
    const [input, at] = [this.#input, this.#at];
    [this.#input, this.#at] = [NO_BYTES, 0];
    if (at === input.length) return NO_BYTES;
    return this.isLent ? Buffer.from(input.subarray(at)) : input.subarray(at);
  }

  /** Returns false if no complete frame is left. Throws a ConnectionError if the frame is malformed. */
  next(): boolean {
    while (this.#cut()) {
      const isPart = this.type === FrameType.headers && (this.flags & Flag.endHeaders) === 0;
      if (this.#block === null && !isPart && this.type !== FrameType.continuation) return true;
      if (this.#join()) return true;
    }
    this.#input = this.takeRest();
    this.bytes = NO_BYTES;
    return false;
  }

  #cut(): boolean {
    if (this.#missingBytes > 0) return this.#cutData(this.#at);
    const bytes = this.#input;
    const at = this.#at;
    if (bytes.length - at < FRAME_HEADER_BYTES) return false;
    const first = bytes.readInt32BE(at);
    this.length = first >>> 8;
    this.type = first & 0xff;
    this.flags = bytes[at + 4] ?? 0;
    this.stream = bytes.readInt32BE(at + 5) & INT31_MAX;
    checkFrame(this.type, this.flags, this.stream, this.length);
    this.bytes = bytes;
    this.start = at + FRAME_HEADER_BYTES;
    this.end = this.start + this.length;
    if (this.end > bytes.length) {
      const isPlainData = this.type === FrameType.data && (this.flags & Flag.padded) === 0;
      if (!isPlainData) return false;
      [this.#missingBytes, this.#lastFlags] = [this.length, this.flags];
      return this.#cutData(this.start);
    }
    this.#at = this.end;
    if (this.type <= FrameType.headers) this.#trim();
    return true;
  }

  /** Takes what has arrived of the current DATA frame. */
  #cutData(start: number): boolean {
    this.bytes = this.#input;
    this.length = Math.min(this.#missingBytes, this.bytes.length - start);
    this.start = start;
    this.#at = this.end = start + this.length;
    this.#missingBytes -= this.length;
    this.flags = this.#missingBytes === 0 ? this.#lastFlags : 0;
    return this.length > 0;
  }

  /** Priorities are ignored (RFC 9113, 5.3.2). */
  #trim(): void {
    if ((this.flags & Flag.padded) !== 0) this.end -= this.bytes[this.start++] ?? 0;
    if (this.type === FrameType.headers && (this.flags & Flag.priority) !== 0)
      this.start += PRIORITY_BYTES;
    if (this.start > this.end)
      throw new ConnectionError(ErrorCode.protocol, 'a frame is shorter than its padding');
  }

  /** Returns true if the header block is complete. It then looks like one HEADERS frame. */
  #join(): boolean {
    const expected = this.#block === null ? FrameType.headers : FrameType.continuation;
    const { stream, flags, parts } = (this.#block ??= {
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
    this.#block = null;
    this.bytes = Buffer.concat(parts);
    [this.type, this.flags, this.start, this.end] = [
      FrameType.headers,
      flags,
      0,
      this.bytes.length,
    ];
    return true;
  }
}
