/** Names the cause if Node's parser refuses a request. Node's own answer has the same status, but no text. */
import { STATUS_CODES, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { JSON_TYPE, refusal, type Answer } from './answers.js';

const NOT_HTTP = refusal(
  400,
  'invalid',
  'the request is not valid HTTP/1.1; percent-encode spaces and all bytes outside ASCII in the URL, and check the headers',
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

/** The listener for the event `clientError` of a server. Node keeps the socket's open response in `_httpMessage`. */
export function answerParseError(
  error: NodeJS.ErrnoException,
  socket: Duplex & { readonly _httpMessage?: ServerResponse | null },
): void {
  if (socket.writable && socket._httpMessage?.headersSent !== true) {
    const { status, body } = ANSWERS[error.code ?? ''] ?? NOT_HTTP;
    const text = String(body);
    const headers = `content-type: ${JSON_TYPE}\r\ncontent-length: ${text.length}\r\nconnection: close`;
    socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${text}`);
  }
  socket.destroy(error);
}
