/**
 * Names the cause if Node's parser refuses a request. Node's own answer has the same status, but no text.
 *
 * If `Content-Length` is too small, the parser delivers a request with a part of the value, and then fails at the rest.
 * The client takes that refusal as the answer to its write. So the write must not begin, and one that has begun gets no
 * refusal: the closed connection leaves its outcome unknown.
 */
import { STATUS_CODES, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { HttpResponse } from '#runtime/rpc/server/http-exchange.js';
import { JSON_TYPE, refusal, type Answer } from './answers.js';

const NOT_HTTP = refusal(
  400,
  'invalid',
  'the request is not valid HTTP; percent-encode spaces and all bytes outside ASCII in the URL, and count Content-Length in bytes',
);

const ANSWERS: Readonly<Record<string, Answer>> = {
  HPE_HEADER_OVERFLOW: refusal(
    431,
    'too-large',
    'the URL and the headers have more than 64 KiB; use a shorter key',
  ),
  HPE_CHUNK_EXTENSIONS_OVERFLOW: refusal(
    413,
    'too-large',
    'a chunk of the body has long extensions; leave them out',
  ),
};

/** The responses whose requests have had no effect, and will have none once their connection has ended. */
const heldBack = new WeakSet<HttpResponse>();

/**
 * Holds a request back. The returned function lets it begin, or returns false if it has been refused in the meantime.
 * Call that in a later microtask, when the parser has seen the bytes that came with the request.
 */
export function holdBack(response: HttpResponse): () => boolean {
  heldBack.add(response);
  return () => heldBack.delete(response) && response.req.socket.writable;
}

/** HTTP/2 can carry any bytes. Refuses those that the parser of HTTP/1.1 refuses, and then returns true. */
export function refuseForbiddenBytes(response: HttpResponse): boolean {
  const { method = '', url = '', rawHeaders } = response.req;
  const isValid =
    /^[-A-Z]+$/.test(method) &&
    /^[!-~]+$/.test(url) &&
    rawHeaders.every((text) => /^[\t -~\x80-\xff]*$/.test(text));
  if (isValid) return false;
  response.writeHead(NOT_HTTP.status, NOT_HTTP.headers);
  response.end(String(NOT_HTTP.body));
  return true;
}

/** The listener for the event `clientError` of a server. Node keeps the socket's open response in `_httpMessage`. */
export function answerParseError(
  error: NodeJS.ErrnoException,
  socket: Duplex & { readonly _httpMessage?: ServerResponse | null },
): void {
  if (!socket.writable) return;
  const open = socket._httpMessage;
  if (open && (open.headersSent || (open.req.complete && !heldBack.has(open)))) {
    socket.destroy(error);
    return;
  }
  const { status, body } = ANSWERS[error.code ?? ''] ?? NOT_HTTP;
  const text = String(body);
  const headers = `content-type: ${JSON_TYPE}\r\ncontent-length: ${text.length}\r\nconnection: close`;
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${text}`, () =>
    socket.destroy(),
  );
}
