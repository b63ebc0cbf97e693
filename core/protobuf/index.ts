/**
 * The codec for the messages of etcd's API, which are the payloads of requests and replies. The codec is pure, so the
 * simulator and the browser handle the same bytes as a node. ts-proto encodes the envelopes around these messages
 * (runtime/rpc).
 */
export { copies, useCopies } from './byte-string.js';
export * from './decode.js';
export { encode } from './encode.js';
export * from './parts.js';
export * from './schema.js';
