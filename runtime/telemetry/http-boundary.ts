/**
 * The boundary around each request in HTTP/1.1. An error that its handler, the handler's promise, or a listener of the request
 * or the response throws ends this request, and nothing else.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import process from 'node:process';
import { guardListeners, INTERNAL_ERROR, requestErrors } from '../rpc/request-errors.js';

/** How many requests of one connection may wait for the answers to earlier ones. */
const PIPELINED_MAX = 1_024;

/** `during` names the port in the log. `answer` may return a promise. */
export function guardedHttp(
  during: string,
  answer: (request: IncomingMessage, response: ServerResponse) => unknown,
): RequestListener {
  const waiting = new WeakMap<Socket, number>();
  return (request, response) => {
    const fail = failResponse(response, during);
    const begin = (): void => {
      guardListeners(request, fail);
      guardListeners(response, fail);
      try {
        const result = answer(request, response);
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
    if (count > PIPELINED_MAX) socket.destroy();
    response.once('socket', () => {
      waiting.set(socket, (waiting.get(socket) ?? 1) - 1);
      process.nextTick(() => {
        if (!socket.destroyed) begin();
      });
    });
  };
}

/** For the `catch` of a promise that belongs to this response, and that its handler does not return. */
export function failResponse(response: ServerResponse, during: string): (error: unknown) => void {
  return (error) => {
    requestErrors.add('http', during, error);
    if (response.writableEnded) return;
    if (response.headersSent) response.destroy();
    else {
      response.writeHead(500, { 'content-type': 'text/plain', connection: 'close' });
      response.end(`${INTERNAL_ERROR}\n`);
    }
  };
}
