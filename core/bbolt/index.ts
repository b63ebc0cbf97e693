/**
 * Reads and writes the files of bbolt, which is the format of etcd's snapshots. This module knows nothing of what the
 * files store.
 */
export { viewOf } from './format.js';
export * from './reader.js';
export * from './writer.js';
