/** Writes the responses of the JSON gateway. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { status } from '@grpc/grpc-js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '../../../../runtime/rpc/errors.js';
import type { ApiFailure } from '../errors.js';

export interface Failure extends ApiFailure {
  /** Default: the HTTP status that etcd has for `status`. */
  readonly http?: number;
}

/** The HTTP status for a gRPC status, as in etcd's gateway; 500 for all others. */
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
/** A client must take this many bytes within the time limit. */
const PIECE_BYTES = 64 * 1024;
/** How long a client that still sends may take to read the response, ms. */
const CLOSING_MS = 1_000;

/** A connection is closed if its client takes nothing for this time while others need the memory of its response. */
export interface StalledReaders {
  readonly stalledReaderMs: number;
  isShortOfMemory(): boolean;
}

/** Where a call writes its responses. */
export type Output = Pick<
  GatewayResponse,
  'refuse' | 'sendInPieces' | 'sendResult' | 'endStream'
> & {
  send(text: string): void;
};

/** One response. Everything after its end is ignored. */
export class GatewayResponse {
  readonly #response: ServerResponse;
  readonly #stalled: StalledReaders;
  #isEnded = false;

  constructor(response: ServerResponse, stalled: StalledReaders) {
    this.#response = response;
    this.#stalled = stalled;
  }

  /** The whole response to a unary call. */
  send(text: string, http = 200, headers: OutgoingHttpHeaders = JSON_HEADERS): void {
    if (this.#response.headersSent) return;
    this.#response.writeHead(http, { ...headers, 'content-length': Buffer.byteLength(text) });
    this.#end(text);
  }

  /** A long response to a unary call. It takes each piece when the client has room for it, and lets other calls run in between. */
  async sendInPieces(pieces: Iterable<string>): Promise<void> {
    const response = this.#response;
    if (response.headersSent) return;
    response.writeHead(200, JSON_HEADERS);
    try {
      this.#end(await writePieces(pieces, (text, sent) => this.#write(Buffer.from(text), sent)));
    } catch (error) {
      response.destroy();
      throw error;
    }
  }

  refuse(failure: Failure): void {
    const { status: code, message } = failure;
    this.send(JSON.stringify({ code, message }), httpOf(failure), headersOf(failure));
  }

  /** One message of a stream. The next one must wait for `sent`. */
  sendResult(json: string, sent: () => void): void {
    if (!this.#response.headersSent) this.#response.writeHead(200, JSON_HEADERS);
    this.#write(Buffer.from(`{"result":${json}}\n`), sent);
  }

  /** `failure` null: the stream ends without an error. */
  endStream(failure: Failure | null): void {
    const response = this.#response;
    if (failure === null) {
      if (!response.headersSent) response.writeHead(200, JSON_HEADERS);
      this.#end('');
      return;
    }
    const http = httpOf(failure);
    if (!response.headersSent) response.writeHead(http, headersOf(failure));
    const { status: code, message } = failure;
    this.#end(`${JSON.stringify({ error: { code, message } })}\n`);
  }

  #end(text: string): void {
    const response = this.#response;
    const { req: request } = response;
    this.#write(Buffer.from(text), () => {
      response.end(() => {
        if (request.complete) return;
        setTimeout(() => request.complete || request.socket.destroy(), CLOSING_MS).unref();
      });
    });
    this.#isEnded = true;
  }

  #write(bytes: Buffer, sent: () => void): void {
    if (this.#isEnded) return;
    const response = this.#response;
    const writeFrom = (start: number): void => {
      for (let at = start; at < bytes.length; at += PIECE_BYTES) {
        if (response.destroyed || response.writableEnded) return;
        if (response.write(bytes.subarray(at, at + PIECE_BYTES))) continue;
        this.#afterDrain(() => writeFrom(at + PIECE_BYTES));
        return;
      }
      sent();
    };
    writeFrom(0);
  }

  #afterDrain(goOn: () => void): void {
    const response = this.#response;
    const timer = setInterval(() => {
      if (this.#stalled.isShortOfMemory()) response.destroy();
    }, this.#stalled.stalledReaderMs).unref();
    const stop = (): void => clearInterval(timer);
    response.once('close', stop).once('drain', () => {
      stop();
      response.off('close', stop);
      goOn();
    });
  }
}

/** Writes the pieces in turns of the event loop, each when the one before was sent. Returns the rest, which is short. */
export async function writePieces(
  pieces: Iterable<string>,
  write: (text: string, sent: () => void) => void,
): Promise<string> {
  let text = '';
  for (const piece of pieces) {
    text += piece;
    if (text.length < PIECE_BYTES) continue;
    // If the connection is closed meanwhile, this never goes on, and is collected as garbage.
    await new Promise((sent) => write(text, () => setImmediate(sent)));
    text = '';
  }
  return text;
}

const httpOf = (failure: Failure): number => failure.http ?? HTTP_STATUS[failure.status] ?? 500;

function headersOf(failure: Failure): OutgoingHttpHeaders {
  const headers = {
    ...JSON_HEADERS,
    [OUTCOME_TRAILER]: failure.outcome,
    [CODE_TRAILER]: failure.code,
  };
  if (httpOf(failure) !== 401) return headers;
  return { ...headers, 'www-authenticate': failure.message.replace(/[^ -~]/g, '?') };
}
