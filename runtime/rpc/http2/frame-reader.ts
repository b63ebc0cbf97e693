/** Cuts the bytes of a connection into frames. It removes padding, and joins the frames of a header block. */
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
  #input: Buffer = NO_BYTES;
  #at = 0;
  /** The bytes after `#input`, if that is a frame that came in parts. */
  #following: Buffer = NO_BYTES;
  /** A header block whose last frame has not arrived. */
  #block: { readonly stream: number; readonly flags: number; readonly parts: Buffer[] } | null =
    null;

  get content(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  /** Call it only after `next` has returned false, or after `takeRest`. */
  add(bytes: Buffer): void {
    if (this.#at < this.#input.length) {
      // Only the frame that has begun is copied.
      const begun = this.#input.subarray(this.#at);
      const hasHeader = begun.length >= FRAME_HEADER_BYTES;
      const missing = hasHeader ? FRAME_HEADER_BYTES + this.length - begun.length : bytes.length;
      this.#input = Buffer.concat([begun, bytes.subarray(0, missing)]);
      if (missing < bytes.length) this.#following = bytes.subarray(missing);
    } else this.#input = bytes;
    this.#at = 0;
  }

  /** Removes and returns the bytes after the current frame. */
  takeRest(): Buffer {
    const [rest, following] = [this.#input.subarray(this.#at), this.#following];
    this.#input = this.#following = NO_BYTES;
    return following.length === 0 ? rest : Buffer.concat([rest, following]);
  }

  /** Returns false if no complete frame is left. Throws a ConnectionError if the frame is malformed. */
  next(): boolean {
    while (this.#cut()) {
      const isPart = this.type === FrameType.headers && (this.flags & Flag.endHeaders) === 0;
      if (this.#block === null && !isPart && this.type !== FrameType.continuation) return true;
      if (this.#join()) return true;
    }
    if (this.#at === this.#input.length) this.bytes = this.#input = NO_BYTES;
    return false;
  }

  #cut(): boolean {
    if (this.#following.length > 0 && this.#at === this.#input.length) {
      [this.#input, this.#following, this.#at] = [this.#following, NO_BYTES, 0];
    }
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
    if (this.end > bytes.length) return false;
    this.#at = this.end;
    if (this.type <= FrameType.headers) this.#trim();
    return true;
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
    parts.push(this.content);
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
