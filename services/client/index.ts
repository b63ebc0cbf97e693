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
} from './library/calls.js';
export { transferLeadership, type MemberChange, type Transfer } from './library/cluster.js';
export { ONCE } from './session/session-types.js';
export { hasCode } from './library/error.js';
export { completeResponse, keysOfLease, type Read } from './library/large-responses.js';
export { parseRequestId } from './library/request-id.js';
export { endOfPrefix } from './library/requests.js';
export {
  networkTransport,
  type Link,
  type LinkEvents,
  type Transport,
} from './library/transport.js';
export type { EncodedRequest } from './session/session-types.js';
