/**
 * Decompresses requests, one at a time. A message of 4 KiB may grow to 4 MiB, so messages that were decompressed side by side
 * could take any amount of memory. Connections take turns, and other work runs between them.
 */
import { performance } from 'node:perf_hooks';
import { gunzipSync, inflateSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';

export interface CompressedMessage {
  /** The value of `grpc-encoding`. */
  readonly encoding: string;
  readonly bytes: Buffer;
  readonly decompressedBytesMax: number;
  /** False: its call has ended, and nothing more happens. */
  isWanted(): boolean;
  /** Neither of these may throw. */
  done(decompressed: Buffer): void;
  failed(problem: { readonly code: number; readonly details: string }): void;
}

const TURN_MS = 5;

/** By connection, in the order of their turns. */
const waiting = new Map<unknown, CompressedMessage[]>();
let isDue = false;

/** Calls back in a later turn of the event loop. `connection`: any value that identifies it. */
export function decompress(connection: unknown, message: CompressedMessage): void {
  const queue = waiting.get(connection);
  if (queue === undefined) waiting.set(connection, [message]);
  else queue.push(message);
  if (!isDue) setImmediate(takeTurns);
  isDue = true;
}

function takeTurns(): void {
  const end = performance.now() + TURN_MS;
  // A connection that is added again comes again, after the others.
  for (const [connection, queue] of waiting) {
    const message = queue.shift();
    waiting.delete(connection);
    if (queue.length > 0) waiting.set(connection, queue);
    if (message?.isWanted() === true) run(message);
    if (performance.now() >= end) break;
  }
  isDue = waiting.size > 0;
  if (isDue) setImmediate(takeTurns);
}

/** The texts of the errors are those of grpc-js. */
function run(message: CompressedMessage): void {
  const { encoding, bytes, decompressedBytesMax: maxOutputLength } = message;
  if (encoding !== 'gzip' && encoding !== 'deflate') {
    const details = `Received message compressed with unsupported encoding "${encoding.slice(0, 40)}"`;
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
