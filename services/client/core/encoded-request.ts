/** Makes what a call sends from a method's name and its request. The library and the simulator's clients use it. */
import {
  METHODS,
  type Method,
  type NewRequest,
  type NodeMethodName,
  type Route,
} from '../../../core/api/methods.js';
import { RequestKind } from '../../../core/session/frames.js';
import { encode } from '../../../core/protobuf/index.js';
import type { EncodedRequest } from './session-types.js';

/** The table of methods gives the route. `acceptsStale`: if the request is a read, any node may answer it from its own state. */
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
