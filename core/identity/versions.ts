/**
 * The release of a program, and the version of its protocol. Each side sends both when a connection starts.
 * Two programs work together if they have the same protocol version (docs/operate.md#what-stays-compatible).
 */

export interface Versions {
  /** The version in package.json. */
  readonly release: string;
  /** The version of the messages in proto/relevo/v1, and of the log entries and snapshots that they carry. */
  readonly protocol: number;
}

/** This release. `npm version` copies `release` from package.json. */
export const PROGRAM: Versions = Object.freeze({
  release: '1.0.0',
  protocol: 1,
});

/**
 * Why this program cannot work with another program, and what to do. Returns null if the two are compatible. The text
 * goes to the logs of both programs, so it names both.
 */
export function protocolProblem(
  theirName: string,
  theirs: Versions,
  ourName: string,
): string | null {
  if (theirs.protocol === PROGRAM.protocol) return null;
  return (
    `${theirName} (${describeRelease(theirs)}) speaks version ${theirs.protocol} of the protocol, ` +
    `and ${ourName} (${describeRelease(PROGRAM)}) version ${PROGRAM.protocol}: run the same release on both`
  );
}

/** Names the release in a message, for example `release 1.0.0`. */
export function describeRelease(versions: Pick<Versions, 'release'>): string {
  return `release ${printableRelease(versions)}`;
}

/** Sanitises the release for logs and terminals, because the text comes from another program. */
export function printableRelease({ release }: Pick<Versions, 'release'>): string {
  return release.slice(0, RELEASE_CHARACTERS_MAX).replace(/[^\w.+-]/g, '?');
}

const RELEASE_CHARACTERS_MAX = 40;
