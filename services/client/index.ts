/** Relevo's client library: `const relevo = await Relevo.connect('127.0.0.1:2379')`. */
export * from './library/relevo.js';
export type { Auth } from './library/auth.js';
export type { Election, Leadership } from './library/election.js';
export type { Leases } from './library/leases.js';
export type { Namespace } from './library/namespace.js';
export type { LockOptions, Ownership } from './library/ownership.js';
export { callMethod } from './library/call-method.js';
export { encodeRequest } from './core/encoded-request.js';
export {
  Calls,
  DEFAULT_CALL,
  type CallSettings,
  type CancelSignal,
  type OpenWatch,
} from './library/calls.js';
export { ONCE } from './core/session-types.js';
export { RelevoError } from './library/error.js';
export { completeResponse, hasCode, keysOfLease, type Read } from './library/large-responses.js';
export { logIn } from './library/login.js';
export { parseRequestId, type Done } from './library/results.js';
export { endOfPrefix } from './library/requests.js';
export {
  networkTransport,
  type Link,
  type LinkEvents,
  type Transport,
} from './library/transport.js';
export type * from './library/types.js';
export type { EncodedRequest } from './core/session-types.js';
