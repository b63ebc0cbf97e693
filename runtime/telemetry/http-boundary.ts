/**
 * The boundary around each request in HTTP/1.1. An error that its handler, the handler's promise, or a listener of the request
 * or the response throws ends this request, and nothing else.
 */
import type { IncomingMessage, RequestListener, ServerOptions, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { guardListeners, INTERNAL_ERROR, requestErrors } from '../rpc/request-errors.js';
import { placeOf } from '../rpc/limits/connection-limit.js';
import { RequestMemory } from '../rpc/limits/request-memory.js';

/** How many requests of one connection may wait for the answers to earlier ones. */
const PIPELINED_MAX = 1_024;
/** How much memory the waiting requests of one port may hold together. */
const PIPELINED_BYTES_MAX = 32 * 1024 * 1024;
/** About the memory of a request with its response, of a chunk of its body, and of a name or value of a header; without their bytes. */
const REQUEST_BYTES = 4_096;
const CHUNK_BYTES = 256;
const TEXT_BYTES = 48;

/**
 * Options of a server in HTTP/1.1. As in etcd, no timer closes a connection that is idle or slow: `ConnectionLimit` does that
 * when its place is needed.
 */
export const HTTP_OPTIONS: ServerOptions = {
  headersTimeout: 0,
  requestTimeout: 0,
  keepAliveTimeout: 0,
  maxHeaderSize: 64 * 1024,
};

/** `during` names the port in the log. `answer` may return a promise. `pipelinedMax`: see `PIPELINED_MAX`. */
export function guardedHttp(
  context: string,
  handle: (request: IncomingMessage, response: ServerResponse) => unknown,
  pipelinedMax = PIPELINED_MAX,
): RequestListener {
  const waiting = new WeakMap<Socket, number>();
  const memory = new RequestMemory(PIPELINED_BYTES_MAX);
  return (request, response) => {
    const fail = failResponse(response, context);
    const begin = (): void => {
      const place = placeOf(request.socket);
      place?.setIdle(false);
      response.once('close', () => place?.setIdle(true));
      guardListeners(request, fail);
      guardListeners(response, fail);
      try {
        const result = handle(request, response);
        if (result instanceof Promise) result.catch(fail);
      } catch (error) {
        fail(error);
      }
    };
    if (response.socket !== null) {
      begin();
      return;
    }
    // Node never emits `close` for a response that waits behind another one. So its handler would never release what it holds.
    const { socket } = request;
    const count = (waiting.get(socket) ?? 0) + 1;
    waiting.set(socket, count);
    if (count > pipelinedMax) socket.destroy();
    const release = trackWaitingMemory(request, memory);
    response.once('socket', () => {
      release();
      waiting.set(socket, (waiting.get(socket) ?? 1) - 1);
      // In the next turn, so that other connections are served in between.
      setImmediate(() => {
        if (!socket.destroyed) begin();
      });
    });
  };
}

/** Node goes on reading while a request waits, and keeps an object for each chunk. Returns a function that ends the count. */
function trackWaitingMemory(request: IncomingMessage, memory: RequestMemory): () => void {
  const { socket } = request;
  const evict = (): void => void socket.destroy();
  const holder = { address: socket.remoteAddress ?? '', isUnfinished: true, evict };
  let bytes = 0;
  let isWaiting = true;
  const add = (more: number): void => {
    if (isWaiting && !socket.destroyed) memory.set(holder, (bytes += more));
  };
  const release = (): void => {
    isWaiting = false;
    memory.set(holder, 0);
  };
  const push = request.push.bind(request);
  request.push = (chunk: Buffer | null): boolean => {
    add(chunk === null ? estimateBytes(request.rawTrailers) : CHUNK_BYTES + chunk.length);
    return push(chunk);
  };
  request.once('close', release);
  add(REQUEST_BYTES + estimateBytes([request.url ?? '', ...request.rawHeaders]));
  return release;
}

function estimateBytes(texts: readonly string[]): number {
  return texts.reduce((bytes, { length }) => bytes + TEXT_BYTES + length, 0);
}

/** For the `catch` of a promise that belongs to this response, and that its handler does not return. */
export function failResponse(response: ServerResponse, context: string): (error: unknown) => void {
  return (error) => {
    requestErrors.add('http', context, error);
    if (response.writableEnded) return;
    if (response.headersSent) response.destroy();
    else {
      response.writeHead(500, { 'content-type': 'text/plain', connection: 'close' });
      response.end(`${INTERNAL_ERROR}\n`);
    }
  };
}
