/** A client of HTTP/1.1 may end its half of the connection after its request, as `nc -N` does. */
import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** Lets the server finish its answer. By default, Node ends its own half at once. */
export function answerAfterHalfClose(server: Server): void {
  Object.assign(server, { httpAllowHalfOpen: true });
  for (const event of ['connection', 'secureConnection'])
    server.on(event, (socket: Socket) => (socket.allowHalfOpen = true));
}

/**
 * For an answer that may wait without a limit. A half-close looks the same as a client that has left, whose watch or
 * wait for a lock would otherwise stay for ever. etcd cancels the calls of its API too.
 */
export function cancelAtHalfClose(response: ServerResponse): void {
  const { socket } = response.req;
  const end = (): void => void socket.end();
  if (socket.readableEnded) end();
  socket.once('end', end);
  response.once('close', () => socket.off('end', end));
}
