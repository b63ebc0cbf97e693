/** What the decisions of `relevo run` know about one state of the settings. */

/** For each prefix, a tag of its permanent keys and their revisions. It says nothing about the values. */
export type Tags = Readonly<Record<string, string>>;

/** The part of a version that the records of a rollout may have. */
export interface Label {
  readonly tags: Tags;
  /** A revision at which the store had these settings. */
  readonly revision: number;
}

export interface Version extends Label {
  /** The last revision that has written one of its keys. */
  readonly writtenAt: number;
  /** It is equal for equal variables. It depends on the values, so it never leaves this process. */
  readonly fingerprint: string;
  /** Why no program can get these settings, or null. */
  readonly problem: string | null;
}

export const labelOf = ({ tags, revision }: Label): Label => ({ tags, revision });

export function haveSameTags(a: Tags, b: Tags | undefined): boolean {
  const prefixes = Object.keys(a);
  if (b === undefined || prefixes.length !== Object.keys(b).length) return false;
  return prefixes.every((prefix) => a[prefix] === b[prefix]);
}

/** Returns the prefixes of `tags`, with the tags of `newer` where it has them. */
export const withTagsOf = (tags: Tags, newer: Tags): Tags =>
  Object.fromEntries(Object.entries(tags).map(([prefix, tag]) => [prefix, newer[prefix] ?? tag]));

export const haveSameVariables = (a: Version, b: Version | null): boolean =>
  a.fingerprint === b?.fingerprint;
