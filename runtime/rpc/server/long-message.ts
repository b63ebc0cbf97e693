/** An encoded message that is sent as it is, part by part. Joining hundreds of MiB would stop the process for a second. */
export class LongMessage {
  readonly parts: readonly Uint8Array[];
  /** Of all parts together, in bytes. */
  readonly length: number;

  constructor(parts: readonly Uint8Array[]) {
    this.parts = parts.filter((part) => part.length > 0);
    this.length = parts.reduce((sum, part) => sum + part.length, 0);
  }
}

export type EncodedMessage = Uint8Array | LongMessage;

export function joined(message: EncodedMessage): Uint8Array {
  return message instanceof LongMessage ? Buffer.concat(message.parts) : message;
}

/** For grpc-js. */
export function asBuffer(message: EncodedMessage): Buffer {
  const bytes = joined(message);
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** A copy, if these bytes are a small part of a received batch. A client that reads slowly would otherwise keep all of that in memory. */
export function detached(part: Uint8Array): Uint8Array {
  return 2 * part.length < part.buffer.byteLength ? Buffer.from(part) : part;
}
