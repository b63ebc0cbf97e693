/** Validates a request before anything else is done with it. */
import { methodWithNumber, type Method } from '../../../../core/api/methods.js';
import { RequestKind, type Request } from '../../../../core/session/frames.js';
import {
  parseRequest,
  refused,
  type AnyOperation,
  type Refused,
  type RequestLimits,
} from '../../../../core/kv/index.js';

/**
 * Returns the operation of a request, or why it is refused. Never throws, whatever the bytes. The sender chooses the kind of
 * the request, so this checks that the method allows it. `Store.read` refuses a transaction that is not read-only.
 */
export function admit(
  { kind, method: number, payload }: Pick<Request, 'kind' | 'method' | 'payload'>,
  limits: RequestLimits,
): AnyOperation | Refused {
  const method = methodWithNumber(number);
  if (method === undefined) {
    const message = `method ${number} is not known here; is the client newer than this node?`;
    return refused('unimplemented', message);
  }
  return allowsKind(method, kind) ? parseRequest(method, payload, limits) : misplaced(method.name);
}

function allowsKind({ route }: Method, kind: RequestKind): boolean {
  const isRead = kind === RequestKind.read || kind === RequestKind.staleRead;
  if (typeof route === 'function') return isRead || kind === RequestKind.write;
  return route === 'proxy' || (route === 'read' ? isRead : kind === RequestKind[route]);
}

/** The refusal for an operation that the handler of this kind of request does not serve. */
export function misplaced(what: string | AnyOperation | Refused): Refused {
  if (typeof what !== 'string' && what.kind === 'refused') return what;
  const name = typeof what === 'string' ? what : what.kind;
  return refused('invalid', `${name} does not fit the kind of the request (session.proto).`);
}
