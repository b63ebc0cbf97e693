/** A call of etcd's method Watch, with our own HTTP/2 or with grpc-js (FAST_HTTP2). */
import { status, type Client } from '@grpc/grpc-js';
import { METHODS } from '../../../../core/api/methods.js';
import type { ClientConnection } from '../../../../runtime/rpc/session/index.js';
import { asBuffer } from '../../../../runtime/rpc/transport/encoded-message.js';
import { createAuthHeaders, createAuthMetadata } from './login.js';

/** A member that ends a watch without an error shuts down. With this status, the router resumes the watch elsewhere. */
const ENDED = { code: status.UNAVAILABLE, details: 'stream terminated' };

export interface WatchCallEvents {
  readonly received: (response: Uint8Array) => void;
  /** Reports the memory of the responses that are not delivered yet. */
  readonly buffered: (bytes: number) => void;
  readonly ended: (error: unknown) => void;
}

export interface WatchCall {
  /** Whether it ever calls `buffered`. */
  readonly reportsMemory: boolean;
  send(request: Uint8Array): void;
  /** Resumes or pauses the delivery of responses. */
  read(isReading: boolean): void;
  cancel(): void;
}

export function openFastCall(
  connection: ClientConnection,
  token: string,
  events: WatchCallEvents,
): WatchCall {
  const stream = connection.open(
    METHODS.Watch.path,
    { ...events, ended: (end) => events.ended(end.code === 0 ? ENDED : end) },
    createAuthHeaders(token),
  );
  // `buffered` then gets the whole size of a response with its first frame.
  stream.bufferFactor = Infinity;
  return {
    reportsMemory: true,
    send: (request) => stream.write(request, null),
    read: (isReading) => (isReading ? stream.resume() : stream.pause()),
    cancel: () => connection.end(stream, ENDED),
  };
}

export function openGrpcCall(client: Client, token: string, events: WatchCallEvents): WatchCall {
  const metadata = createAuthMetadata(token);
  const stream = client.makeBidiStreamRequest(METHODS.Watch.path, asBuffer, asBuffer, metadata);
  stream.on('data', events.received);
  stream.on('error', events.ended);
  stream.on('end', () => events.ended(ENDED));
  return {
    reportsMemory: false,
    send: (request) => void stream.write(request),
    read: (isReading) => (isReading ? stream.resume() : stream.pause()),
    cancel: () => stream.cancel(),
  };
}
