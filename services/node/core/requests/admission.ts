/**
 * Turns the bytes of a request into a validated operation. The handlers of reads, writes and logins call it first,
 * because a node trusts neither the payload nor the route that the sender has chosen.
 */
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
  return allowsKind(method, kind)
    ? parseRequest(method, payload, limits)
    : refuseWrongKind(method.name);
}

/**
 * A route is a function if it depends on the payload, as that of a transaction does. Such a method may read or
 * write.
 */
function allowsKind({ route }: Method, kind: RequestKind): boolean {
  const isRead = kind === RequestKind.read || kind === RequestKind.staleRead;
  if (typeof route === 'function') return isRead || kind === RequestKind.write;
  return route === 'proxy' || (route === 'read' ? isRead : kind === RequestKind[route]);
}

/**
 * Returns the refusal for a method or an operation that came with the wrong kind of request. A refusal is returned
 * unchanged.
 */
export function refuseWrongKind(subject: string | AnyOperation | Refused): Refused {
  if (typeof subject !== 'string' && subject.kind === 'refused') return subject;
  const name = typeof subject === 'string' ? subject : subject.kind;
  return refused('invalid', `${name} does not fit the kind of the request (session.proto).`);
}
