/** Relevo's client library: `const relevo = await Relevo.connect('127.0.0.1:2379')`. */
export * from './relevo.js';
export type { Auth } from './auth.js';
export type { Election, Leadership } from './election.js';
export type { Leases } from './leases.js';
export type { Namespace } from './namespace.js';
export type { LockOptions, Ownership } from './ownership.js';
export { callMethod } from './call-method.js';
export { encodeRequest } from './core/encoded-request.js';
export {
  Calls,
  DEFAULT_CALL,
  type CallSettings,
  type CancelSignal,
  type OpenWatch,
} from './calls.js';
export { ONCE } from './core/session-types.js';
export { RelevoError } from './error.js';
export { completeResponse, hasCode, keysOfLease, type Read } from './large-responses.js';
export { logIn } from './login.js';
export { parseRequestId, type Done } from './results.js';
export { endOfPrefix } from './requests.js';
export { networkTransport, type Link, type LinkEvents, type Transport } from './transport.js';
export type * from './types.js';
export type { EncodedRequest } from './core/session-types.js';
