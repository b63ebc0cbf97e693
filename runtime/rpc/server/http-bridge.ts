/**
 * Answers requests in HTTP/2 that are not gRPC. curl, Go and Envoy choose HTTP/2 whenever TLS offers it. Each request becomes
 * a connection in memory to the port's HTTP/1.1 server, so both versions have the same handlers and limits.
 */
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { shareCaller } from '../../tls/index.js';
import type { Field } from '../http2/hpack.js';
import { ConnectionLimit, type ConnectionLimits } from '../limits/connection-limit.js';

/** One request and its response. */
export interface HttpExchange {
  /** The headers of the request, with its pseudo-headers. */
  readonly fields: readonly Field[];
  /** Reads the body of the request, and writes that of the response. Destroying it resets the stream. */
  readonly body: Duplex;
  /** Sends the headers of the response, with `:status` first. */
  respond(fields: readonly Field[]): void;
}

/** They belong to one connection, and are not passed on. */
const OF_CONNECTION = new Set(['connection', 'keep-alive', 'transfer-encoding', 'te', 'expect']);

export class HttpBridge {
  readonly #http1: (socket: Socket) => void;
  /** A request costs as much as a connection in HTTP/1.1, so it has the same limit. */
  readonly #limit: ConnectionLimit;

  constructor(http1: (socket: Socket) => void, limits: ConnectionLimits) {
    this.#http1 = http1;
    this.#limit = new ConnectionLimit(limits);
  }

  /** `socket`: the connection on which the request has arrived. */
  answer(exchange: HttpExchange, socket: Socket): void {
    const { body } = exchange;
    body.on('error', () => undefined);
    const address = socket.remoteAddress ?? 'unknown';
    const place = this.#limit.enter(address, (why) => body.destroy(new Error(why)));
    if (typeof place === 'string') {
      refuse(exchange, 503, place);
      return;
    }
    place.setIdle(false);
    const [near, far] = MemorySocket.pair(address);
    body.once('close', () => {
      place.leave();
      near.destroy();
      far.destroy();
    });
    shareCaller(socket, far);
    try {
      forward(exchange, near);
    } catch {
      refuse(
        exchange,
        400,
        'the method, the path or a header has characters that HTTP does not allow',
      );
      return;
    }
    this.#http1(far);
  }
}

/** For a stream of Node's own HTTP/2 server. `headers`: names and values in turn. */
export function exchangeOf(stream: ServerHttp2Stream, headers: readonly string[]): HttpExchange {
  return {
    fields: headers.flatMap((name, at) => (at % 2 === 0 ? [[name, headers[at + 1] ?? '']] : [])),
    body: stream,
    respond: (fields) => {
      if (!stream.closed && !stream.destroyed) stream.respond(Object.fromEntries(fields));
    },
  };
}

function refuse(exchange: HttpExchange, status: number, why: string): void {
  exchange.respond([[':status', String(status)]]);
  exchange.body.resume().end(`${why}\n`);
}

/** Throws if HTTP/1.1 can't carry the request. */
function forward(exchange: HttpExchange, socket: Socket): void {
  const { fields, body } = exchange;
  const known = new Map(fields);
  const headers = [
    ...fields.filter(([name]) => isPassedOn(name) && name !== 'content-length' && name !== 'host'),
    ['host', known.get(':authority') ?? known.get('host') ?? ''],
    // With these two, no body can pass for a second request.
    ['transfer-encoding', 'chunked'],
    ['connection', 'close'],
  ].flat();
  const [method, path] = [known.get(':method'), known.get(':path')];
  const call = request({ method, path, headers, createConnection: () => socket });
  let isAnswered = false;
  call.on('response', (response: IncomingMessage) => {
    isAnswered = true;
    exchange.respond([[':status', String(response.statusCode)], ...fieldsOf(response.headers)]);
    response.on('error', (error) => body.destroy(error)).pipe(body);
    response.once('end', () => body.unpipe(call).resume());
  });
  call.on('error', () => undefined);
  call.once('close', () => isAnswered || body.destroy(new Error('the request got no response')));
  call.flushHeaders();
  body.pipe(call);
}

const isPassedOn = (name: string): boolean => !name.startsWith(':') && !OF_CONNECTION.has(name);

function fieldsOf(headers: IncomingHttpHeaders): Field[] {
  return Object.entries(headers).flatMap(([name, value]): Field[] =>
    isPassedOn(name) ? [[name, String(value)]] : [],
  );
}

/** One end of a connection in memory, with back-pressure. */
class MemorySocket extends Socket {
  #other: MemorySocket = this;
  /** Completes the write of the other end that waits for this reader. */
  #taken: (() => void) | null = null;

  /** `remoteAddress`: what both ends report. */
  static pair(remoteAddress: string): [MemorySocket, MemorySocket] {
    // A buffer would hold an object for each byte that a client sends in a frame of its own.
    const options = { allowHalfOpen: false, highWaterMark: 1 };
    const [one, other] = [new MemorySocket(options), new MemorySocket(options)];
    [one.#other, other.#other] = [other, one];
    for (const end of [one, other]) {
      Object.defineProperty(end, 'remoteAddress', { value: remoteAddress });
      end.on('error', () => undefined).once('close', () => end.#other.push(null));
    }
    return [one, other];
  }

  /** A socket without a handle would wait for its connection. */
  override read(size?: number): unknown {
    return Duplex.prototype.read.call(this, size);
  }

  override _read(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.();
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
    // Later, because Node's parsers must not run within each other.
    queueMicrotask(() => {
      if (bytes.length === 0 || other.destroyed || this.destroyed) done();
      else {
        other.#taken = done;
        other.push(bytes);
      }
    });
  }

  override _final(done: () => void): void {
    this.#other.push(null);
    done();
  }
}
