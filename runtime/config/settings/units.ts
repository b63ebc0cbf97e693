/**
 * The units in which the tables of settings state their allowed ranges. Sizes are in bytes, and times in milliseconds.
 */
export const KIB = 1024;
export const MIB = 1024 * KIB;
export const GIB = 1024 * MIB;

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

/** An upper limit for counts that no real cluster reaches. */
export const COUNT_MAX = 1_000_000_000;
