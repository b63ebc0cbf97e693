/** Finds the changes among which `relevo undo` offers its choices. */
import type { Pair } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { FIRST_REVISION } from '../moment.js';
import { hasLease } from './plan.js';
import {
  listRevisions,
  listVersions,
  readBounds,
  type HistoryBounds,
  type StampedRevision,
} from './revision-list.js';
import { describeOldest } from './revision-table.js';
import type { Scope } from './scope.js';
import { formatHistory, formatUndo } from './undo-command.js';

/** A replay finds this many of the newest revisions, and this many that deleted keys. */
const SEARCHED_CHANGES = 1_000;
const SEARCHED_DELETIONS = 20_000;
/** The limit for an existing key is lower, because each of its versions takes a round trip. */
const SEARCHED_VERSIONS = 100;

/** Both lists of revisions have the newest last. */
export interface RecentChanges {
  /** The keys that were searched. */
  readonly scope: Scope;
  readonly revisions: readonly StampedRevision[];
  readonly deletions: readonly StampedRevision[];
  /** Sentences that tell the user how to reach the changes that the lists lack. */
  readonly notes: readonly string[];
}

/** A missing key that has no changes is taken as a prefix. */
export async function findRecentChanges(
  invocation: Invocation,
  scope: Scope,
): Promise<RecentChanges> {
  const client = await invocation.client();
  const current = 'key' in scope ? await client.get(scope.key, invocation.callOptions()) : null;
  if (current !== null) return searchVersions(invocation, current);

  const bounds = await readBounds(invocation, scope);
  // A replay can take long, so the user first learns whether it can find the mistake.
  if (!invocation.print.isJson) {
    invocation.print.note(describeOldest(bounds));
    if (bounds.oldest.revision > FIRST_REVISION) adviseOnArchive(invocation, scope);
  }
  return searchHistory(invocation, scope, bounds);
}

async function searchVersions(invocation: Invocation, current: Pair): Promise<RecentChanges> {
  const scope = { key: current.key };
  const revisions = await listVersions(invocation, current, SEARCHED_VERSIONS);
  const bounds = await readBounds(invocation, scope);
  const oldest = bounds.oldest.revision;
  const notes = oldest > FIRST_REVISION ? [describeOldest(bounds)] : [];
  // The pair has the revision of its last change, also when the history no longer has that change.
  if (current.modRevision <= oldest && !hasLease(current)) {
    const words = ['--rev', current.modRevision, '--archive', 'LOCATION'];
    notes.push(
      `To undo the last change of this key, import a backup, or use an archive: ${formatUndo(invocation, words, scope)}`,
    );
  } else {
    notes.push(
      `To see more, also values with a lease or before a deletion: ${formatHistory(invocation, scope)}`,
    );
  }
  return { scope, revisions, deletions: [], notes };
}

async function searchHistory(
  invocation: Invocation,
  scope: Scope,
  bounds: HistoryBounds,
): Promise<RecentChanges> {
  const search = { from: FIRST_REVISION, diff: false, onlyUndoable: true, limit: SEARCHED_CHANGES };
  const list = await listRevisions(invocation, scope, bounds, search);
  const { revisions } = list;
  if (revisions.length === 0 && 'key' in scope)
    return searchHistory(invocation, { prefix: scope.key }, bounds);
  // A second search finds the deletions that many later writes have pushed out of the first list.
  const onlyDeletions = { ...search, limit: SEARCHED_DELETIONS, only: 'deletes' } as const;
  const searched = list.more ? await listRevisions(invocation, scope, bounds, onlyDeletions) : list;
  const deletions = searched.revisions.filter(({ counts }) => counts.deleted > 0);
  const notes = [`To see more, also keys with a lease: ${formatHistory(invocation, scope)}`];
  return { scope, revisions, deletions, notes };
}

/** A key in `scope` does not exist, so it was deleted, or the user means a prefix. */
function adviseOnArchive(invocation: Invocation, scope: Scope): void {
  const { print } = invocation;
  const words = ['--since', 'MOMENT', '--archive', 'LOCATION'];
  print.note('For an older mistake, import a backup, or use an archive and a moment such as 2h:');
  if ('key' in scope)
    print.note(`  one deleted key: ${formatUndo(invocation, ['--deletions', ...words], scope)}`);
  const prefix = 'key' in scope ? scope.key : scope.prefix;
  print.note(`  many keys: ${formatUndo(invocation, words, { prefix })}`);
}
