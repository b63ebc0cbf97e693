/** What the gateway takes from the headers of a request, as etcd's gateway does. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { apiError } from '../errors.js';

/** The gateway passes a header with this prefix on as gRPC metadata. */
const METADATA = 'grpc-metadata-';

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** The values of gRPC's metadata with this name. The prefix may be left out. */
export function metadataIn({ headers }: Pick<IncomingMessage, 'headers'>, name: string): string[] {
  return [headers[METADATA + name] ?? [], headers[name] ?? []].flat();
}

/** The header with the token; empty: there is none. */
export function loginIn(request: Pick<IncomingMessage, 'headers'>): string {
  const token = request.headers[`${METADATA}token`] ?? metadataIn(request, 'authorization')[0];
  return String(token ?? '');
}

/** In the time of `Date.now()`; Infinity: none. Throws a RelevoError. Source: "gRPC over HTTP2", Timeout. */
export function deadlineIn({ headers }: Pick<IncomingMessage, 'headers'>): number {
  const text = String(headers['grpc-timeout'] ?? '');
  if (text === '') return Infinity;
  const [, count, unit = ''] = /^(\d{1,18})([HMSmun])$/.exec(text) ?? [];
  const unitMs = UNIT_MS[unit];
  if (unitMs === undefined) throw apiError('invalid', `invalid grpc-timeout: ${text.slice(0, 80)}`);
  const ms = Number(count) * unitMs;
  // Timers end at 24 days.
  return ms === 0 || ms >= 2 ** 31 ? Infinity : Date.now() + ms;
}

/**
 * Why a web page may not call the API, or null. Otherwise any page that somebody opens in this network could write keys.
 * `origins`: the setting CORS.
 */
export function originProblem(
  { headers: { origin } }: IncomingMessage,
  origins: readonly string[],
): string | null {
  if (origin === undefined || origins.includes('*') || origins.includes(origin)) return null;
  const shown = origin.slice(0, 200);
  return `web pages from ${shown} may not use this API; to allow them, set CORS=${shown} on the proxy`;
}

/**
 * Whether the name in the client's certificate counts. A browser shows its certificate for any page, so a page that only `*`
 * allows must log in.
 */
export function usesCertificate(
  { headers: { origin } }: IncomingMessage,
  origins: readonly string[],
): boolean {
  return origin === undefined || origins.includes(origin);
}

/** Lets the pages of an allowed origin read the response. */
export function addCorsHeaders(
  { headers: { origin = '' } }: IncomingMessage,
  response: ServerResponse,
  origins: readonly string[],
): void {
  const allowed = origins.includes('*') ? '*' : origin;
  if (!origins.includes(allowed)) return;
  response.setHeader('access-control-allow-origin', allowed);
  response.setHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE');
  response.setHeader('access-control-allow-headers', 'accept, content-type, authorization');
}
