/** `relevo undo` without options: shows the recent changes, and offers the likely mistakes among them. */
import { Interrupted } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import type { Mistake } from './mistake.js';
import { countKeys, formatKey } from './preview.js';
import { listRevisions, type RevisionList } from './revision-list.js';
import { describeOldest, printRevisionTable } from './revision-table.js';
import type { Scope } from './scope.js';
import { formatUndo } from './undo-command.js';

const SHOWN_REVISIONS = 10;
const SEARCHED_CHANGES = 1_000;
const SEARCHED_DELETIONS = 20_000;
/** A longer pause ends a burst. etcd records no times, so the distance in revisions decides there. */
const BURST_GAP = { ms: 60_000, revisions: 100 };

type Revision = RevisionList['revisions'][number];

export interface Choice {
  readonly text: string;
  readonly scope: Scope;
  readonly mistake: Mistake;
}

/** Prints the changes and the choices. A key that has no changes is taken as a prefix. */
export async function offerChoices(invocation: Invocation, scope: Scope): Promise<Choice[]> {
  const { print } = invocation;
  const search = { from: 1, diff: false, onlyUndoable: true };
  const list = await listRevisions(invocation, scope, { ...search, limit: SEARCHED_CHANGES });
  const { revisions } = list;
  if (revisions.length === 0 && 'key' in scope)
    return offerChoices(invocation, { prefix: scope.key });
  // A busy writer must not hide a deletion.
  const older = list.more
    ? await listRevisions(invocation, scope, {
        ...search,
        limit: SEARCHED_DELETIONS,
        only: 'deletes',
      })
    : list;
  const choices = findChoices(
    scope,
    revisions,
    older.revisions.filter(({ counts }) => counts.deleted > 0),
  );
  const offers = choices.map(({ text, mistake }) => ({
    text,
    command: formatUndo(invocation, toWords(mistake), scope),
  }));
  if (print.isJson) {
    print.json({ choices: offers });
    return choices;
  }
  if (revisions.length === 0)
    print.note('The history has no change of such a key without a lease.');
  else printRevisionTable(invocation, revisions.slice(-SHOWN_REVISIONS));
  print.note(`${describeOldest(list)} history shows more, also keys with a lease.`);
  for (const [at, { text, command }] of offers.entries()) {
    print.line(`${at + 1}. ${text}`);
    print.line(`     ${command}`);
  }
  if (revisions.length > 1)
    print.note(
      'For another row, use --rev with its revision. --since also undoes all rows after it.',
    );
  if (revisions.length === 0 && list.oldest.revision > 1)
    print.note('For an older mistake, add --since and --archive, or import a backup.');
  return choices;
}

/** Returns undefined if the person at the terminal chooses none. Throws Interrupted at Ctrl+C. */
export async function askForChoice(
  { cli, signal, print }: Invocation,
  choices: readonly Choice[],
): Promise<Choice | undefined> {
  const answer = await cli.ask?.('Type a number to see its preview, or Enter to leave: ', signal);
  if (signal.aborted) throw new Interrupted();
  const choice = choices[Number(answer) - 1];
  if (choice === undefined) print.note('Nothing was changed.');
  return choice;
}

export function toWords(mistake: Mistake): (string | number)[] {
  if (mistake.kind === 'revision') return ['--rev', mistake.revision];
  const { since, kind } = mistake;
  const words = ['--since', typeof since === 'number' ? since : since.toISOString()];
  return kind === 'deletions' ? [...words, '--deletions'] : words;
}

/** Both lists have the newest revision last. */
function findChoices(
  scope: Scope,
  changes: readonly Revision[],
  deletions: readonly Revision[],
): Choice[] {
  const last = changes.at(-1);
  if (last === undefined) return [];
  const choices: Choice[] = [];
  const offer = (kind: Mistake['kind'], text: string, revisions: readonly Revision[]): void => {
    const { revision, time } = revisions[0] ?? last;
    const keys = new Set(
      revisions.flatMap((each) => each.changes.map(({ key }) => formatKey(key))),
    );
    const sample = [...keys].slice(0, 2).join(', ') + (keys.size > 2 ? ', ...' : '');
    const when =
      time === null ? '' : ` ${kind === 'revision' ? 'at' : 'since'} ${time.toISOString()}`;
    const mistake = kind === 'revision' ? { kind, revision } : { kind, since: revision };
    choices.push({ text: `${text}${when}: ${sample}`, scope, mistake });
  };
  offer('revision', 'Undo the last change', [last]);

  const burst = lastBurst(changes, (each) => actionsOf(each) === actionsOf(last));
  if (burst.length > 1 && actionsOf(last) !== 'deleted')
    offer('changes', `Undo the last ${burst.length} changes`, burst);

  const deleting = lastBurst(deletions, () => true);
  if (deleting.some(({ revision }) => revision !== last.revision)) {
    const count = deleting.reduce((sum, { counts }) => sum + counts.deleted, 0);
    offer('deletions', `Bring back ${countKeys(count)} (if still missing), deleted`, deleting);
  }

  const largest = [...deletions].sort((a, b) => a.counts.deleted - b.counts.deleted).at(-1);
  if (
    largest &&
    largest.counts.deleted > 1 &&
    largest.revision !== last.revision &&
    deletions.length > 1
  )
    offer('revision', `Undo the largest deletion, of ${countKeys(largest.counts.deleted)}`, [
      largest,
    ]);
  return choices;
}

/** Returns the newest similar revisions that one user wrote without a pause, as a loop in a script does. */
function lastBurst(
  revisions: readonly Revision[],
  isSimilar: (revision: Revision) => boolean,
): Revision[] {
  const before = revisions.findLastIndex((each, at) => {
    const next = revisions[at + 1] ?? each;
    const isPause =
      each.time && next.time
        ? next.time.getTime() - each.time.getTime() > BURST_GAP.ms
        : next.revision - each.revision > BURST_GAP.revisions;
    return isPause || each.user !== next.user || !isSimilar(each);
  });
  return revisions.slice(before + 1);
}

const actionsOf = ({ counts }: Revision): string =>
  Object.entries(counts)
    .flatMap(([action, count]) => (count > 0 ? [action] : []))
    .join();
