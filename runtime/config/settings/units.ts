/** In bytes. */
export const KIB = 1024;
export const MIB = 1024 * KIB;
export const GIB = 1024 * MIB;

/** An upper limit for counts that no real cluster reaches. */
export const COUNT_MAX = 1_000_000_000;
