/**
 * What a node needs to exchange Raft's messages with its peers, over grpc-js. Each node opens its own stream to each
 * peer (`PeerLink`) and sends only on that stream. The node receives on the streams that the peers open (`servePeers`).
 */
export { PEER_PORT_LIMITS, PeerPort } from './port.js';
export { logRejections } from '../server/rejection-log.js';
export { HostNames } from '../transport/host-names.js';
export { PeerLink, type PeerLinkEvents, type PeerLinkOptions, type PeerLoss } from './link.js';
export { describeCopy } from './greeting.js';
export { dialOwnAddress } from './own-address.js';
export { servePeers, type PeerServerHandler } from './server.js';
export type { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
export type { PeerFrame } from './codec.js';
