/** `relevo history` shows what changed below a prefix, when, and who did it. */
import type { Change } from '#library/index.js';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { FIRST_REVISION, momentOption, resolveStart, type Moment } from '../moment.js';
import { parsePositiveNumber } from '../option-values.js';
import { formatBytes } from '../output/bytes.js';
import { changeJson, pairJson } from '../output/results.js';
import {
  listRevisions,
  readBounds,
  type RevisionList,
  type StampedRevision,
} from '../undo/revision-list.js';
import { describeChange, describeOldest, printRevisionTable } from '../undo/revision-table.js';
import type { Scope } from '../undo/scope.js';
import { formatUndo } from '../undo/undo-command.js';

const DEFAULT_LIMIT = 20;

export const history: Command<
  [string?],
  { limit?: number; from?: Moment; diff?: true; exact?: true }
> = {
  name: 'history',
  usage: '[prefix]',
  summary: 'show what changed, when, and who did it; exit code 1 if nothing did',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--diff', 'show each changed key, with its old and its new value')
      .option('--exact', 'show only this key, and not all that start with it')
      .addOption(momentOption('--from', 'begin at this revision or time'))
      .option(
        '--limit <count>',
        `show only the newest revisions, at most this many (default: ${DEFAULT_LIMIT})`,
        parsePositiveNumber,
      );
  },
  async run(invocation, [argument = ''], given) {
    const { limit = DEFAULT_LIMIT, from = FIRST_REVISION, diff = false, exact = false } = given;
    const { print } = invocation;
    const prefix = invocation.key(argument);
    const options = { limit, diff, from: await resolveStart(invocation, from) };
    const scope = exact ? { key: prefix } : { prefix };
    const bounds = await readBounds(invocation, scope);
    const list = await listRevisions(invocation, scope, bounds, options);
    const { revisions } = list;
    if (print.format === 'json') print.json({ ...list, revisions: revisions.map(revisionJson) });
    else if (print.format !== 'table') for (const each of revisions) print.json(revisionJson(each));
    else {
      if (revisions.length === 0) print.note(`no change of ${argument || 'any key'} is known`);
      else if (diff) printDiffs(invocation, list);
      else printRevisionTable(invocation, revisions, /* withValues */ true);
      printAdvice(invocation, list, scope);
    }
    return revisions.length > 0 ? ExitCode.ok : ExitCode.negative;
  },
};

function revisionJson({ revision, time, user, counts, changes }: StampedRevision): object {
  const toJson = (change: Change) => ({
    ...changeJson(change),
    ...(change.previous && { previous: pairJson(change.previous) }),
  });
  return { revision, time, user, ...counts, changes: changes.map(toJson) };
}

function printDiffs({ print }: Invocation, { revisions }: RevisionList): void {
  for (const { revision, time, user, changes } of revisions) {
    const author = user && `by ${formatBytes(Buffer.from(user))}`;
    const heading = [`revision ${revision}`, time?.toISOString(), author].filter(Boolean);
    print.line(print.colors.bold(heading.join('  ')));
    for (const change of changes) print.line(`  ${describeChange(change, /* withValues */ true)}`);
  }
}

function printAdvice(invocation: Invocation, list: RevisionList, scope: Scope): void {
  const { print } = invocation;
  if (list.more) print.note('Older revisions are not shown; see --limit.');
  print.note(describeOldest(list));
  if (list.revisions.some(({ revision }) => revision > list.oldest.revision))
    print.note(`To undo a change: ${formatUndo(invocation, [], scope)}`);
}
