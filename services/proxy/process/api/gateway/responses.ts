/**
 * Writes the HTTP responses of the JSON gateway, with the statuses and the error format of etcd's gateway. The gateway
 * writes only as fast as the client reads, and drops a stalled client when the proxy is short of memory.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { status } from '@grpc/grpc-js';
import { ERRORS, type ErrorCode } from '#core/api/errors.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import type { HttpResponse } from '#runtime/rpc/server/http-exchange.js';
import type { ApiFailure } from '../errors.js';
import { CALL_BYTES, countUnsent, type PortMemory } from '#runtime/rpc/limits/port-memory.js';

export interface Failure extends ApiFailure {
  /** The HTTP status. The default is the HTTP status that etcd uses for the gRPC `status`. */
  readonly httpStatus?: number;
}

/** Creates an error of the gateway itself, with its own text and HTTP status. */
export function createRefusal(code: ErrorCode, message: string, httpStatus: number): Failure {
  const { status, outcome } = ERRORS[code];
  return { status, outcome, code, message, httpStatus };
}

/** The HTTP status for each gRPC status, as in etcd's gateway. All other gRPC statuses get 500. */
const HTTP_STATUS: Readonly<Partial<Record<number, number>>> = {
  [status.INVALID_ARGUMENT]: 400,
  [status.FAILED_PRECONDITION]: 400,
  [status.OUT_OF_RANGE]: 400,
  [status.UNAUTHENTICATED]: 401,
  [status.PERMISSION_DENIED]: 403,
  [status.NOT_FOUND]: 404,
  [status.ALREADY_EXISTS]: 409,
  [status.ABORTED]: 409,
  [status.CANCELLED]: 499,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.UNIMPLEMENTED]: 501,
  [status.UNAVAILABLE]: 503,
  [status.DEADLINE_EXCEEDED]: 504,
};

const JSON_HEADERS = { 'content-type': 'application/json', 'x-content-type-options': 'nosniff' };
export const RESULT_START = '{"result":';
/** Responses are written in pieces of this size. A client counts as stalled if it does not read a piece in time. */
const CHUNK_BYTES = 64 * 1024;
/** If a client still sends its request this long after the response, its connection is closed. */
const CLOSE_DELAY_MS = 1_000;

/** Where a call writes its responses: an HTTP response, or a WebSocket. */
export type Output = Omit<GatewayResponse, 'sendBody' | 'sendInParts'>;

/** Writes one HTTP response. Writes after its end are ignored. */
export class GatewayResponse {
  readonly #response: HttpResponse;
  readonly #port: PortMemory;
  #isEnded = false;

  constructor(response: HttpResponse, port: PortMemory) {
    this.#response = response;
    this.#port = port;
  }

