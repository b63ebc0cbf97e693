/** Connections without a network, so that a test decides which bytes arrive together. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { CLIENT_LIMITS } from '../../transport/channel-options.js';
import { FLOOD_LIMITS } from '../../server/port-options.js';
import type { ServerContext } from '../../limits/http2-limits.js';
import { FrameReader } from '../frame-reader.js';
import { FrameBuffer, INT31_MAX, NO_BYTES } from '../frames.js';
import type { Method } from '../server-call.js';
import { ServerConnection, type ServerLimits } from '../server-connection.js';
import { ClientMemory } from '#core/memory/client-memory.js';

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly content: Buffer;
}

let lastPort = 0;

/** `push` gives it received bytes. */
export class MemorySocket extends Duplex {
  readonly remotePort = (lastPort += 1);
  bytesRead = 0;
  bytesWritten = 0;
  /** False: no further write completes, until `readOn`. */
  isRead = true;
  #completeWrite: (() => void) | null = null;
  readonly #written: Buffer[] = [];

  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  /** The frames that were written; default: of all types. Throws a ConnectionError if one is malformed. */
  frames(wanted?: number): Frame[] {
    const reader = new FrameReader();
    reader.add(Buffer.concat(this.#written));
    const frames: Frame[] = [];
    while (reader.next()) {
      const { type, flags, stream, content } = reader;
      if (type === (wanted ?? type)) frames.push({ type, flags, stream, content });
    }
    return frames;
  }

  readOn(): void {
    this.isRead = true;
    this.completeWrite();
  }

  completeWrite(): void {
    this.#completeWrite?.();
  }

  override push(chunk: Uint8Array | null): boolean {
    this.bytesRead += chunk?.length ?? 0;
    return super.push(chunk);
  }

  override _read(): void {
    // The test pushes.
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += bytes.length;
    this.#written.push(Buffer.from(bytes));
    if (this.isRead) done();
    else this.#completeWrite = done;
  }
}

export function frame(
  type: number,
  flags: number,
  stream: number,
  payload: Uint8Array = NO_BYTES,
): Buffer {
  const frames = new FrameBuffer();
  frames.add(type, flags, stream, payload);
  return frames.bytes.subarray(0, frames.length);
}

export const uint32 = (value: number): Buffer =>
  Buffer.of(value >>> 24, value >>> 16, value >>> 8, value);

/** A gRPC message with its prefix. */
export function prefixed(message: Uint8Array | string, isCompressed = false): Buffer {
  const bytes = Buffer.from(message);
  return Buffer.concat([Buffer.of(Number(isCompressed)), uint32(bytes.length), bytes]);
}

/** Serves `/unary` and `/stream` with one handler. */
export function serveInMemory(
  handle: Method['handle'],
  limits: Partial<ServerLimits> = {},
  { memory = new ClientMemory(2 ** 30) }: Partial<ServerContext> = {},
) {
  const socket = new MemorySocket();
  const methodOf = (isStream: boolean): Method => ({
    requestStream: isStream,
    responseStream: isStream,
    deserialize: (message) => message,
    serialize: (response) => response as Buffer,
    handle,
  });
  const methods = new Map([
    ['/unary', methodOf(false)],
    ['/stream', methodOf(true)],
  ]);
  const connection = new ServerConnection(
    socket.asSocket,
    {
      ...CLIENT_LIMITS,
      ...FLOOD_LIMITS,
      streamsMax: INT31_MAX,
      ...limits,
    },
    {
      methods,
      responseBytesMax: Infinity,
      explain: () => null,
      requests: { memory, stallTimeoutMs: FLOOD_LIMITS.stallTimeoutMs, shapeOf: () => undefined },
    },
    {
      sanitizeMetadata: () => undefined,
      reportAbuse: () => undefined,
      memory,
    },
  );
  return { socket, connection };
}
