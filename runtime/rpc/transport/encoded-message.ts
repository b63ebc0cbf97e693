/**
 * The forms in which a handler passes an encoded message to the transport: one array of bytes, or a list of parts.
 * A proxy receives a large response in parts, and our own HTTP/2 can send these parts without joining them.
 */

/**
 * An encoded message that is sent as it is, part by part. Joining hundreds of MiB would stop the process for a second.
 */
export class LongMessage {
  readonly parts: readonly Uint8Array[];
  /** The size of all parts together, in bytes. */
  readonly length: number;

  constructor(parts: readonly Uint8Array[]) {
    this.parts = parts.filter((part) => part.length > 0);
    this.length = parts.reduce((sum, part) => sum + part.length, 0);
  }
}

export type EncodedMessage = Uint8Array | LongMessage;

/** Returns the message as one array, which is a copy if the message has parts. */
export function joined(message: EncodedMessage): Uint8Array {
  return message instanceof LongMessage ? Buffer.concat(message.parts) : message;
}

/** Returns the message as a Buffer, which grpc-js requires. */
export function asBuffer(message: EncodedMessage): Buffer {
  const bytes = joined(message);
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/**
 * Copies a view that uses less than half of its buffer, so that a slow client does not keep the whole buffer in memory.
 */
export function detached(part: Uint8Array): Uint8Array {
  return 2 * part.length < part.buffer.byteLength ? Buffer.from(part) : part;
}
