/**
 * Answers requests in HTTP/2 that are not gRPC. curl, Go and Envoy choose HTTP/2 whenever TLS offers it. Each request
 * becomes a connection in memory to the port's HTTP/1.1 server, so both versions have the same handlers and limits.
 */
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { shareCaller } from '../../tls/index.js';
import type { Field } from '../http2/hpack.js';
import { ConnectionLimit, type ConnectionLimits } from '../limits/connection-limit.js';

export interface HttpExchange {
  /** The headers of the request, with its pseudo-headers. */
  readonly fields: readonly Field[];
  /** Reads the body of the request, and writes the body of the response. Destroying `body` resets the HTTP/2 stream. */
  readonly body: Duplex;
  /** Sends the headers of the response, with `:status` first. */
  respond(fields: readonly Field[]): void;
}

/** These headers describe one connection, so they are not forwarded (RFC 9110, 7.6.1). */
const HOP_BY_HOP_HEADERS = new Set(['connection', 'keep-alive', 'transfer-encoding', 'te']);

export class HttpBridge {
  readonly #serveHttp1: (socket: Socket) => void;
  /**
   * Each request needs its own in-memory connection, so the connection limit of the port also limits these requests.
   */
  readonly #limit: ConnectionLimit;

  constructor(serveHttp1: (socket: Socket) => void, limits: ConnectionLimits) {
    this.#serveHttp1 = serveHttp1;
    this.#limit = new ConnectionLimit(limits);
  }

  /** Forwards one request to the HTTP/1.1 server. `socket` is the connection on which the request has arrived. */
  answer(exchange: HttpExchange, socket: Socket): void {
    const { body } = exchange;
    body.on('error', () => undefined);
    const address = socket.remoteAddress ?? 'unknown';
    const slot = this.#limit.enter(address, (reason) => body.destroy(new Error(reason)));
    if (typeof slot === 'string') {
      refuse(exchange, 503, slot);
      return;
    }
    slot.setIdle(false);
    const [clientEnd, serverEnd] = MemorySocket.pair(address);
    body.once('close', () => {
      slot.leave();
      clientEnd.destroy();
      serverEnd.destroy();
    });
    // The handlers must see the client certificate of the real connection.
    shareCaller(socket, serverEnd);
    try {
      forward(exchange, clientEnd);
    } catch {
      refuse(
        exchange,
        400,
        'the method, the path or a header has characters that HTTP does not allow',
      );
      return;
    }
    this.#serveHttp1(serverEnd);
  }
}

function refuse(exchange: HttpExchange, status: number, reason: string): void {
  exchange.respond([[':status', String(status)]]);
  exchange.body.resume().end(`${reason}\n`);
}

/**
 * Sends the request over `socket` as HTTP/1.1, and passes the response back.
 * Throws if HTTP/1.1 can't carry the request.
 */
function forward(exchange: HttpExchange, socket: Socket): void {
  const { fields, body } = exchange;
  const byName = new Map(fields);
  const headers = [
    ...fields.filter(([name]) => isForwarded(name) && name !== 'content-length' && name !== 'host'),
    ['host', byName.get(':authority') ?? byName.get('host') ?? ''],
    // These two headers prevent request smuggling: the server cannot read a body as a second request.
    ['transfer-encoding', 'chunked'],
    ['connection', 'close'],
  ].flat();
  const [method, path] = [byName.get(':method'), byName.get(':path')];
  const http1Request = request({ method, path, headers, createConnection: () => socket });
  let isAnswered = false;
  http1Request.on('continue', () => exchange.respond([[':status', '100']]));
  http1Request.on('response', (response: IncomingMessage) => {
    isAnswered = true;
    exchange.respond([
      [':status', String(response.statusCode)],
      ...toForwardedFields(response.headers),
    ]);
    response.on('error', (error) => body.destroy(error)).pipe(body);
    // After the response, discard the rest of the request, so that the stream can close.
    response.once('end', () => body.unpipe(http1Request).resume());
  });
  http1Request.on('error', () => undefined);
  http1Request.once(
    'close',
    () => isAnswered || body.destroy(new Error('the request got no response')),
  );
  http1Request.flushHeaders();
  body.pipe(http1Request);
}

const isForwarded = (name: string): boolean =>
  !name.startsWith(':') && !HOP_BY_HOP_HEADERS.has(name);

function toForwardedFields(headers: IncomingHttpHeaders): Field[] {
  return Object.entries(headers).flatMap(([name, value]): Field[] =>
    isForwarded(name) ? [[name, String(value)]] : [],
  );
}

/** One end of a connection in memory, with back-pressure. */
class MemorySocket extends Socket {
  #other: MemorySocket = this;
  /** Completes the write of the other end that waits for this reader. */
  #completeWrite: (() => void) | null = null;

  /** Creates two connected sockets, which both report `remoteAddress`. */
  static pair(remoteAddress: string): [MemorySocket, MemorySocket] {
    // Buffer only one chunk. Otherwise a client that sends one byte per frame could make the buffer hold
    // thousands of objects.
    const options = { allowHalfOpen: false, highWaterMark: 1 };
    const [first, second] = [new MemorySocket(options), new MemorySocket(options)];
    [first.#other, second.#other] = [second, first];
    for (const end of [first, second]) {
      Object.defineProperty(end, 'remoteAddress', { value: remoteAddress });
      end.on('error', () => undefined).once('close', () => end.#other.push(null));
    }
    return [first, second];
  }

  /** Bypasses `Socket.read`, which would wait for a `connect` event that a socket in memory never emits. */
  override read(size?: number): unknown {
    return Duplex.prototype.read.call(this, size);
  }

  override _read(): void {
    const completeWrite = this.#completeWrite;
    this.#completeWrite = null;
    completeWrite?.();
  }

  override _write(chunk: Buffer | string, encoding: BufferEncoding, done: () => void): void {
    this._writev([{ chunk, encoding }], done);
  }

  override _writev(
    chunks: readonly { chunk: Buffer | string; encoding: BufferEncoding }[],
    done: () => void,
  ): void {
    const bytes = Buffer.concat(
      chunks.map(({ chunk, encoding }) =>
        typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk,
      ),
    );
    const other = this.#other;
    // This is deferred, because one of Node's HTTP parsers must not run inside a callback of another parser.
    queueMicrotask(() => {
      if (bytes.length === 0 || other.destroyed || this.destroyed) done();
      else {
        other.#completeWrite = done;
        other.push(bytes);
      }
    });
  }

  override _final(done: () => void): void {
    this.#other.push(null);
    done();
  }
}
