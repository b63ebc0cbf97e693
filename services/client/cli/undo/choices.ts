/** `relevo undo` without options: shows the recent changes, and offers the likely mistakes among them. */
import { Interrupted } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { showsValues, type ValueOptions } from '../output/show-values.js';
import { adviseOnLeases, LEASED_KEYS_MAX } from './leased-keys.js';
import type { Mistake } from './mistake.js';
import { hasLease } from './plan.js';
import { formatKeyCount, formatKey } from './preview.js';
import { findRecentChanges } from './recent-changes.js';
import type { StampedRevision } from './revision-list.js';
import { printRevisionTable } from './revision-table.js';
import type { Scope } from './scope.js';
import { formatUndo } from './undo-command.js';

const SHOWN_REVISIONS = 10;
const SHOWN_KEYS = 2;
/** A longer pause ends a burst (see `lastBurst`). etcd records no times, so the distance in revisions decides there. */
const BURST_GAP = { ms: 60_000, revisions: 100 };

export interface Choice {
  readonly text: string;
  readonly scope: Scope;
  readonly mistake: Mistake;
  /** The revisions that the choice undoes. */
  readonly revisions: readonly StampedRevision[];
}

/** Prints the changes and the choices. */
export async function offerChoices(
  invocation: Invocation,
  given: Scope,
  options: ValueOptions,
): Promise<Choice[]> {
  const { print } = invocation;
  const { scope, revisions, deletions, notes } = await findRecentChanges(invocation, given);
  const choices = findChoices(scope, revisions, deletions);
  const offers = await Promise.all(choices.map((choice) => toOffer(invocation, choice)));
  if (print.isJson) {
    print.json({ choices: offers });
    return choices;
  }
  const withValues = showsValues(options, print.isInteractive);
  if (revisions.length === 0)
    print.note(
      'No recent change can be undone. Values with a lease or a time to live do not come back.',
    );
  else printRevisionTable(invocation, revisions.slice(-SHOWN_REVISIONS), withValues);
  for (const note of notes) print.note(note);
  for (const [at, { text, advice, command }] of offers.entries()) {
    print.line(`${at + 1}. ${text}`);
    for (const line of advice ?? []) print.line(`   ${line}`);
    print.line(`     ${command}`);
  }
  if (revisions.length > 1)
    print.note(
      'For another row, use --rev with its revision. --since also undoes all rows after it.',
    );
  return choices;
}

/**
 * Returns the command of a choice. If the mistake gave a key a lease that it still has,
 * `advice` has the step before it.
 */
async function toOffer(invocation: Invocation, { text, scope, mistake, revisions }: Choice) {
  const client = await invocation.client();
  const reads = revisions
    .flatMap(({ changes }) => changes)
    .filter((change) => change.kind === 'put' && hasLease(change.pair))
    .slice(0, LEASED_KEYS_MAX)
    .map(({ key }) => client.get(key, invocation.callOptions()));
  const keys = (await Promise.all(reads)).flatMap((pair) =>
    pair && hasLease(pair) ? [pair.key] : [],
  );
  const advice = keys.length > 0 ? adviseOnLeases(invocation, keys) : undefined;
  return { text, advice, command: formatUndo(invocation, toArguments(mistake), scope) };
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

export function toArguments(mistake: Mistake): (string | number)[] {
  if (mistake.kind === 'revision') return ['--rev', mistake.revision];
  const { since, kind } = mistake;
  const words = ['--since', typeof since === 'number' ? since : since.toISOString()];
  return kind === 'deletions' ? [...words, '--deletions'] : words;
}

/** Both lists have the newest revision last. */
function findChoices(
  scope: Scope,
  changes: readonly StampedRevision[],
  deletions: readonly StampedRevision[],
): Choice[] {
  const last = changes.at(-1);
  if (last === undefined) return [];
  const choices: Choice[] = [];
  const offer = (
    kind: Mistake['kind'],
    text: string,
    revisions: readonly StampedRevision[],
  ): void => {
    const { revision, time } = revisions[0] ?? last;
    const preposition = kind === 'revision' ? 'at' : 'since';
    const when = time === null ? '' : ` ${preposition} ${time.toISOString()}`;
    const mistake = kind === 'revision' ? { kind, revision } : { kind, since: revision };
    choices.push({ text: `${text}${when}: ${sampleKeys(revisions)}`, scope, mistake, revisions });
  };
  offer('revision', 'Undo the last change', [last]);

  const burst = lastBurst(changes, (each) => actionsOf(each) === actionsOf(last));
  if (burst.length > 1 && actionsOf(last) !== 'deleted')
    offer('changes', `Undo the last ${burst.length} changes`, burst);

  const deletionBurst = lastBurst(deletions, () => true);
  if (deletionBurst.some(({ revision }) => revision !== last.revision)) {
    const count = deletionBurst.reduce((sum, { counts }) => sum + counts.deleted, 0);
    offer(
      'deletions',
      `Bring back ${formatKeyCount(count)} (if still missing), deleted`,
      deletionBurst,
    );
  }

  const largest = deletions.toSorted((a, b) => a.counts.deleted - b.counts.deleted).at(-1);
  // The choices above already cover the only deletion, and a deletion that is the last change.
  if (largest && deletions.length > 1 && largest.revision !== last.revision) {
    const { deleted } = largest.counts;
    if (deleted > 1)
      offer('revision', `Undo the largest deletion, of ${formatKeyCount(deleted)}`, [largest]);
  }
  return choices;
}

function sampleKeys(revisions: readonly StampedRevision[]): string {
  const keys = new Set(
    revisions.flatMap(({ changes }) => changes.map(({ key }) => formatKey(key))),
  );
  return [...keys].slice(0, SHOWN_KEYS).join(', ') + (keys.size > SHOWN_KEYS ? ', ...' : '');
}

/** Returns the newest similar revisions that one user wrote without a pause, as a loop in a script does. */
function lastBurst(
  revisions: readonly StampedRevision[],
  isSimilar: (revision: StampedRevision) => boolean,
): StampedRevision[] {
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

/** Returns the kinds of change in a revision, such as `created,deleted`. */
const actionsOf = ({ counts }: StampedRevision): string =>
  Object.entries(counts)
    .flatMap(([action, count]) => (count > 0 ? [action] : []))
    .join();
