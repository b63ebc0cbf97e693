/**
 * Protects a process from faulty or abusive HTTP/1.1 requests, at the metrics port and at the JSON gateway.
 * An error in a handler or in one of its listeners ends only that request. Pipelined requests, which wait behind
 * earlier ones on their connection, are limited in number and in memory.
 */
import type { IncomingMessage, RequestListener, ServerOptions, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { guardListeners, INTERNAL_ERROR, requestErrors } from '../rpc/request-errors.js';
import type { HttpResponse } from '../rpc/server/http-exchange.js';
import { findSlot } from '../rpc/limits/connection-limit.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { CALL_BYTES, peerOf, reserveFor } from '../rpc/limits/port-memory.js';

/** How many requests of one connection may wait for the answers to earlier ones. */
const PIPELINED_MAX = 1_024;
/** The pool of a server that is not part of a node or a proxy, and so has no memory budget. */
const OWN_POOL_BYTES = 32 * 1024 * 1024;
/** The estimated overhead of a request with its response, of a body chunk, and of a header name or value. */
const REQUEST_OVERHEAD_BYTES = 4_096;
const CHUNK_OVERHEAD_BYTES = 256;
const HEADER_TEXT_OVERHEAD_BYTES = 48;

/**
 * The options of every HTTP/1.1 server. As in etcd, no timer closes an idle or slow connection.
 * `ConnectionLimit` closes a connection when the port is full.
 */
export const HTTP_OPTIONS: ServerOptions = {
  headersTimeout: 0,
  requestTimeout: 0,
  keepAliveTimeout: 0,
  maxHeaderSize: 64 * 1024,
};

/**
 * Wraps `handle`, which may return a promise, in these protections. `logLabel` names the port in the log.
 * A connection with more than `pipelinedMax` waiting requests is closed.
 */
export function guardedHttp(
  logLabel: string,
  handle: (request: IncomingMessage, response: ServerResponse) => unknown,
  memory = new ClientMemory(OWN_POOL_BYTES),
  pipelinedMax = PIPELINED_MAX,
): RequestListener {
  const waitingCounts = new WeakMap<Socket, number>();
  return (request, response) => {
    const runHandler = (): void => {
      const slot = findSlot(request.socket);
      slot?.setIdle(false);
      const release = countHttpCall(request, memory);
      response.once('close', () => {
        slot?.setIdle(true);
        release();
      });
      runGuarded(logLabel, response, () => handle(request, response));
    };
    if (response.socket !== null) {
      runHandler();
      return;
    }
    // This request is pipelined, and its handler starts only when its response gets the socket. Node never emits
    // `close` for a response that still waits, so a handler that started now might never release its resources.
    const { socket } = request;
    const count = (waitingCounts.get(socket) ?? 0) + 1;
    waitingCounts.set(socket, count);
    if (count > pipelinedMax) socket.destroy();
    const release = trackWaitingMemory(request, memory);
    response.once('socket', () => {
      release();
      waitingCounts.set(socket, (waitingCounts.get(socket) ?? 1) - 1);
      // Starting in the next turn of the event loop lets other connections be served in between.
      setImmediate(() => {
        if (!socket.destroyed) runHandler();
      });
    });
  };
}

/** Runs a handler, in either version of HTTP. An error of it, or of a listener, ends only that request. */
export function runGuarded(logLabel: string, response: HttpResponse, handle: () => unknown): void {
  const fail = failResponse(response, logLabel);
  guardListeners(response.req, fail);
  guardListeners(response, fail);
  try {
    const result = handle();
    if (result instanceof Promise) result.catch(fail);
  } catch (error) {
    fail(error);
  }
}

/**
 * Counts a running request without its body, until the returned function is called. Closes the connection if the memory
 * pool evicts the request.
 */
export function countHttpCall(
  { socket, url = '', rawHeaders }: IncomingMessage,
  memory: ClientMemory,
): () => void {
  const reservation = reserveFor(memory, peerOf(socket), 'calls', () => socket.destroy());
  reservation.resize(CALL_BYTES + url.length + estimateBytes(rawHeaders));
  return () => reservation.release();
}

/**
 * Counts the memory of a waiting request, whose body Node continues to buffer.
 * Returns a function that releases the count.
 */
function trackWaitingMemory(request: IncomingMessage, memory: ClientMemory): () => void {
  const { socket } = request;
  const reservation = reserveFor(memory, peerOf(socket), 'waiting', () => socket.destroy());
  const add = (bytes: number): void => {
    if (!socket.destroyed) reservation.resize(reservation.bytes + bytes);
  };
  const release = (): void => reservation.release();
  // Node passes each body chunk to `push`, and null at the end. The wrapper counts the body without
  // consuming the chunks.
  const push = request.push.bind(request);
  request.push = (chunk: Buffer | null): boolean => {
    add(chunk === null ? estimateBytes(request.rawTrailers) : CHUNK_OVERHEAD_BYTES + chunk.length);
    return push(chunk);
  };
  request.once('close', release);
  add(REQUEST_OVERHEAD_BYTES + estimateBytes([request.url ?? '', ...request.rawHeaders]));
  return release;
}

function estimateBytes(texts: readonly string[]): number {
  return texts.reduce((bytes, { length }) => bytes + HEADER_TEXT_OVERHEAD_BYTES + length, 0);
}

/**
 * Returns an error handler that logs the error and ends the response. Use it for a promise that the
 * handler does not return.
 */
export function failResponse(response: HttpResponse, logLabel: string): (error: unknown) => void {
  return (error) => {
    requestErrors.add('http', logLabel, error);
    if (response.writableEnded) return;
    if (response.headersSent) response.destroy();
    else {
      response.writeHead(500, { 'content-type': 'text/plain', connection: 'close' });
      response.end(`${INTERNAL_ERROR}\n`);
    }
  };
}
