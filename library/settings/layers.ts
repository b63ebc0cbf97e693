/**
 * The one rule that turns prefixes into settings, for `client.settings`, `relevo run` and `relevo export`. All prefixes
 * are read at one revision, keys that expire are left out, and a later prefix wins.
 */
import { quoteText } from '#core/text/safe-text.js';
import { readListing } from '../listing.js';
import type { Data, Keys, Pair, ReadOptions } from '../types.js';
import { decodeUtf8, describeKey } from '../utf8.js';
import { SettingsError } from './error.js';

export interface Source {
  readonly prefix: Data;
  /** Whether it may have no keys. Otherwise a typo in a later prefix would start a program with the base alone. */
  readonly isOptional: boolean;
  /** Whether a follower also gets the changes of its keys that expire. */
  readonly followsExpiring?: true;
  /** Whether its reader trusts the keys that expire. A read-only cluster then refuses the read if one has ended. */
  readonly trustsExpiring?: true;
}

export interface Setting {
  /** With its prefix, for messages. */
  readonly key: string;
  readonly value: string;
}

/** Settings by their names, which are the keys without the prefix. */
export type Layer = ReadonlyMap<string, Setting>;

/** The pairs of each source, in the order of the sources. */
export interface Snapshot {
  readonly revision: number;
  readonly parts: readonly { readonly source: Source; readonly pairs: readonly Pair[] }[];
}

const SLASH = 0x2f;

export const quoteKey = (key: Data): string => quoteText(Buffer.from(key).toString());

/** Throws a `TypeError` if one of `optional` is not among `prefixes`. */
export function toSources(prefixes: readonly Data[], optional: readonly Data[] = []): Source[] {
  const includes = (list: readonly Data[], prefix: Data): boolean =>
    list.some((each) => Buffer.from(each).equals(Buffer.from(prefix)));
  const stray = optional.find((prefix) => !includes(prefixes, prefix));
  if (stray !== undefined)
    throw new TypeError(`the optional prefix ${quoteKey(stray)} must also be one of the prefixes`);
  return prefixes.map((prefix) => ({ prefix, isOptional: includes(optional, prefix) }));
}

export const selectorOf = ({ prefix }: Source): { all: true } | { prefix: Data } =>
  prefix.length === 0 ? { all: true } : { prefix };

/**
 * The first read chooses the revision, unless `options` does. Without `trustsExpiring`, use only the permanent pairs:
 * the time of another one may have ended.
 */
export function readSnapshot(
  keys: Keys,
  sources: readonly Source[],
  options: ReadOptions = {},
): Promise<Snapshot> {
  if (sources.some(({ trustsExpiring }) => trustsExpiring))
    return readParts(keys, sources, options);
  return readListing(keys, options, (each) => readParts(keys, sources, each));
}

async function readParts(
  keys: Keys,
  sources: readonly Source[],
  options: ReadOptions,
): Promise<Snapshot> {
  const parts: Snapshot['parts'][number][] = [];
  let revision = options.revision ?? 0;
  for (const source of sources) {
    const result = await keys.range(selectorOf(source), { ...options, revision });
    revision ||= result.revision;
    parts.push({ source, pairs: result.pairs });
  }
  return { revision, parts };
}

export const isPermanent = ({ lease }: Pair): boolean => lease === 0;

/** Consul's web page makes such keys. They are no settings. */
export const isFolder = ({ key, value }: Pick<Pair, 'key' | 'value'>): boolean =>
  value.length === 0 && key.at(-1) === SLASH;

/** Throws a SettingsError for a prefix without keys that is not optional, and for bytes that are not UTF-8. */
export function toLayers({ parts }: Pick<Snapshot, 'parts'>): Layer[] {
  return parts.map(({ source: { prefix, isOptional }, pairs }) => {
    const named = pairs.filter((pair) => !isFolder(pair));
    const permanent = named.filter(isPermanent);
    if (permanent.length === 0 && !isOptional) {
      const which = named.length === 0 ? 'no key' : 'no key without a time to live or a lease';
      const text = `${which} has the prefix ${quoteKey(prefix)}; check its spelling, or mark it as optional`;
      throw new SettingsError(Buffer.from(prefix).toString(), text, 'key-not-found');
    }
    const prefixBytes = Buffer.byteLength(prefix);
    return new Map(permanent.map((pair) => toEntry(pair, prefixBytes)));
  });
}

function toEntry(pair: Pair, prefixBytes: number): [string, Setting] {
  const [name, value] = [decodeUtf8(pair.key.subarray(prefixBytes)), decodeUtf8(pair.value)];
  if (name !== null && value !== null) return [name, { key: pair.keyText, value }];
  throw new SettingsError(pair.keyText, `${describeKey(pair.key)} or its value is not UTF-8`);
}

/** A later layer wins. The result is in the order of the names' bytes, like the keys of one prefix. */
export function mergeLayers(layers: readonly Layer[]): Layer {
  const merged = new Map(layers.flatMap((layer) => [...layer]));
  const sorted = Array.from(merged, (entry) => ({ entry, bytes: Buffer.from(entry[0]) }));
  return new Map(sorted.sort((a, b) => a.bytes.compare(b.bytes)).map(({ entry }) => entry));
}

export function haveSameValues(a: Layer, b: Layer): boolean {
  return a.size === b.size && [...a].every(([name, { value }]) => b.get(name)?.value === value);
}
