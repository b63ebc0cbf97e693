/** Checks the head of a request, and finds its route. Nothing here waits, so a mistake is refused before its body. */
import { performance } from 'node:perf_hooks';
import { mayHaveBody, type HttpRequest } from '#runtime/rpc/server/http-exchange.js';
import { CallSignal } from '../open-call.js';
import { BadRequest, refusal, type Answer } from './answers.js';
import { readConditions } from './conditions.js';
import { parsePath, parseQuery, quote } from './parameters.js';
import { RESOURCES, type Input, type Resource, type Route } from './routes.js';

export interface Routed extends Input {
  readonly route: Route;
}

/** Returns an answer if the request needs no route, or has none. Throws a `BadRequest`. */
export function routeRequest({ url = '', method = '', headers }: HttpRequest): Routed | Answer {
  const queryAt = url.includes('?') ? url.indexOf('?') : url.length;
  const path = url.slice(0, queryAt);
  const resource = RESOURCES.find((each) => isPathOf(each, path));
  if (resource === undefined) {
    const advice = 'use /v1/kv/KEY or /v1/prefix/PREFIX, as /v1/openapi.json describes them';
    return refusal(404, 'path-not-found', `there is no path ${quote(path)}; ${advice}`);
  }
  const route = resource.routes.get(method === 'HEAD' ? 'GET' : method);
  if (route === undefined) return answerOtherMethod(resource, method);

  const { named } = resource;
  const isInQuery = named !== null && path === resource.path;
  const allowed = isInQuery ? [named, ...route.parameters] : route.parameters;
  const query = parseQuery(url.slice(queryAt + 1), allowed);
  let key: string | undefined = '';
  if (named !== null)
    key = isInQuery ? query[named] : parsePath(path.slice(resource.path.length + 1), named);
  if (key === undefined || (key === '' && named === 'key')) {
    const advice = `write ${resource.path}/NAME or ${resource.path}?${named}=NAME`;
    throw new BadRequest(`the request names no ${named}; ${advice}`, 400, 'empty-key');
  }

  const wait =
    query.wait === undefined
      ? null
      : { endsAt: performance.now() + query.wait, cut: new CallSignal() };
  return { route, path, key, query, conditions: readConditions(headers), wait };
}

const isPathOf = ({ path, named }: Resource, given: string): boolean =>
  given.startsWith(path) &&
  (given.length === path.length || (named !== null && given[path.length] === '/'));

function answerOtherMethod({ path, routes }: Resource, method: string): Answer {
  const allow = [...routes.keys(), 'HEAD', 'OPTIONS'].join(', ');
  if (method === 'OPTIONS') return { status: 204, headers: { allow } };
  return refusal(405, 'unimplemented', `${path} has no method ${method}; use ${allow}`, { allow });
}

/**
 * Returns whether a body follows. A PUT may have up to `valueBytesMax` bytes, and other requests none. Throws a
 * `BadRequest` if the head shows that the body is not a whole value that fits.
 */
export function checkBody(request: HttpRequest, valueBytesMax: number): boolean {
  const { method, headers } = request;
  const bytes = Number(headers['content-length'] ?? 0);
  if (bytes > (method === 'PUT' ? valueBytesMax : 0)) throw bodyTooLarge(method, valueBytesMax);
  // RFC 9110, 14.5 and 15.5.16.
  if (headers['content-range'] !== undefined)
    throw new BadRequest('the request has Content-Range; send the whole value');
  const encoding = headers['content-encoding'];
  if (encoding !== undefined && encoding.toLowerCase() !== 'identity')
    throw new BadRequest('a value cannot keep its Content-Encoding; leave that header out', 415);
  // Node removes only the chunks, and would leave the value in any further coding.
  const coding = headers['transfer-encoding'];
  if (coding !== undefined && coding.toLowerCase() !== 'chunked')
    throw new BadRequest(`Transfer-Encoding is ${quote(coding)}; use only chunked`);
  return mayHaveBody(request);
}

export function bodyTooLarge(method: string | undefined, valueBytesMax: number): BadRequest {
  if (method !== 'PUT') {
    const advice = 'store a value with PUT (curl -X PUT), and give parameters in the URL';
    return new BadRequest(`a ${method} takes no body; ${advice}`);
  }
  const message = `the value has more than ${valueBytesMax} bytes; store less, or raise MAX_REQUEST_BYTES`;
  return new BadRequest(message, 413, 'too-large');
}
