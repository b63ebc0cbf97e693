/**
 * A TCP relay in front of one address. A test uses it to cut or slow down a single route, or to give a
 * client another address.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline, Transform } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';

export class Relay {
  /** `host:port`. */
  address = '';
  /** Where new connections go, as `host:port`. */
  target = '';
  /** The round trip of new connections. As with TCP, their first bytes wait for one more round trip. */
  roundTripMs = 0;
  /** A new connection gets no answer for this long, as from an overloaded process. */
  silenceMs = 0;
  /** The rate of the target's bytes on each new connection, or null for no limit. */
  bytesPerSecond: number | null = null;
  /** The same for the client's bytes. */
  requestBytesPerSecond: number | null = null;
  /** Called with the bytes of a client, after they were passed on. */
  onRequestBytes: ((bytes: Buffer) => void) | null = null;
  /** The address of this machine from which it connects to the target. Undefined: the system chooses. */
  localAddress: string | undefined;
  readonly #server = createServer({ noDelay: true });
  /** The socket of each client, with its socket to the target. */
  readonly #sockets = new Map<Socket, Socket>();

  /** `target`: `host:port`. `port`: its own; 0 for any. */
  static async open(target: string, port = 0): Promise<Relay> {
    const relay = new Relay();
    relay.target = target;
    const server = relay.#server.on('connection', (socket) => relay.#pass(socket, relay.target));
    await once(server.listen(port, '127.0.0.1'), 'listening');
    relay.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return relay;
  }

  /** The target sees the clients of this relay at `localAddress`, such as 127.0.0.2. */
  static async from(localAddress: string, target: string): Promise<Relay> {
    const relay = await Relay.open(target);
    relay.localAddress = localAddress;
    return relay;
  }

  /** Ends all connections, and refuses new ones. */
  close(): void {
    this.#server.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  refuseNew(): void {
    this.#server.close();
  }

  /** From now on, the target's bytes do not reach the clients that are connected. */
  dropResponses(): void {
    for (const onward of this.#sockets.values()) onward.unpipe();
  }

  /** Resets all connections, and returns their number. */
  reset(): number {
    const open = [...this.#sockets.keys()].filter(({ destroyed }) => !destroyed);
    for (const socket of open) socket.resetAndDestroy();
    return open.length;
  }

  #pass(socket: Socket, target: string): void {
    const [host = '', port] = target.split(':');
    const onward = connect({
      host,
      port: Number(port),
      noDelay: true,
      localAddress: this.localAddress,
    });
    this.#sockets.set(socket, onward);
    const { roundTripMs, silenceMs } = this;
    const route =
      roundTripMs + silenceMs === 0
        ? [onward]
        : [delay(roundTripMs / 2, roundTripMs), onward, delay(roundTripMs / 2, silenceMs)];
    const [up = [], down = []] = [this.requestBytesPerSecond, this.bytesPerSecond].map((rate) =>
      rate === null ? [] : [throttle(rate)],
    );
    pipeline([socket, ...up, ...route, ...down, socket], () => this.#sockets.delete(socket));
    socket.on('data', (bytes: Buffer) => this.onRequestBytes?.(bytes));
  }
}

/** A line delivers its bytes in small parts, and not in the large chunks of a loopback socket. */
const PART_BYTES = 8 * 1024;

function throttle(bytesPerSecond: number): Transform {
  let freeAt = 0;
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      freeAt = Math.max(freeAt, performance.now());
      const pass = (start: number): void => {
        const part = chunk.subarray(start, start + PART_BYTES);
        if (part.length === 0) {
          done();
          return;
        }
        freeAt += (1_000 * part.length) / bytesPerSecond;
        const waitMs = Math.max(0, freeAt - performance.now());
        setTimeout(() => {
          this.push(part);
          pass(start + PART_BYTES);
        }, waitMs).unref();
      };
      pass(0);
    },
  });
}

/** Delays each chunk by `ms`, and keeps their order. No chunk starts its way during the first `closedMs`. */
function delay(ms: number, closedMs: number): Transform {
  const wait = (waitMs: number) => pause(waitMs, undefined, { ref: false });
  let passed: Promise<unknown> = wait(closedMs + ms);
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      passed = Promise.all([passed, wait(ms)]).then(() => this.push(chunk));
      done();
    },
    flush: (done) => void passed.then(() => done()),
  });
}
