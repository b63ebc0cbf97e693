/** One codec for all messages of the API. It is pure, so the simulator and the browser handle the same bytes as a node. */
export { copies, useCopies } from './byte-string.js';
export * from './decode.js';
export { encode } from './encode.js';
export * from './schema.js';
