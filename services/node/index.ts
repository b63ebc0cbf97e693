/**
 * What the simulator and the tests import from a node. `Replica` is the pure state machine, and
 * `startNode` gives it a real disk and real connections.
 */
export { Replica } from './core/replica.js';
export type { ReplicaConfig } from './core/replica-config.js';
export type { ConnectionId, Network, PeerMessage, Ports, ReplicaEvent } from './core/ports.js';
export { fromWire, toWire } from './process/peers/peer-codec.js';
export { decodeEnvelope, encodeEnvelope } from '#runtime/rpc/peer/codec.js';
export { startNode, type RunningNode } from './process/start.js';
export { type NodeDisk, type Environment } from './process/environment.js';
