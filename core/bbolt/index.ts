/** Reads and writes the files of bbolt, which is the format of etcd's snapshots. It knows nothing of their contents. */
export { viewOf } from './format.js';
export * from './reader.js';
export * from './writer.js';
