/**
 * The format level says which commands the log may contain, and which lines a snapshot. It lets two releases run in one
 * cluster during an upgrade (docs/releases.md). The command `"format":{"level":2}` raises it, and the first line of
 * each later snapshot repeats it. These two texts never change, so every release can see whether it supports the level.
 */

/** The level of a new cluster, until its leader has learned which levels all members can read. */
export const INITIAL_FORMAT = 1;

/** The level of the first release. Every release reads it, so an operation of this level never waits for the raise. */
export const FIRST_RELEASE_FORMAT = 2;
