/**
 * Keeps a read-only cluster readable for lists and settings. Such a cluster cannot delete a key whose time to live has
 * ended, so it refuses each read that would see one. A read of a given revision may see it, and the revision of that
 * cluster stays.
 */
import { FAILS_IF_READ_ONLY } from './call-method.js';
import { hasCode } from './error.js';
import type { Keys, ReadOptions } from './types.js';

/**
 * Calls `read`. If the cluster refuses that for a due key, this calls it again for the newest revision. The second call
 * has `hasEndedKeys`: it must leave out the keys that expire, or tell its user. Never decide by such a key, as by a
 * token. `read` must name the revision in all its requests but the first, and output nothing before the first answer.
 */
export async function readListing<Options extends ReadOptions, Result>(
  keys: Pick<Keys, 'txn'>,
  options: Options,
  read: (options: Options, hasEndedKeys: boolean) => Promise<Result>,
): Promise<Result> {
  try {
    return await read({ ...options, [FAILS_IF_READ_ONLY]: true }, false);
  } catch (error) {
    if (!hasCode(error, 'read-only')) throw error;
  }
  // An empty transaction is a linearizable read that needs no key, and no right.
  const { revision } = await keys.txn({}, { timeoutMs: options.timeoutMs, signal: options.signal });
  return read({ ...options, revision }, true);
}
