/** Plans `undo --resume` and `undo --rollback`. It reads the keys and their history, and `Review` decides. */
import { hasCode, type Change } from '#library/index.js';
import {
  needsHistory,
  Review,
  type KeyChange,
  type KeyHistory,
  type KeyState,
} from '../../plans/review.js';
import type { Invocation } from '../invocation.js';
import { NEWEST_REVISION } from '../moment.js';
import { isSame, readPermitted, toPlan, withCurrent, type Edit, type Plan } from './plan.js';
import { replay } from '#services/backup/replay.js';
import { journalKey, type PlanContent, type SavedPlan, type SavedStep } from './saved-plan.js';

export type Direction = 'resume' | 'rollback';

/** With `overwrite`, conflicts are written too. */
export async function planContinuation(
  invocation: Invocation,
  saved: SavedPlan,
  { header, steps }: PlanContent,
  direction: Direction,
  overwrite: boolean,
): Promise<Plan> {
  const records = await saved.readRecords(header, invocation.cli.planDirectory);
  const { journal } = records;
  const open = steps.filter(
    ({ key }) => direction === 'rollback' || !journal.written.has(journalKey(key)),
  );
  const items = (await withCurrent(invocation, open)).map((step) => ({
    ...step,
    state: toState(step),
  }));

  const watched = items.filter(({ state }) => needsHistory(journal, state));
  const history = await readHistory(invocation, watched, header.revision);
  const states = items.map(({ state }) => state);
  const review = new Review(records, states, history);

  const edits = items.flatMap(({ key, current, expected, target, state }) => {
    const verdict = review[direction](state);
    const edit = { key, current, target: direction === 'resume' ? target : expected, verdict };
    return verdict === 'done' ? [] : [edit];
  });
  const plan = toPlan(edits, ({ verdict }) => overwrite || verdict === 'write');
  return { ...plan, hasUnknownOutcome: journal.hasUnknownOutcome };
}

function toState(step: SavedStep & Pick<Edit, 'current'>): KeyState {
  const { key, current, expected, target, modRevision } = step;
  let value: KeyState['value'] = 'other';
  if (isSame(current, expected)) value = 'before';
  else if (isSame(current, target)) value = 'planned';
  const revisionNow = current?.modRevision ?? 0;
  return { key: journalKey(key), revisionBefore: modRevision, revisionNow, value };
}

/**
 * Returns the edits that would create a key which a program has written since the revision. A transaction cannot see
 * that if the key was deleted again.
 */
export async function findOutdatedCreations(
  invocation: Invocation,
  { edits }: Plan,
  revision: number,
): Promise<Set<Edit>> {
  const creations = edits.filter(({ current }) => current === null);
  const { changes } = await readHistory(invocation, creations, revision);
  const changed = new Set(Array.from(changes, ({ key }) => key));
  return new Set(creations.filter(({ key }) => changed.has(journalKey(key))));
}

/** Reads the changes of these sorted keys after the revision. */
async function readHistory(
  invocation: Invocation,
  steps: readonly Pick<Edit, 'key' | 'target'>[],
  after: number,
): Promise<KeyHistory> {
  const client = await invocation.client();
  const byKey = new Map(steps.map((step) => [journalKey(step.key), step]));
  const changes: KeyChange[] = [];
  const record = (change: Change): void => {
    const key = journalKey(change.key);
    const step = byKey.get(key);
    if (step === undefined) return;
    const pair = change.kind === 'put' ? change.pair : null;
    const isPlanned = isSame(pair, step.target);
    changes.push({ key, revision: change.revision, isDeletion: pair === null, isPlanned });
  };

  const areComplete = await readPermitted(steps, async (keys) => {
    const countAt = (revision: number) =>
      client.range(keys, { ...invocation.callOptions(), countOnly: true, revision });
    const { revision: to } = await countAt(NEWEST_REVISION);
    try {
      for await (const change of replay(invocation, keys, { from: after + 1, to })) record(change);
      // A replay skips compacted revisions, but this read fails for them.
      await countAt(after);
      return true;
    } catch (error) {
      // An old etcd cannot say that a replay is complete. A restored one may lack the revision.
      const gaps = ['revision-compacted', 'unimplemented', 'revision-in-future'] as const;
      if (gaps.some((code) => hasCode(error, code))) return false;
      throw error;
    }
  });
  return { changes, isComplete: areComplete.every(Boolean) };
}
