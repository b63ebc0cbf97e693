/**
 * The format level defines which forms the commands and the lines of a snapshot may use. The command
 * `"format":{"level":2}` raises it, and the head of each later snapshot contains it. These two forms belong to level 1,
 * so every program can read them, and can see whether it supports the level.
 */

/** The level that every program supports. */
export const FIRST_FORMAT = 1;

/** The level of the first release, with leases and users. Every release reads it, so no request waits for it. */
export const FIRST_RELEASE_FORMAT = 2;
