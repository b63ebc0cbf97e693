/**
 * Encodes a request of the API for `ClientSession`, and looks up its route in the table of methods. It is pure, so the
 * library and the simulator's clients share it.
 */
import {
  METHODS,
  type Method,
  type NewRequest,
  type NodeMethodName,
  type Route,
} from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import type { EncodedRequest } from './session-types.js';

/** Encodes `request` for the method `name`. With `acceptsStale`, any node may answer a read from its own state. */
export function encodeRequest<Name extends NodeMethodName>(
  name: Name,
  request: NewRequest<Name>,
  acceptsStale = false,
): EncodedRequest {
  const method: Method = METHODS[name];
  const route = typeof method.route === 'function' ? method.route(request as never) : method.route;
  return {
    kind: acceptsStale && route === 'read' ? RequestKind.staleRead : RequestKind[route as Route],
    method: method.number,
    payload: encode(method.request, request),
  };
}
