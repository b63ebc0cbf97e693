/** A client of HTTP/1.1 may end its half of the connection after its request, as `nc -N` does. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { isHttp2, type HttpResponse } from '../rpc/server/http-exchange.js';

/** Lets the server finish its answer. By default, Node ends its own half at once. */
export function answerAfterHalfClose(server: Server): void {
  Object.assign(server, { httpAllowHalfOpen: true });
  for (const event of ['connection', 'secureConnection'])
    server.on(event, (socket: Socket) => (socket.allowHalfOpen = true));
}

/**
 * For an answer that may wait without a limit. A half-close looks the same as a client that has left, whose watch or
 * wait for a lock would otherwise stay for ever.
 */
export function cancelAtHalfClose(response: HttpResponse): void {
  onHalfClose(response, () => void response.req.socket.end());
}

/** Calls `listener`, perhaps at once, if the client ends its half before the response is sent. */
export function onHalfClose(response: HttpResponse, listener: () => void): void {
  // A client of HTTP/2 resets the stream when it leaves.
  if (isHttp2(response.req)) return;
  const { socket } = response.req;
  if (socket.readableEnded) listener();
  socket.once('end', listener);
  response.once('close', () => socket.off('end', listener));
}
