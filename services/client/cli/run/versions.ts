/** Turns what `relevo run` has read into a version: the variables for its program, and the tags for a rollout. */
import { createHash } from 'node:crypto';
import process from 'node:process';
import { SettingsError } from '#library/settings/error.js';
import {
  isPermanent,
  toLayers,
  type Layer,
  type Snapshot,
  type Source,
} from '#library/settings/layers.js';
import { toVariables, type Naming } from '#library/settings/variables.js';
import type { Store } from '../../run/progress.js';
import type { Label, Version } from '../../run/version.js';

const TAG_LENGTH = 16;

export interface RunVersion extends Version {
  readonly layers: readonly Layer[];
  /** By their names. */
  readonly variables: Layer;
  readonly error: SettingsError | null;
  readonly isFromCache?: true;
}

export interface VariableOptions extends Naming {
  readonly preferEnv: readonly string[];
}

const hash = (data: unknown): string =>
  createHash('sha256').update(JSON.stringify(data)).digest('hex');

/** It uses no values. But a read without them would lack the leases too. */
export function describeStore({ parts }: Pick<Snapshot, 'parts'>): Store {
  let writtenAt = 0;
  const tags = parts.map(({ source, pairs }) => {
    const keys = pairs.filter(isPermanent).map(({ keyText, modRevision }) => {
      writtenAt = Math.max(writtenAt, modRevision);
      return [keyText, modRevision];
    });
    return [Buffer.from(source.prefix).toString(), hash(keys).slice(0, TAG_LENGTH)] as const;
  });
  return { tags: Object.fromEntries(tags), writtenAt };
}

export function toVersion(snapshot: Snapshot, options: VariableOptions): RunVersion {
  const label = { ...describeStore(snapshot), revision: snapshot.revision };
  return { ...label, ...readVariables(() => toLayers(snapshot), label, options) };
}

export function toCachedVersion(
  { layers, tags, revision }: Label & { readonly layers: readonly Layer[] },
  options: VariableOptions,
): RunVersion {
  const label = { tags, revision, writtenAt: 0 };
  return { ...label, ...readVariables(() => layers, label, options), isFromCache: true };
}

function readVariables(
  readLayers: () => readonly Layer[],
  { tags }: Label,
  options: VariableOptions,
): Omit<RunVersion, keyof Label | 'writtenAt'> {
  try {
    const layers = readLayers();
    const variables = toVariables(layers, options);
    for (const name of ownNames(options)) variables.delete(name);
    const values = [...variables.keys()].sort().map((name) => [name, variables.get(name)?.value]);
    return { layers, variables, fingerprint: hash(values), problem: null, error: null };
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    const { message: problem } = error;
    return { layers: [], variables: new Map(), fingerprint: hash(tags), problem, error };
  }
}

const ownNames = ({ preferEnv }: VariableOptions): string[] =>
  preferEnv.filter((name) => name in process.env).sort();

/** Names the members of a rollout that get equal variables from equal tags. */
export function groupOf(sources: readonly Source[], options: VariableOptions): string {
  const prefixes = sources.map(({ prefix }) => Buffer.from(prefix).toString());
  return hash([prefixes, options.keepCase === true, ownNames(options)]).slice(0, TAG_LENGTH);
}
