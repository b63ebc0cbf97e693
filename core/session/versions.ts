/**
 * The versions of a program: its release, its protocol and its formats. They decide whether two programs can work
 * together, and each side sends them when a connection starts. docs/releases.md has the details.
 */

/** The versions as a program sends them. */
export interface Versions {
  /** The version in package.json. */
  readonly release: string;
  /** The range of protocol versions (proto/relevo/v1) that the program supports. */
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** The highest format level that the program can read, for the commands in the log and the lines of a snapshot. */
  readonly formatMax: number;
}

/** The versions of this program. Tests pass other values to simulate another release. */
export interface Program extends Versions {
  /**
   * The format level that the program raises a cluster to, once every member can read it. At most `formatMax`. Programs
   * can read a level one release before they write it, so that each upgrade can be undone.
   */
  readonly formatWritten: number;
}

/** This release. A test in testing/repository compares it with package.json. */
export const PROGRAM: Program = Object.freeze({
  release: '0.1.0',
  protocolMin: 1,
  protocolMax: 1,
  formatMax: 2,
  formatWritten: 2,
});

/** The versions in the greeting of a session. */
export function greetingVersions({
  release,
  protocolMin,
  protocolMax,
}: Versions): Omit<Versions, 'formatMax'> {
  return { release, protocolMin, protocolMax };
}

/** The highest protocol version that both programs support, or null. */
export function commonProtocol(one: Versions, other: Versions): number | null {
  const highest = Math.min(one.protocolMax, other.protocolMax);
  return highest >= Math.max(one.protocolMin, other.protocolMin) ? highest : null;
}

/** A program, and its name for use in a sentence. */
export interface NamedVersions {
  readonly who: string;
  readonly versions: Versions;
}

/** `formatLevel` is the level of the node's replicated state. */
export interface NamedNodeVersions extends NamedVersions {
  readonly versions: Versions & { readonly formatLevel: number };
}

/** Why two programs cannot communicate, and what to do. Returns null if they can. */
export function protocolProblem(one: NamedVersions, other: NamedVersions): string | null {
  if (commonProtocol(one.versions, other.versions) !== null) return null;
  return (
    `${one.who} (${releaseOf(one.versions)}) speaks ${spokenBy(one.versions)} of the protocol, ` +
    `${other.who} (${releaseOf(other.versions)}) ${spokenBy(other.versions)}: upgrade by way of a release that ` +
    'speaks a version of each, or run the same release on both'
  );
}

/** Why a program cannot read the format of a cluster with this level, and what to do. Returns null if it can. */
export function formatProblem({ who, versions }: NamedVersions, level: number): string | null {
  const { formatMax } = versions;
  if (level <= formatMax) return null;
  return (
    `${who} (${releaseOf(versions)}) reads formats up to level ${formatMax}, and the cluster writes level ${level}, ` +
    `which does not go back: start a release there that reads level ${level}`
  );
}

/** Why two nodes cannot work together, because of the protocol or of the formats. Returns null if they can. */
export function nodesProblem(one: NamedNodeVersions, other: NamedNodeVersions): string | null {
  return (
    protocolProblem(one, other) ??
    formatProblem(one, other.versions.formatLevel) ??
    formatProblem(other, one.versions.formatLevel)
  );
}

/** Names the release in a message, for example `release 0.1.0`. */
export function releaseOf(versions: Versions): string {
  return `release ${printableRelease(versions)}`;
}

function spokenBy({ protocolMin, protocolMax }: Versions): string {
  return protocolMin === protocolMax
    ? `version ${protocolMin}`
    : `versions ${protocolMin} to ${protocolMax}`;
}

/** Returns the release without unusual characters. It comes from another program, and appears in logs and terminals. */
export function printableRelease({ release }: Versions): string {
  return release.slice(0, RELEASE_CHARACTERS_MAX).replace(/[^\w.+-]/g, '?');
}

const RELEASE_CHARACTERS_MAX = 40;
