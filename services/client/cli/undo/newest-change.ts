/** Finds the revision to undo if the user names only a prefix. It replays no values, which may be many. */
import { hasCode } from '../../index.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { replay } from './replay.js';

interface Newest {
  readonly revision: number;
  /** Whether a search for a deletion has also found older ones. */
  readonly hasOlder: boolean;
}

/** Returns null if the history has no such revision. A `deletion` must include a key without a lease. */
export async function findNewest(
  invocation: Invocation,
  prefix: Uint8Array,
  kind: 'change' | 'deletion',
): Promise<Newest | null> {
  const client = await invocation.client();
  const options = invocation.callOptions();
  const newestPut = { sortBy: 'mod', descending: true, limit: 1, keysOnly: true } as const;
  const current = await client.range(
    { prefix },
    { ...options, ...(kind === 'change' ? newestPut : { countOnly: true }) },
  );
  const lastPut = current.pairs[0]?.modRevision;
  const deletions = await readDeletions(invocation, prefix, lastPut ?? 1, current.revision);
  if (kind === 'change') {
    const revision = deletions.at(-1)?.revision ?? lastPut;
    return revision === undefined ? null : { revision, hasOlder: false };
  }
  for (const { key, revision } of deletions.reverse()) {
    const before = await client
      .get(key, { ...options, revision: revision - 1 })
      .catch((error: unknown) => {
        if (hasCode(error, 'revision-compacted')) return null;
        throw error;
      });
    if (before === null) break;
    if (before.lease === 0)
      return { revision, hasOlder: deletions.some((each) => each.revision < revision) };
  }
  return null;
}

/** Returns the deletions from the revision `from` up to `to`, as far as they are not compacted. */
async function readDeletions(
  invocation: Invocation,
  prefix: Uint8Array,
  from: number,
  to: number,
): Promise<{ key: Buffer; revision: number }[]> {
  const deletions = [];
  try {
    for await (const change of replay(invocation, { prefix }, { from, to, only: 'deletes' }))
      deletions.push(change);
    return deletions;
  } catch (error) {
    if (!hasCode(error, 'unimplemented')) throw error;
    throw new PreconditionFailed(
      'this etcd is too old to search its history; give revert a revision, or --to',
    );
  }
}
