/** A TCP relay in front of one address. A test uses it to cut a single route. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline } from 'node:stream';

export class Relay {
  /** `host:port`. */
  address = '';
  readonly #server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();

  /** `target`: `host:port`. `port`: its own; 0 for any. */
  static async open(target: string, port = 0): Promise<Relay> {
    const relay = new Relay();
    const server = relay.#server.on('connection', (socket) => relay.#pass(socket, target));
    await once(server.listen(port, '127.0.0.1'), 'listening');
    relay.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return relay;
  }

  /** Ends all connections, and refuses new ones. */
  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  refuseNew(): void {
    this.#server.close();
  }

  /** From now on, the target's bytes do not reach the clients that are connected. */
  dropResponses(): void {
    for (const socket of this.#sockets) socket.cork();
  }

  /** Resets all connections, and returns their number. */
  reset(): number {
    const open = [...this.#sockets].filter(({ destroyed }) => !destroyed);
    for (const socket of open) socket.resetAndDestroy();
    return open.length;
  }

  #pass(socket: Socket, target: string): void {
    const [host = '', port] = target.split(':');
    this.#sockets.add(socket);
    const onward = connect({ host, port: Number(port), noDelay: true });
    pipeline(socket, onward, socket, () => this.#sockets.delete(socket));
  }
}
