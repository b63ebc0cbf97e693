/**
 * Exports the client library inside this repository: the public API of the npm package, and the lower layers that the
 * proxy and the tools build on.
 */
export * from './package/index.js';
export { encodeRequest } from './session/encoded-request.js';
export {
  Calls,
  DEFAULT_CALL,
  type CallSettings,
  type CancelSignal,
  type OpenWatch,
  type WatchEvent,
  type WatchListener,
} from './calls.js';
export { transferLeadership, type MemberChange, type Transfer } from './cluster.js';
export { ONCE } from './session/session-types.js';
export { hasCode } from './error.js';
export { completeResponse, keysOfLease, type Read } from './large-responses.js';
export { parseRequestId } from './request-id.js';
export { endOfPrefix } from './requests.js';
export { networkTransport, type Link, type LinkEvents, type Transport } from './transport.js';
export type { EncodedRequest } from './session/session-types.js';
