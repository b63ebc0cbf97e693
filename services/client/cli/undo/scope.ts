/** The keys that an undo or an import may change. */
import type { Pair } from '#library/index.js';
import { UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { readPairs } from '../pages.js';
import { NEWEST_REVISION } from '../moment.js';

/** An empty prefix means all keys. */
export type Scope = { readonly key: Uint8Array } | { readonly prefix: Uint8Array };

export interface ScopeOptions {
  readonly prefix?: string;
  readonly all?: true;
}

export const ALL_KEYS = { prefix: new Uint8Array(0) };

/** Returns null if no keys are named. Throws a UsageError for an empty name, which may be an unset variable. */
export function parseScope(
  invocation: Invocation,
  { prefix, all }: ScopeOptions,
  key?: string,
): Scope | null {
  if ([key, prefix, all].filter((given) => given !== undefined).length > 1)
    throw new UsageError('the keys are selected twice; select them in one way');
  const name = key ?? prefix;
  if (name === undefined) return all ? ALL_KEYS : null;
  const bytes = invocation.key(name);
  if (bytes.length === 0)
    throw new UsageError(
      `the ${key === undefined ? 'prefix' : 'key'} is empty; for all keys, use --all`,
    );
  return key === undefined ? { prefix: bytes } : { key: bytes };
}

export function isInScope(scope: Scope, key: Buffer): boolean {
  return 'key' in scope
    ? key.equals(scope.key)
    : key.subarray(0, scope.prefix.length).equals(scope.prefix);
}

/** Yields the pairs in the order of their keys. */
export async function* readScope(
  invocation: Invocation,
  scope: Scope,
  revision = NEWEST_REVISION,
): AsyncGenerator<Pair> {
  if ('prefix' in scope) {
    const progress = invocation.progress();
    let count = 0;
    for await (const pair of readPairs(invocation, scope, revision)) {
      progress.count('read', ++count, null);
      yield pair;
    }
    return;
  }
  // The right to read one key does not include a range that has only this key.
  const client = await invocation.client();
  const pair = await client.get(scope.key, { ...invocation.callOptions(), revision });
  if (pair !== null) yield pair;
}
