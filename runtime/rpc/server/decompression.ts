/**
 * Decompresses the gRPC requests of all ports, one at a time. A message of 4 KiB may grow to 4 MiB, so parallel
 * decompression could take any amount of memory. Connections are served round-robin, and other work runs between them.
 */
import { performance } from 'node:perf_hooks';
import { gunzipSync, inflateSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';

export interface CompressedMessage {
  /** The value of `grpc-encoding`. */
  readonly encoding: string;
  readonly bytes: Buffer;
  readonly decompressedBytesMax: number;
  /** Returns false if the call has ended. The message is then dropped without a callback. */
  isWanted(): boolean;
  /** Receives the result. Neither `done` nor `failed` may throw. */
  done(decompressed: Buffer): void;
  failed(problem: { readonly code: number; readonly details: string }): void;
}

/** After this time, further messages wait for the next turn of the event loop. */
const TIME_SLICE_MS = 5;
/** An error quotes at most this many characters of an unknown encoding. */
const QUOTED_LENGTH_MAX = 40;

/** The waiting messages of each connection. The first connection in the map is served next. */
const queues = new Map<unknown, CompressedMessage[]>();
let isScheduled = false;

/**
 * Returns the size that a message claims to have after decompression, or null. Only gzip stores this size,
 * at the end of the message (RFC 1952, 2.3.1).
 */
export function claimedSize(encoding: string, bytes: Buffer): number | null {
  return encoding === 'gzip' && bytes.length >= 4 ? bytes.readUInt32LE(bytes.length - 4) : null;
}

/**
 * Queues a message, and calls back in a later turn of the event loop. `connection` is only used as
 * the key of the queue.
 */
export function decompress(connection: unknown, message: CompressedMessage): void {
  const queue = queues.get(connection);
  if (queue === undefined) queues.set(connection, [message]);
  else queue.push(message);
  if (!isScheduled) setImmediate(processQueues);
  isScheduled = true;
}

function processQueues(): void {
  const deadline = performance.now() + TIME_SLICE_MS;
  // Deleting and adding a connection moves it to the end, where this loop visits it again.
  for (const [connection, queue] of queues) {
    const message = queue.shift();
    queues.delete(connection);
    if (queue.length > 0) queues.set(connection, queue);
    if (message?.isWanted() === true) decompressNow(message);
    if (performance.now() >= deadline) break;
  }
  isScheduled = queues.size > 0;
  if (isScheduled) setImmediate(processQueues);
}

/** The texts of the errors are those of grpc-js. */
function decompressNow(message: CompressedMessage): void {
  const { encoding, bytes, decompressedBytesMax: maxOutputLength } = message;
  if (encoding !== 'gzip' && encoding !== 'deflate') {
    const details = `Received message compressed with unsupported encoding "${encoding.slice(0, QUOTED_LENGTH_MAX)}"`;
    message.failed({ code: status.UNIMPLEMENTED, details });
    return;
  }
  let decompressed: Buffer;
  try {
    decompressed = (encoding === 'gzip' ? gunzipSync : inflateSync)(bytes, { maxOutputLength });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') {
      const details = `Received message that decompresses to a size larger than ${maxOutputLength}`;
      message.failed({ code: status.RESOURCE_EXHAUSTED, details });
    } else message.failed({ code: status.INTERNAL, details: 'Failed to decompress message' });
    return;
  }
  message.done(decompressed);
}
