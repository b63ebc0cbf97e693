/**
 * Clients that were told to use another server. gRPC connects again at once after a GOAWAY, but uses a connection only when the
 * server's SETTINGS have arrived. So they are held back for a while, and the client sends its calls to its other addresses.
 */
import type { Socket } from 'node:net';

/** A connection from the same address counts as that of the client for this time. */
const RETURN_MS_MAX = 1_000;
/** etcd's Go client waits 0.5 s and logs in before it opens its stream again. */
const HOLD_MS = 3_000;

export class SentAway {
  /** The IP addresses, each with the timer that removes it. */
  readonly #addresses = new Map<string | undefined, NodeJS.Timeout>();

  /** `socket`: the connection that has got the GOAWAY. */
  add({ remoteAddress }: Socket): void {
    clearTimeout(this.#addresses.get(remoteAddress));
    const timer = setTimeout(() => this.#addresses.delete(remoteAddress), RETURN_MS_MAX);
    this.#addresses.set(remoteAddress, timer.unref());
  }

  /** Call it for each new connection, before anything is written. */
  holdIfBack(socket: Socket): void {
    if (!this.#addresses.has(socket.remoteAddress)) return;
    socket.cork();
    setTimeout(() => socket.uncork(), HOLD_MS).unref();
  }
}
