/**
 * Reads the HTTP headers of a request to the JSON gateway, as etcd's gateway does: gRPC metadata, the token and the
 * timeout. This module also decides which web pages may call the API (CORS).
 */
import { tokenIn, type KnownCaller } from '#runtime/rpc/caller.js';
import { peerOf } from '#runtime/rpc/limits/port-memory.js';
import type { HttpRequest, HttpResponse } from '#runtime/rpc/server/http-exchange.js';
import { callerNames } from '#runtime/tls/index.js';
import { MS_PER_TIMEOUT_UNIT } from '#runtime/rpc/http2/headers.js';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { apiError } from '../errors.js';

/** The gateway passes a header with this prefix on as gRPC metadata. */
const METADATA_PREFIX = 'grpc-metadata-';

/** An error message repeats at most this many characters of each header. */
const QUOTED_TIMEOUT_LENGTH_MAX = 80;
const QUOTED_ORIGIN_LENGTH_MAX = 200;

/** Returns the values of the gRPC metadata with this name. The header may have the prefix or not. */
export function readMetadata({ headers }: Pick<HttpRequest, 'headers'>, name: string): string[] {
  const prefixed = headers[METADATA_PREFIX + name];
  const bare = headers[name];
  // Most requests have neither, and `flat` is slow.
  return prefixed === undefined && bare === undefined ? [] : [prefixed ?? [], bare ?? []].flat();
}

/** Returns the value of the header with the token, or an empty string if there is no such header. */
function readAuthorization(request: Pick<HttpRequest, 'headers'>): string {
  const token =
    request.headers[`${METADATA_PREFIX}token`] ?? readMetadata(request, 'authorization')[0];
  return String(token ?? '');
}

/** Returns who sends the request. `origins` is the setting CORS. */
export function identifyCaller(request: HttpRequest, origins: readonly string[]): KnownCaller {
  const { socket } = request;
  const authorization = readAuthorization(request);
  const name = callerNames(socket)?.name;
  return {
    // A token must be printable ASCII, because it may go into gRPC metadata. Every valid token is printable ASCII.
    token: /^[ -~]+$/.test(authorization) ? tokenIn(authorization) : undefined,
    address: String(socket.remoteAddress),
    connection: peerOf(socket),
    // An empty name keeps a web page of an unlisted origin from logging in with the browser's certificate.
    certificate: name === undefined || usesBrowserLogin(request, origins) ? name : '',
  };
}

/**
 * Returns the deadline as a Unix time in milliseconds, or Infinity if the timeout is absent, zero or too long for a
 * timer. Throws a RelevoError for a malformed header. Source: "gRPC over HTTP2", Timeout.
 */
export function readDeadline({ headers }: Pick<HttpRequest, 'headers'>): number {
  const text = String(headers['grpc-timeout'] ?? '');
  if (text === '') return Infinity;
  const [, count, unit = ''] = /^(\d{1,18})([HMSmun])$/.exec(text) ?? [];
  const unitMs = MS_PER_TIMEOUT_UNIT[unit];
  if (unitMs === undefined) {
    throw apiError('invalid', `invalid grpc-timeout: ${text.slice(0, QUOTED_TIMEOUT_LENGTH_MAX)}`);
  }
  const ms = Number(count) * unitMs;
  return ms === 0 || ms > TIMER_MS_MAX ? Infinity : Date.now() + ms;
}

/**
 * Returns why a web page may not call the API, or null if the page is allowed. Without this check, any page that
 * somebody opens in this network could write keys. `origins` is the setting CORS.
 */
export function checkOrigin(
  { headers: { origin } }: HttpRequest,
  origins: readonly string[],
): string | null {
  if (origin === undefined || origins.includes('*') || origins.includes(origin)) return null;
  const quoted = origin.slice(0, QUOTED_ORIGIN_LENGTH_MAX);
  return `web pages from ${quoted} may not use this API; to allow them, set CORS=${quoted} on the proxy`;
}

/**
 * Whether the client's certificate or password counts as a login. A browser sends both by itself, for any page. So the
 * page's origin must be listed by name, and the wildcard `*` is not enough.
 */
export function usesBrowserLogin(
  { headers: { origin } }: HttpRequest,
  origins: readonly string[],
): boolean {
  return origin === undefined || origins.includes(origin);
}

/** Lets the pages of an allowed origin read the response. */
export function addCorsHeaders(
  { headers: { origin = '' } }: HttpRequest,
  response: HttpResponse,
  origins: readonly string[],
): void {
  const allowed = origins.includes('*') ? '*' : origin;
  if (!origins.includes(allowed)) return;
  response.setHeader('access-control-allow-origin', allowed);
  response.setHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE');
  response.setHeader('access-control-allow-headers', 'accept, content-type, authorization');
}
