/**
 * Finds the keys of an import that would get one variable's name, as `db/host` and `DB_HOST` do. `relevo run` refuses
 * such a prefix, so no program could start. It is only a warning, because the keys may not be meant for `run`.
 */
import { hasCode } from '#library/index.js';
import { isFolder } from '#library/settings/layers.js';
import { toVariableName } from '#library/settings/variables.js';
import type { Invocation } from '../invocation.js';
import { NO_LIMIT, readPages } from '../pages.js';
import { hasLease, type Entry } from './plan.js';
import { formatKey } from './preview.js';

const WARNINGS_MAX = 5;

/**
 * Returns the warnings for these sorted entries. Without a `prefix`, it takes the top folder that they share. With
 * `prune`, no stored key stays beside them.
 */
export async function warnOfClashes(
  invocation: Invocation,
  entries: readonly Entry[],
  prefix: Uint8Array | null,
  prune: boolean,
): Promise<string[]> {
  const folder = prefix ?? findTopFolder(entries);
  const nameOf = (key: Buffer): string => toVariableName(key.subarray(folder.length).toString());
  const imported = new Map<string, Buffer>();
  const clashes = new Map<string, [Buffer, Buffer]>();
  for (const { key } of entries.filter((entry) => !hasLease(entry) && !isFolder(entry))) {
    const name = nameOf(key);
    const other = imported.get(name);
    if (other === undefined) imported.set(name, key);
    else clashes.set(name, [other, key]);
  }

  const stored = prune || imported.size === 0 ? [] : readKeys(invocation, folder);
  for await (const key of stored) {
    const name = nameOf(key);
    const other = imported.get(name);
    if (other === undefined || other.equals(key) || clashes.has(name)) continue;
    if (await isSetting(invocation, key)) clashes.set(name, [other, key]);
  }

  const warnings = [...clashes].slice(0, WARNINGS_MAX).map(([name, keys]) => {
    const [both, variable] = [keys.map(formatKey).join(' and '), formatKey(Buffer.from(name))];
    return `Warning: ${both} would both be the variable ${variable}, so run would start no program; rename or delete one of them`;
  });
  const more = clashes.size - warnings.length;
  return more > 0 ? [...warnings, `  and ${more} more`] : warnings;
}

function findTopFolder(entries: readonly Entry[]): Uint8Array {
  const [first = Buffer.alloc(0), last = first] = [entries[0]?.key, entries.at(-1)?.key];
  const folder = first.subarray(0, first.indexOf('/') + 1);
  return last.subarray(0, folder.length).equals(folder) ? folder : new Uint8Array(0);
}

/** Yields nothing to a user who has the right to the keys of the file, but not to their whole prefix. */
async function* readKeys(invocation: Invocation, prefix: Uint8Array): AsyncGenerator<Buffer> {
  const client = await invocation.client();
  const options = { ...invocation.callOptions(), keysOnly: true };
  try {
    for await (const { pairs } of readPages(client, { prefix }, NO_LIMIT, options))
      yield* pairs.map(({ key }) => key);
  } catch (error) {
    if (!hasCode(error, 'permission-denied')) throw error;
  }
}

/** `run` leaves out a folder, and a key with a lease. A read of only the keys does not tell the leases. */
async function isSetting(invocation: Invocation, key: Buffer): Promise<boolean> {
  const pair = await (await invocation.client()).get(key, invocation.callOptions());
  return pair !== null && !hasLease(pair) && !isFolder(pair);
}
