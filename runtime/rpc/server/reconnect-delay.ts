/**
 * Delays the next connection of a client that this server has sent away with a GOAWAY, so that the client moves to
 * another server. gRPC reconnects at once after a GOAWAY, but uses a connection only when the server's SETTINGS have
 * arrived. While `GrpcServer` holds the SETTINGS back, the client sends its calls to its other addresses.
 */
import type { Socket } from 'node:net';

/** For this time after the GOAWAY, a connection from the same IP address counts as a reconnect. */
const RECONNECT_WINDOW_MS = 1_000;
/** The delay must outlast etcd's Go client, which waits 0.5 s and logs in before it opens its stream again. */
const DELAY_MS = 3_000;

export class ReconnectDelay {
  /** The IP addresses, each with the timer that removes it. */
  readonly #addresses = new Map<string | undefined, NodeJS.Timeout>();

  /** Records that this connection has received the GOAWAY. */
  add({ remoteAddress }: Socket): void {
    clearTimeout(this.#addresses.get(remoteAddress));
    const timer = setTimeout(() => this.#addresses.delete(remoteAddress), RECONNECT_WINDOW_MS);
    this.#addresses.set(remoteAddress, timer.unref());
  }

  /** Delays the output of a new connection if its client was just sent away. Call it before anything is written. */
  delayIfReturning(socket: Socket): void {
    if (!this.#addresses.has(socket.remoteAddress)) return;
    socket.cork();
    setTimeout(() => socket.uncork(), DELAY_MS).unref();
  }
}
