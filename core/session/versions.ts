/**
 * The versions of a program: its release, its protocol and its formats. They decide whether two programs can work
 * together, and each side sends them when a connection starts. docs/releases.md has the details.
 */

export interface Versions {
  /** The version in package.json. */
  readonly release: string;
  /** The range of protocol versions (proto/relevo/v1) that the program supports. */
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** The highest format level that the program can read. A level is a version of the log's and snapshots' contents. */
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

/** This release. `npm version` copies `release` from package.json. */
export const PROGRAM: Program = Object.freeze({
  release: '1.0.0',
  protocolMin: 1,
  protocolMax: 1,
  formatMax: 2,
  formatWritten: 2,
});

/** Picks the versions for the first frame of a session. */
export function greetingVersions({
  release,
  protocolMin,
  protocolMax,
}: Versions): Omit<Versions, 'formatMax'> {
  return { release, protocolMin, protocolMax };
}

/** The highest protocol version that both programs support, or null. */
export function commonProtocol(first: Versions, second: Versions): number | null {
  const highest = Math.min(first.protocolMax, second.protocolMax);
  return highest >= Math.max(first.protocolMin, second.protocolMin) ? highest : null;
}

/** The versions of a program. `who` names the program in error messages. */
export interface NamedVersions {
  readonly who: string;
  readonly versions: Versions;
}

/** `formatLevel` is the level of the node's replicated state. */
export interface NamedNodeVersions extends NamedVersions {
  readonly versions: Versions & { readonly formatLevel: number };
}

/** Why two programs cannot communicate, and what to do. Returns null if they can. */
export function protocolProblem(first: NamedVersions, second: NamedVersions): string | null {
  if (commonProtocol(first.versions, second.versions) !== null) return null;
  return (
    `${first.who} (${describeRelease(first.versions)}) speaks ${describeProtocols(first.versions)} of the protocol, ` +
    `${second.who} (${describeRelease(second.versions)}) ${describeProtocols(second.versions)}: upgrade by way of a release that ` +
    'speaks a version of each, or run the same release on both'
  );
}

/** Why a program cannot read the format of a cluster with this level, and what to do. Returns null if it can. */
export function formatProblem({ who, versions }: NamedVersions, level: number): string | null {
  const { formatMax } = versions;
  if (level <= formatMax) return null;
  return (
    `${who} (${describeRelease(versions)}) reads formats up to level ${formatMax}, and the cluster writes level ${level}, ` +
    `which does not go back: start a release there that reads level ${level}`
  );
}

/** Why two nodes cannot work together, because of the protocol or of the formats. Returns null if they can. */
export function nodesProblem(first: NamedNodeVersions, second: NamedNodeVersions): string | null {
  return (
    protocolProblem(first, second) ??
    formatProblem(first, second.versions.formatLevel) ??
    formatProblem(second, first.versions.formatLevel)
  );
}

/** Names the release in a message, for example `release 1.0.0`. */
export function describeRelease(versions: Versions): string {
  return `release ${printableRelease(versions)}`;
}

function describeProtocols({ protocolMin, protocolMax }: Versions): string {
  return protocolMin === protocolMax
    ? `version ${protocolMin}`
    : `versions ${protocolMin} to ${protocolMax}`;
}

/** Sanitises the release for logs and terminals, because it comes from another program. */
export function printableRelease({ release }: Versions): string {
  return release.slice(0, RELEASE_CHARACTERS_MAX).replace(/[^\w.+-]/g, '?');
}

const RELEASE_CHARACTERS_MAX = 40;
