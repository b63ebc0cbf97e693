/** What the JSON gateway needs to run a call, whether it comes as an HTTP request or on a WebSocket. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import type { CallStatus } from '#runtime/rpc/http2/stream.js';
import { CallMemory, type RequestLimits } from '#runtime/rpc/limits/call-memory.js';
import { peerOf } from '#runtime/rpc/limits/port-memory.js';
import type { Endpoint } from '../dispatch.js';
import type { Output } from './responses.js';

/** The input, output and limits of one call. */
export interface Exchange {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  /** The JSON of the requests. */
  readonly body: Readable;
  /** The HTTP response or the WebSocket. Only its `close` event is used, which ends the call. */
  readonly response: EventEmitter;
  readonly output: Output;
  readonly limits: RequestLimits;
  /** The limit for the JSON text of one request. */
  readonly bodyBytesMax: number;
  /** The origins of the web pages that may call the API (the setting CORS). */
  readonly origins: readonly string[];
}

/** Counts the requests of a call toward the memory of the server. `refuse` must end the call. */
export function createCallMemory(
  { request: { socket }, endpoint, limits }: Pick<Exchange, 'request' | 'endpoint' | 'limits'>,
  refuse: (status: CallStatus) => void,
): CallMemory {
  return new CallMemory(limits, endpoint.method.path, peerOf(socket), refuse);
}
