/** Streams between nodes. Each node opens its own stream to each peer, and sends only on that one. */
export { PEER_PORT_LIMITS, PEER_SERVER_OPTIONS } from '../transport/channel.js';
export { GrpcServer } from '../server/grpc-server.js';
export { RejectionLog } from '../server/rejection-log.js';
export { HostNames } from '../transport/host-names.js';
export { PeerLink, type PeerLinkEvents, type PeerLinkOptions, type PeerLoss } from './link.js';
export { servePeers, type PeerServerHandler } from './server.js';
export type { PeerGreeting } from '../../../proto/generated/relevo/v1/peer.js';
export type { Envelope } from './codec.js';
