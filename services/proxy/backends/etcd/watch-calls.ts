/** A call of etcd's method Watch, with our own HTTP/2 or with grpc-js (FAST_HTTP2). */
import { status, type Client } from '@grpc/grpc-js';
import { METHODS } from '../../../../core/api/methods.js';
import type { ClientConnection } from '../../../../runtime/rpc/session/index.js';
import { asBuffer } from '../../../../runtime/rpc/transport/encoded-message.js';
import type { WatchCall, WatchCallEvents } from './core/watches/ports.js';
import { toErrorReply } from './failures.js';
import { createAuthHeaders, createAuthMetadata } from './login.js';

/** A member that ends a watch without an error shuts down. With this status, the router resumes the watch elsewhere. */
const ENDED = { code: status.UNAVAILABLE, details: 'stream terminated' };

const toResult = (error: unknown) => toErrorReply(0, error, false);

export function openFastCall(
  connection: ClientConnection,
  token: string,
  events: WatchCallEvents,
): WatchCall {
  const stream = connection.open(
    METHODS.Watch.path,
    { ...events, ended: (end) => events.ended(toResult(end.code === 0 ? ENDED : end)) },
    createAuthHeaders(token),
  );
  // `buffered` then gets the whole size of a response with its first frame.
  stream.bufferFactor = Infinity;
  let shouldRead = true;
  return {
    reportsMemory: true,
    send: (request) => stream.write(request, null),
    read: (isReading) => {
      shouldRead = isReading;
      if (!isReading) stream.pause();
      // `resume` delivers at once, which the state machine does not expect.
      else
        queueMicrotask(() => {
          if (shouldRead) stream.resume();
        });
    },
    cancel: () => connection.end(stream, ENDED),
  };
}

export function openGrpcCall(client: Client, token: string, events: WatchCallEvents): WatchCall {
  const metadata = createAuthMetadata(token);
  const stream = client.makeBidiStreamRequest(METHODS.Watch.path, asBuffer, asBuffer, metadata);
  stream.on('data', events.received);
  stream.on('error', (error) => events.ended(toResult(error)));
  stream.on('end', () => events.ended(toResult(ENDED)));
  return {
    reportsMemory: false,
    send: (request) => void stream.write(request),
    read: (isReading) => (isReading ? stream.resume() : stream.pause()),
    cancel: () => stream.cancel(),
  };
}
