/**
 * A request that is not gRPC, and its response, on a stream of our own HTTP/2. Their bodies are plain bytes, without
 * the framing of gRPC messages. The connection limits them like calls of gRPC.
 */
import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { CallMemory } from '../limits/call-memory.js';
import type { HttpRequest, HttpResponse } from '../server/http-exchange.js';
import { NO_BYTES } from './frames.js';
import { encodeFields, type Field } from './hpack.js';
import type { CallOrigin } from './server-call.js';
import type { CallStatus, Stream, StreamListener } from './stream.js';

/** As in Node's HTTP/1.1, only the first of these counts. Other repeated headers become a list. */
const SINGLE_HEADERS = new Set(['authorization', 'content-length', 'host', 'user-agent']);
const CONTINUE = encodeFields([[':status', '100']]);
/** A writer waits for `drain` if this many bytes are unsent. */
const UNSENT_BYTES_MAX = 16 * 1024;

export class Http2Request extends Readable implements HttpRequest {
  readonly httpVersion = '2.0';
  readonly headers: IncomingHttpHeaders = {};
  readonly rawHeaders: string[] = [];
  readonly socket: Socket;
  method = '';
  url = '';
  complete: boolean;
  readonly #stream: Stream;

  /** `fields` are valid, and have the pseudo-headers first. With `isLast`, no body follows. */
  constructor(socket: Socket, stream: Stream, fields: readonly Field[], isLast: boolean) {
    // The body buffers only one chunk. Further bytes wait in the stream, which joins and counts them.
    super({ highWaterMark: 1 });
    this.socket = socket;
    this.#stream = stream;
    this.complete = isLast;
    for (const [name, value] of fields) {
      if (name === ':method') this.method = value;
      else if (name === ':path') this.url = value;
      else if (name !== ':scheme') this.#addHeader(name === ':authority' ? 'host' : name, value);
    }
  }

  override _read(): void {
    this.#stream.resume();
  }

  #addHeader(name: string, value: string): void {
    const { headers } = this;
    this.rawHeaders.push(name, value);
    if (!Object.hasOwn(headers, name)) headers[name] = value;
    else if (!SINGLE_HEADERS.has(name)) headers[name] = `${String(headers[name])}, ${value}`;
  }
}

/** It is also the listener of its stream, and passes the body to its request. */
export class Http2Response extends EventEmitter implements HttpResponse, StreamListener {
  readonly req: Http2Request;
  headersSent = false;
  writableEnded = false;
  destroyed = false;
  chunkedEncoding = false;
  readonly #origin: CallOrigin;
  readonly #stream: Stream;
  readonly #reset: () => void;
  #earlyHeaders: OutgoingHttpHeaders | null = null;
  /** The head waits for the body, because without one it must end the stream. */
  #unsentHead: Buffer | null = null;
  #needsDrain = false;
  /** Counts the body while it waits in the stream. Most requests never need it. */
  #memory: CallMemory | null = null;

  constructor(origin: CallOrigin, stream: Stream, request: Http2Request, reset: () => void) {
    super();
    this.req = request;
    this.#origin = origin;
    this.#stream = stream;
    this.#reset = reset;
    stream.hasMessages = false;
    stream.listener = this;
  }

  setHeader(name: string, value: string): void {
    (this.#earlyHeaders ??= {})[name] = value;
  }

  writeContinue(): void {
    if (!this.destroyed) this.#origin.sendHeaders(this.#stream, CONTINUE, false);
  }

  /** The names must be in lower case. */
  writeHead(status: number, given: OutgoingHttpHeaders): void {
    const headers = this.#earlyHeaders === null ? given : { ...this.#earlyHeaders, ...given };
    const fields: Field[] = [
      [':status', String(status)],
      ['date', formatNow()],
    ];
    // HTTP/2 forbids the header `connection` (RFC 9113, 8.2.2).
    for (const name in headers)
      if (name !== 'connection') fields.push([name, String(headers[name])]);
    this.#unsentHead = encodeFields(fields);
    this.headersSent = true;
  }

  write(bytes: Uint8Array): boolean {
    if (this.req.method === 'HEAD') return true;
    this.#send(bytes, false);
    this.#needsDrain = this.#stream.unsentBytes >= UNSENT_BYTES_MAX;
    return !this.#needsDrain;
  }

  end(body: string | Uint8Array = NO_BYTES): void {
    if (this.writableEnded) return;
    this.writableEnded = true;
    const isEmpty = body.length === 0 || this.req.method === 'HEAD';
    if (isEmpty && this.#unsentHead !== null) this.#stream.finish(this.#unsentHead);
    else this.#send(typeof body === 'string' ? Buffer.from(body) : body, true);
  }

  destroy(): void {
    if (!this.destroyed) this.#reset();
  }

  received(bytes: Buffer): void {
    // The bytes are copied, because a view would keep the whole receive buffer in memory.
    if (!this.req.push(Buffer.from(bytes))) this.#stream.pause();
  }

  halfClosed(): void {
    this.req.complete = true;
    this.req.push(null);
  }

  unreadable(): void {
    this.destroy();
  }

  buffered(bytes: number): void {
    const { services, peer } = this.#origin;
    // The method path is empty, because only the decoding of gRPC messages needs it.
    this.#memory ??= new CallMemory(services.requests, '', peer, () => this.destroy());
    this.#memory.buffered(bytes);
  }

  closed(reason: CallStatus | null): void {
    const stream = this.#stream;
    this.destroyed = true;
    this.#memory?.release();
    // Some clients read an early answer only after they have sent their whole body.
    if (reason === null && stream.hasSentEnd && !stream.hasReceivedEnd) stream.openWindow();
    process.nextTick(() => this.emit('close'));
  }

  #send(bytes: Uint8Array, isLast: boolean): void {
    if (this.destroyed) return;
    const stream = this.#stream;
    if (this.#unsentHead !== null) this.#origin.sendHeaders(stream, this.#unsentHead, false);
    this.#unsentHead = null;
    stream.writeBytes(bytes, () => this.#drainIfSent(), isLast);
  }

  #drainIfSent(): void {
    if (!this.#needsDrain || this.#stream.hasUnsent) return;
    this.#needsDrain = false;
    this.emit('drain');
  }
}

let lastDate = { second: 0, text: '' };

/** Returns the value of the header `date`. */
function formatNow(): string {
  const second = Math.floor(Date.now() / 1_000);
  if (second !== lastDate.second)
    lastDate = { second, text: new Date(1_000 * second).toUTCString() };
  return lastDate.text;
}
