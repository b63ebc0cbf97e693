/**
 * Adapts a stream of our own HTTP/2 for `HttpBridge`. `ServerConnection` uses it for requests that are not gRPC,
 * such as those for the JSON gateway. Their bodies are plain bytes, without the framing of gRPC messages.
 */
import { Duplex } from 'node:stream';
import { CallMemory } from '../limits/call-memory.js';
import type { HttpExchange } from '../server/http-bridge.js';
import { NO_BYTES } from './frames.js';
import { encodeFields, type Field } from './hpack.js';
import type { CallOrigin } from './server-call.js';
import type { Stream } from './stream.js';

/**
 * Wraps a stream with the request headers `fields`. Calls `reset` if the body is destroyed before the
 * response is complete.
 */
export function httpExchange(
  origin: CallOrigin,
  stream: Stream,
  fields: readonly Field[],
  reset: () => void,
): HttpExchange {
  const body = new Duplex({
    // The body buffers only one chunk. Further bytes wait in the stream, which joins and counts them.
    readableHighWaterMark: 1,
    read: () => stream.resume(),
    write: (bytes: Buffer, _encoding, sent) => stream.writeBytes(bytes, sent, false),
    final: (sent) => stream.writeBytes(NO_BYTES, sent, true),
    destroy: (error, done) => {
      if (stream.listener !== null) reset();
      done(error);
    },
  });
  // The method path is empty, because only the decoding of gRPC messages needs it.
  const memory = new CallMemory(origin.services.requests, '', origin.peer, () => body.destroy());
  stream.hasMessages = false;
  stream.listener = {
    received: (bytes) => {
      // The bytes are copied, because a view would keep the whole receive buffer in memory.
      if (!body.push(Buffer.from(bytes))) stream.pause();
    },
    halfClosed: () => body.push(null),
    unreadable: () => body.destroy(),
    buffered: (bytes) => memory.buffered(bytes),
    closed: () => {
      memory.release();
      body.destroy();
    },
  };
  const respond = (response: readonly Field[]): void => {
    if (stream.listener !== null) origin.sendHeaders(stream, encodeFields(response), false);
  };
  return { fields, body, respond };
}
