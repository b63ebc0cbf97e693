/** Plans the undo of a mistake, from the history of the cluster or from an archive. */
import { hasCode } from '#library/index.js';
import { readArchivedDeletions, readArchivedKeys } from '../archive/past.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { NEWEST_REVISION, resolveMoment, type Moment } from '../moment.js';
import {
  hasLease,
  planState,
  planSteps,
  stepsBack,
  stepsToCreate,
  type Entry,
  type Plan,
  type SortedEntries,
} from './plan.js';
import { replay } from '#services/backup/replay.js';
import { replayUpTo } from './revision-list.js';
import { readScope, type Scope } from './scope.js';
import { formatUndo } from './undo-command.js';

/** A revision in `since` is itself a part of the mistake. */
export type Mistake =
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'changes' | 'deletions'; readonly since: Moment };

export interface MistakeOptions {
  /** The location of an archive. */
  readonly archive?: string;
  /** If true, undo the mistake also in the keys that have changed since. */
  readonly overwrite?: true;
}

/** Throws PreconditionFailed if the source lacks the state before the mistake. */
export async function planUndo(
  invocation: Invocation,
  scope: Scope,
  mistake: Mistake,
  { archive, overwrite }: MistakeOptions,
): Promise<Plan> {
  const stateAt = (moment: Moment) => readPast(invocation, scope, moment, archive);
  const start = mistake.kind === 'revision' ? mistake.revision : mistake.since;
  const before = typeof start === 'number' ? start - 1 : start;
  try {
    if (mistake.kind === 'revision')
      return await planSteps(
        invocation,
        await stepsBack(stateAt(before), stateAt(start)),
        overwrite,
      );
    if (mistake.kind === 'changes') {
      // A wrong time or archive may have none of the keys, and the plan would then delete them all.
      const isExact = typeof before === 'number' && archive === undefined;
      const past = isExact ? stateAt(before) : refuseEmpty(invocation, scope, stateAt(before));
      return await planState(invocation, scope, past);
    }
    const { deleted, isPartial } = await readDeleted(invocation, scope, before, archive);
    return { ...(await planSteps(invocation, stepsToCreate(deleted), overwrite)), isPartial };
  } catch (error) {
    if (hasCode(error, 'revision-in-future'))
      throw new PreconditionFailed(
        `revision ${String(start)} does not exist yet. To choose one: ${formatUndo(invocation, [], scope)}`,
      );
    if (!hasCode(error, 'revision-compacted')) throw error;
    const moment = typeof before === 'number' ? `revision ${before}` : before.toISOString();
    throw new PreconditionFailed(
      `the history no longer has ${moment}. For an older change, add --archive LOCATION, or import a backup. To choose a recent one: ${formatUndo(invocation, [], scope)}`,
    );
  }
}

async function* readPast(
  invocation: Invocation,
  scope: Scope,
  moment: Moment,
  archive: string | undefined,
): AsyncGenerator<Entry> {
  if (archive === undefined)
    yield* readScope(invocation, scope, await resolveMoment(invocation, moment));
  else yield* (await readArchivedKeys(invocation, archive, moment, scope)).entries;
}

async function* refuseEmpty(
  invocation: Invocation,
  scope: Scope,
  state: AsyncIterable<Entry>,
): SortedEntries {
  let [hasKey, hasLastingKey] = [false, false];
  for await (const entry of state) {
    hasKey = true;
    hasLastingKey ||= !hasLease(entry);
    yield entry;
  }
  if (hasLastingKey) return;
  const problem = hasKey
    ? 'each such key had a lease or a time to live at that moment, and an undo leaves those alone'
    : 'no such key existed at that moment';
  const hint = 'key' in scope && !hasKey ? ' A prefix needs --prefix.' : '';
  throw new PreconditionFailed(
    `${problem}, so this could only delete keys.${hint} To choose a revision: ${formatUndo(invocation, [], scope)}`,
  );
}

/**
 * Returns the sorted keys that were deleted after the moment, each with the value of its last deletion.
 * An archive lacks the newest revisions, so the deletions in the cluster's history override those in the archive.
 * `isPartial` means that there is a gap between the archive and the history.
 */
async function readDeleted(
  invocation: Invocation,
  scope: Scope,
  after: Moment,
  archive: string | undefined,
): Promise<{ deleted: Entry[]; isPartial: boolean }> {
  const deleted = new Map<string, Entry>();
  const record = (entry: Entry): void => {
    const name = entry.key.toString('latin1');
    // No plan writes a value with a lease, so such a value must not replace an earlier value.
    if (!hasLease(entry) || !deleted.has(name)) deleted.set(name, entry);
  };
  const revision = await (archive === undefined
    ? resolveMoment(invocation, after)
    : readArchivedDeletions(invocation, archive, after, scope, record));
  let isPartial = false;
  try {
    await replayDeletions(invocation, scope, revision, record);
  } catch (error) {
    isPartial = hasCode(error, 'revision-compacted') || hasCode(error, 'revision-in-future');
    if (!isPartial || archive === undefined) throw error;
    invocation.print.note(
      `The archive reaches revision ${revision}, and the history does not continue there. A key that was deleted later may stay missing, or get an older value. If the archiver is behind, wait for it.`,
    );
  }
  return { deleted: [...deleted.values()].sort((a, b) => a.key.compare(b.key)), isPartial };
}

/**
 * Gives `onDeleted` what each deletion after this revision has removed. Throws unless the history has that revision.
 */
async function replayDeletions(
  invocation: Invocation,
  scope: Scope,
  revision: number,
  onDeleted: (entry: Entry) => void,
): Promise<void> {
  const client = await invocation.client();
  const countAt = (at: number) =>
    client.range(scope, { ...invocation.callOptions(), countOnly: true, revision: at });
  const { revision: newest } = await countAt(NEWEST_REVISION);
  let from = revision + 1;
  await replayUpTo(invocation, scope, revision, newest, async (end) => {
    const options = { ...end, from, only: 'deletes', previous: true } as const;
    for await (const change of replay(invocation, scope, options)) {
      if (change.previous) onDeleted(change.previous);
      from = change.revision;
    }
  });
  // A replay skips compacted revisions, but this read fails for them.
  await countAt(revision);
}
