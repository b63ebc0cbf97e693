/**
 * The flag with which every launcher starts a node or a proxy. V8 reads it only before the program runs.
 *
 * Node 24 derives the size of V8's young generation from the memory of the host. With a fixed semi-space of 16 MiB,
 * the services need less memory on a large host.
 */
export const YOUNG_GENERATION_FLAG = '--max-semi-space-size=16';
