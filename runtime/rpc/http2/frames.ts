/**
 * The frame format of HTTP/2 (RFC 9113, sections 4, 6 and 7): its constants, the checks for received frames,
 * and a buffer that encodes outgoing frames. Both sides of our own HTTP/2 build on it.
 */

export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const Flag = { ack: 1, endStream: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const Setting = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

export const ErrorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
} as const;

export const FRAME_HEADER_BYTES = 9;
/** The largest payload of a frame, in both directions. Every implementation accepts this size. */
export const FRAME_BYTES_MAX = 16_384;
/** A flow-control window before any SETTINGS or WINDOW_UPDATE. */
export const DEFAULT_WINDOW_BYTES = 65_535;
/** The largest window, and the largest id of a stream. */
export const INT31_MAX = 0x7fff_ffff;
export const PING_BYTES = 8;
/** A GOAWAY frame has the last stream id and the error code before its text. */
export const GOAWAY_FIXED_BYTES = 8;
/** A priority has a stream id and a weight. */
export const PRIORITY_BYTES = 5;
/** A setting has an id of 16 bits and a value of 32 bits. */
const SETTING_BYTES = 6;
export const NO_BYTES = Buffer.alloc(0);

/** The other side broke the protocol or a limit. The connection ends with a GOAWAY that has this code and text. */
export class ConnectionError extends Error {
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

const BUFFER_BYTES_MIN = 1_024;

/** Collects frames, so that one system call sends all of them. */
export class FrameBuffer {
  bytes: Buffer = NO_BYTES;
  length = 0;
  /** Where the newest frame begins. It has no meaning while the buffer is empty. */
  #lastFrameAt = 0;

  /** Adds the header of a frame. Returns the position in `bytes` at which the caller must write all of its payload. */
  begin(type: number, flags: number, streamId: number, payloadBytes: number): number {
    const offset = (this.#lastFrameAt = this.#grow(FRAME_HEADER_BYTES + payloadBytes));
    const { bytes } = this;
    // The header has the length (3 bytes), the type (1), the flags (1) and the stream id (4).
    writeUint32(bytes, offset, (payloadBytes << 8) | type);
    bytes[offset + 4] = flags;
    writeUint32(bytes, offset + 5, streamId);
    return offset + FRAME_HEADER_BYTES;
  }

  /**
   * Like `begin`, but extends the newest frame if that frame has data of the same stream, and has room.
   * Each frame costs the receiver CPU time, and one event can cause thousands of small messages.
   */
  beginData(flags: number, streamId: number, payloadBytes: number): number {
    const at = this.#lastFrameAt;
    const joinedBytes = this.length - at - FRAME_HEADER_BYTES + payloadBytes;
    const canExtend =
      this.length > 0 &&
      joinedBytes <= FRAME_BYTES_MAX &&
      this.bytes[at + 3] === FrameType.data &&
      this.bytes.readUInt32BE(at + 5) === streamId;
    if (!canExtend) return this.begin(FrameType.data, flags, streamId, payloadBytes);
    writeUint32(this.bytes, at, (joinedBytes << 8) | FrameType.data);
    this.bytes[at + 4] = flags;
    return this.#grow(payloadBytes);
  }

  /** Returns the position of the new bytes. */
  #grow(byteCount: number): number {
    const offset = this.length;
    this.length += byteCount;
    if (this.length > this.bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(BUFFER_BYTES_MIN, 2 * this.length));
      this.bytes.copy(larger, 0, 0, offset);
      this.bytes = larger;
    }
    return offset;
  }

  add(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const offset = this.begin(type, flags, streamId, payload.length);
    this.bytes.set(payload, offset);
  }

  /** Adds a frame whose payload is one 32-bit number: RST_STREAM or WINDOW_UPDATE. */
  addNumber(type: number, streamId: number, value: number): void {
    const offset = this.begin(type, 0, streamId, 4);
    writeUint32(this.bytes, offset, value);
  }

