/**
 * A request and its response, in either version of HTTP. These are the members of Node's classes that our handlers use,
 * so HTTP/1.1 needs no adapter. `../http2/http-stream.ts` has the same members for HTTP/2, which curl, Go and Envoy
 * choose whenever TLS offers it.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';

/** The stream is the body. */
export interface HttpRequest extends Readable {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  /** `1.0`, `1.1` or `2.0`. */
  readonly httpVersion: string;
  readonly headers: IncomingHttpHeaders;
  /** Names and values in turn. */
  readonly rawHeaders: readonly string[];
  /** Whether the whole body has arrived. */
  readonly complete: boolean;
  /** Says who calls. Other requests may share it, so end a request with the `destroy` of its response. */
  readonly socket: Socket;
}

/** Emits `drain` after a `write` that returned false, and `close` when it is sent or the client has left. */
export interface HttpResponse extends EventEmitter {
  readonly req: HttpRequest;
  readonly headersSent: boolean;
  readonly writableEnded: boolean;
  readonly destroyed: boolean;
  /** Whether each write becomes a chunk of HTTP/1.1. */
  chunkedEncoding: boolean;
  setHeader(name: string, value: string): unknown;
  writeContinue(): void;
  writeHead(status: number, headers: OutgoingHttpHeaders): unknown;
  write(bytes: Uint8Array): boolean;
  end(body?: string | Uint8Array): unknown;
  /** Breaks the response off, so that the client does not take it for complete. */
  destroy(): unknown;
}

export type HttpHandler = (request: HttpRequest, response: HttpResponse) => unknown;

export const isHttp2 = ({ httpVersion }: HttpRequest): boolean => httpVersion === '2.0';

/** Whether a body may follow. HTTP/2 needs no header to announce one. */
export function mayHaveBody(request: HttpRequest): boolean {
  if (isHttp2(request)) return !request.complete;
  const { 'content-length': length, 'transfer-encoding': coding } = request.headers;
  return Number(length) > 0 || coding !== undefined;
}

/** Lets a client send its body, if it waits for that (RFC 9110, 10.1.1). */
export function askForBody(response: HttpResponse): void {
  const { headers, httpVersion } = response.req;
  if (httpVersion !== '1.0' && /\b100-continue\b/i.test(headers.expect ?? ''))
    response.writeContinue();
}
