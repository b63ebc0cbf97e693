/**
 * What nodes and proxies need to serve and open envelope streams. An envelope stream is one gRPC call that carries all
 * requests of a client in batches, and their replies (`core/envelope/frames.ts`).
 *
 * The client library imports `dial.ts` directly, so that it does not load the server and our own HTTP/2.
 */
export { ClientConnection } from '../http2/client-connection.js';
export { CHANNEL_OPTIONS } from '../transport/channel-options.js';
export {
  clientPortOptions,
  PROXY_KEEPALIVE,
  SERVER_OPTIONS,
  FLOOD_LIMITS,
} from '../server/port-options.js';
export { ConnectionLimit } from '../limits/connection-limit.js';
export { GrpcServer, type GrpcServerLimits } from '../server/grpc-server.js';
export { HostNames } from '../transport/host-names.js';
export { openClient } from '../transport/open-client.js';
export { logRejections } from '../server/rejection-log.js';
export { ClientStreams } from './client-streams.js';
export {
  type DialedEnvelopeStream,
  dialEnvelopeStream,
  type EnvelopeStreamEvents,
} from './dial.js';
export { serveEnvelopeStream, type EnvelopeConnection } from './server.js';
export { PeerKind } from '#proto/generated/relevo/v1/envelope.js';