  /** Adds a HEADERS frame, and CONTINUATION frames if the block is too long for one frame. */
  addHeaders(streamId: number, block: Buffer, isLast: boolean): void {
    let type: number = FrameType.headers;
    let flags = isLast ? Flag.endStream : 0;
    let rest = block;
    while (rest.length > FRAME_BYTES_MAX) {
      this.add(type, flags, streamId, rest.subarray(0, FRAME_BYTES_MAX));
      [type, flags, rest] = [FrameType.continuation, 0, rest.subarray(FRAME_BYTES_MAX)];
    }
    this.add(type, flags | Flag.endHeaders, streamId, rest);
  }

  addSettings(settings: readonly (readonly [id: number, value: number])[]): void {
    let offset = this.begin(FrameType.settings, 0, 0, SETTING_BYTES * settings.length);
    for (const [id, value] of settings) {
      offset = this.bytes.writeUInt32BE(value, this.bytes.writeUInt16BE(id, offset));
    }
  }

  addGoAway(lastStreamId: number, code: number, text: string): void {
    const payload = Buffer.concat([Buffer.alloc(GOAWAY_FIXED_BYTES), Buffer.from(text)]);
    writeUint32(payload, 0, lastStreamId);
    writeUint32(payload, 4, code);
    this.add(FrameType.goAway, 0, 0, payload);
  }
}

/** Like `writeUInt32BE`, without its checks of the arguments. */
export function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

/** Throws a ConnectionError if a frame of this type can't have this stream or length (RFC 9113, section 6). */
export function checkFrame(type: number, flags: number, streamId: number, length: number): void {
  // Stream 0 is the connection itself. Unknown types must be tolerated. Server push is never enabled.
  const needsStream0 =
    type === FrameType.settings || type === FrameType.ping || type === FrameType.goAway;
  const allowsAnyStream = type === FrameType.windowUpdate || type > FrameType.continuation;
  if (type === FrameType.pushPromise || (!allowsAnyStream && needsStream0 !== (streamId === 0))) {
    const text = `a frame of type ${type} is not allowed on stream ${streamId}`;
    throw new ConnectionError(ErrorCode.protocol, text);
  }
  if (length > FRAME_BYTES_MAX || !isValidLength(type, flags, length)) {
    const text = `a frame of type ${type} can't have ${length} bytes`;
    throw new ConnectionError(ErrorCode.frameSize, text);
  }
}

function isValidLength(type: number, flags: number, length: number): boolean {
  switch (type) {
    case FrameType.priority:
      return length === PRIORITY_BYTES;
    case FrameType.reset:
    case FrameType.windowUpdate:
      return length === 4;
    case FrameType.settings:
      return (flags & Flag.ack) === 0 ? length % SETTING_BYTES === 0 : length === 0;
    case FrameType.ping:
      return length === PING_BYTES;
    case FrameType.goAway:
      return length >= GOAWAY_FIXED_BYTES;
    default:
      return true;
  }
}

/**
 * Returns the values in a SETTINGS frame, by their id. Throws a ConnectionError if a value is out of range (RFC 9113,
 * 6.5.2).
 */
export function readSettings(payload: Buffer): ReadonlyMap<number, number> {
  const settings = new Map<number, number>();
  for (let offset = 0; offset < payload.length; offset += SETTING_BYTES) {
    const id = payload.readUInt16BE(offset);
    const value = payload.readUInt32BE(offset + 2);
    const isWindow = id === Setting.initialWindowSize;
    const isOutOfRange =
      (isWindow && value > INT31_MAX) ||
      (id === Setting.enablePush && value > 1) ||
      (id === Setting.maxFrameSize && (value < FRAME_BYTES_MAX || value >= 2 ** 24));
    if (isOutOfRange) {
      const code = isWindow ? ErrorCode.flowControl : ErrorCode.protocol;
      throw new ConnectionError(code, `the setting ${id} can't be ${value}`);
    }
    settings.set(id, value);
  }
  return settings;
}