  /** Sends the complete response to a unary call. */
  send(text: string, httpStatus = 200, headers: OutgoingHttpHeaders = JSON_HEADERS): void {
    if (this.#response.headersSent) return;
    this.#response.writeHead(httpStatus, { ...headers, 'content-length': Buffer.byteLength(text) });
    this.sendBody(text);
  }

  /** Sends the whole body, after the caller has written the head. */
  sendBody(body: string | Uint8Array): void {
    // The memory of the call covers a short body.
    if (Buffer.byteLength(body) <= CALL_BYTES && this.#response.req.complete) {
      this.#isEnded = true;
      this.#response.end(body);
    } else this.#end(body);
  }

  /** Sends a long response to a unary call. */
  sendInChunks(chunks: Iterable<string>): Promise<void> {
    return this.sendInParts(joinChunks(chunks), JSON_HEADERS);
  }

  /** Takes the next part only when the client has room, and lets other calls run in between. */
  async sendInParts(
    parts: Iterable<string | Uint8Array>,
    headers: OutgoingHttpHeaders,
  ): Promise<void> {
    const response = this.#response;
    if (response.headersSent) return;
    response.writeHead(200, headers);
    try {
      for (const part of parts) {
        const bytes = typeof part === 'string' ? Buffer.from(part) : part;
        // If the connection closes, this promise never settles, and the garbage collector frees the rest.
        await new Promise((onSent) => this.#write(bytes, () => setImmediate(onSent)));
      }
      this.#end('');
    } catch (error) {
      response.destroy();
      throw error;
    }
  }

  refuse(failure: Failure): void {
    const body = JSON.stringify(toErrorBody(failure));
    this.send(body, toHttpStatus(failure), createErrorHeaders(failure));
  }

  /**
   * Sends one message of a stream. The next message must wait for `onSent`.
   *
   * The message is one HTTP chunk (RFC 9112, 7.1), as in etcd, because clients such as etcd3gw parse each chunk by
   * itself. A chunk begins with its size. So a long message is formatted twice, first only to count its bytes: that
   * takes more time, but its text is never in memory as a whole.
   */
  async sendResult(format: () => Iterable<string>, onSent: () => void): Promise<void> {
    const response = this.#response;
    let countedBytes = 0;
    const count = (text: string, done: () => void): void => {
      countedBytes += Buffer.byteLength(text);
      if (!response.destroyed) done();
    };
    const end = `${await writeChunks(format(), count, RESULT_START)}}\n`;
    const size = (countedBytes + Buffer.byteLength(end)).toString(16);

    if (!response.headersSent) response.writeHead(200, JSON_HEADERS);
    // Node would make a chunk of each write. HTTP/1.0 and HTTP/2 have no chunks.
    const { chunkedEncoding } = response;
    const [head, tail] = chunkedEncoding ? [`${size}\r\n`, '\r\n'] : ['', ''];
    response.chunkedEncoding = false;
    const write = (text: string, done: () => void): void => this.#write(Buffer.from(text), done);
    const rest =
      countedBytes === 0
        ? head + end
        : `${await writeChunks(format(), write, head + RESULT_START)}}\n`;
    write(rest + tail, () => {
      response.chunkedEncoding = chunkedEncoding;
      onSent();
    });
  }

  /** Ends a stream, with success if `failure` is null. */
  endStream(failure: Failure | null): void {
    const response = this.#response;
    if (failure === null) {
      if (!response.headersSent) response.writeHead(200, JSON_HEADERS);
      this.#end('');
      return;
    }
    if (!response.headersSent)
      response.writeHead(toHttpStatus(failure), createErrorHeaders(failure));
    this.#end(`${JSON.stringify({ error: toErrorBody(failure) })}\n`);
  }

  #end(body: string | Uint8Array): void {
    const response = this.#response;
    const { req: request } = response;
    this.#write(typeof body === 'string' ? Buffer.from(body) : body, () => {
      response.once('close', () => {
        if (request.complete) return;
        setTimeout(() => request.complete || request.destroy(), CLOSE_DELAY_MS).unref();
      });
      response.end();
    });
    this.#isEnded = true;
  }

  #write(bytes: Uint8Array, onSent: () => void): void {
    if (this.#isEnded) return;
    const response = this.#response;
    const writeFrom = (start: number): void => {
      for (let offset = start; offset < bytes.length; offset += CHUNK_BYTES) {
        if (response.destroyed || response.writableEnded) return;
        if (response.write(bytes.subarray(offset, offset + CHUNK_BYTES))) continue;
        this.#afterDrain(bytes.length, () => writeFrom(offset + CHUNK_BYTES));
        return;
      }
      onSent();
    };
    writeFrom(0);
  }

  #afterDrain(heldBytes: number, resume: () => void): void {
    const response = this.#response;
    const release = countUnsent(this.#port, response.req.socket, heldBytes, () =>
      response.destroy(),
    );
    response.once('close', release).once('drain', () => {
      release();
      response.off('close', release);
      resume();
    });
  }
}

/** Joins small chunks into larger chunks. Only the last one is short, and it may be empty. */
export function* joinChunks(chunks: Iterable<string>, prefix = ''): Iterable<string> {
  let text = prefix;
  for (const chunk of chunks) {
    text += chunk;
    if (text.length < CHUNK_BYTES) continue;
    yield text;
    text = '';
  }
  yield text;
}

/** Joins the chunks, and writes each after the previous write was sent. Returns the last one, which is unwritten. */
export async function writeChunks(
  chunks: Iterable<string>,
  write: (text: string, onSent: () => void) => void,
  prefix = '',
): Promise<string> {
  let rest = '';
  for (const text of joinChunks(chunks, prefix)) {
    if (text.length < CHUNK_BYTES) rest = text;
    else await new Promise((onSent) => write(text, () => setImmediate(onSent)));
  }
  return rest;
}

export const toErrorBody = ({ status: code, message }: Failure): object => ({ code, message });

const toHttpStatus = (failure: Failure): number =>
  failure.httpStatus ?? HTTP_STATUS[failure.status] ?? 500;

function createErrorHeaders(failure: Failure): OutgoingHttpHeaders {
  const headers = {
    ...JSON_HEADERS,
    [OUTCOME_TRAILER]: failure.outcome,
    [CODE_TRAILER]: failure.code,
  };
  if (toHttpStatus(failure) !== 401) return headers;
  // HTTP requires this header with the status 401. Its value is limited to printable ASCII.
  return { ...headers, 'www-authenticate': failure.message.replace(/[^ -~]/g, '?') };
}
