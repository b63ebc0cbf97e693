/** A client for tests that run over both versions of HTTP. It sends each path and header as it is given. */
import { once } from 'node:events';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import http from 'node:http';
import { connect, type IncomingHttpStatusHeader } from 'node:http2';
import https from 'node:https';
import type { Readable, Writable } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';

export const HTTP_VERSIONS = ['HTTP/1.1', 'HTTP/2'] as const;
export type HttpVersion = (typeof HTTP_VERSIONS)[number];

interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  readonly tls?: SecureContextOptions;
  readonly localAddress?: string | undefined;
}

export interface OpenRequest {
  /** Takes the body. Its `destroy` ends the request. */
  readonly sent: Writable;
  readonly response: Promise<{ status: number; headers: IncomingHttpHeaders; body: Readable }>;
}

/** Begins a request on a connection of its own. `origin` has the form `http://HOST:PORT`. */
export function openRequest(version: HttpVersion, origin: string, head: RequestHead): OpenRequest {
  const request = version === 'HTTP/2' ? openHttp2(origin, head) : openHttp1(origin, head);
  // The server may close the connection while a refused body is still being sent.
  request.sent.on('error', () => undefined);
  return request;
}

function openHttp1(origin: string, { tls, ...head }: RequestHead): OpenRequest {
  const sent = (tls === undefined ? http : https).request(origin, {
    ...head,
    ...tls,
    agent: false,
  });
  const response = once(sent, 'response').then((event) => {
    const [body] = event as [IncomingMessage];
    return { status: body.statusCode ?? 0, headers: body.headers, body };
  });
  return { sent, response };
}

function openHttp2(origin: string, head: RequestHead): OpenRequest {
  const { method, path, signal, tls, localAddress } = head;
  // HTTP/2 has its own frames for a body of unknown length.
  const { host, 'transfer-encoding': _coding, ...headers } = head.headers ?? {};
  const options = { ...tls, localAddress };
  const session = connect(origin, options).on('error', () => undefined);
  const sent = session.request(
    { ':method': method, ':path': path, ...(host && { ':authority': host }), ...headers },
    { endStream: false, ...(signal && { signal }) },
  );
  sent.once('close', () => session.close());
  const response = once(sent, 'response').then((event) => {
    const [given] = event as [IncomingHttpHeaders & IncomingHttpStatusHeader];
    return { status: given[':status'] ?? 0, headers: given, body: sent };
  });
  return { sent, response };
}
