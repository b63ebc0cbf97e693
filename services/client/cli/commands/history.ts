/** `relevo history` shows what changed below a prefix, when, and who did it. */
import type { Change } from '../../index.js';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { parseMoment, resolveStart, type Moment } from '../moment.js';
import { parsePositiveNumber } from '../option-values.js';
import { formatBytes } from '../output/bytes.js';
import { changeJson, pairJson } from '../output/results.js';
import { countKeys, describeEdit } from '../undo/preview.js';
import { formatRevert } from '../undo/revert-command.js';
import {
  actionOf,
  listRevisions,
  type RevisionList,
  type RevisionSummary,
} from '../undo/revision-list.js';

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
      .option('--from <moment>', 'begin at this revision or time (10m, ISO 8601)', parseMoment)
      .option(
        '--limit <count>',
        `show only the newest revisions, at most this many (default: ${DEFAULT_LIMIT})`,
        parsePositiveNumber,
      );
  },
  async run(
    invocation,
    [argument = ''],
    { limit = DEFAULT_LIMIT, from = 1, diff = false, exact = false },
  ) {
    const { print } = invocation;
    const prefix = invocation.key(argument);
    const options = { limit, diff, from: await resolveStart(invocation, from) };
    const list = await listRevisions(invocation, exact ? { key: prefix } : { prefix }, options);
    const { revisions } = list;
    if (print.format === 'json') print.json({ ...list, revisions: revisions.map(revisionJson) });
    else if (print.format !== 'table') for (const each of revisions) print.json(revisionJson(each));
    else {
      if (revisions.length === 0) print.note(`no change of ${argument || 'any key'} is known`);
      else printRevisions(invocation, list, diff);
      printAdvice(invocation, list, prefix);
    }
    return revisions.length > 0 ? ExitCode.ok : ExitCode.negative;
  },
};

function revisionJson({
  revision,
  time,
  user,
  counts,
  changes,
}: RevisionList['revisions'][number]): object {
  const toJson = (change: Change) => ({
    ...changeJson(change),
    ...(change.previous && { previous: pairJson(change.previous) }),
  });
  return { revision, time, user, ...counts, changes: changes.map(toJson) };
}

function printRevisions({ print }: Invocation, { revisions }: RevisionList, diff: boolean): void {
  if (!diff) {
    const rows = revisions.map((each) => [
      String(each.revision),
      each.time?.toISOString() ?? '-',
      each.user ?? '-',
      summarize(each),
    ]);
    print.table(['REVISION', 'TIME', 'USER', 'CHANGE'], rows);
    return;
  }
  for (const { revision, time, user, changes } of revisions) {
    const author = user && `by ${formatBytes(Buffer.from(user))}`;
    print.line(
      print.colors.bold(
        [`revision ${revision}`, time?.toISOString(), author].filter(Boolean).join('  '),
      ),
    );
    for (const change of changes) print.line(`  ${describeChange(change)}`);
  }
}

function summarize({ counts, changes }: RevisionSummary): string {
  const total = counts.created + counts.changed + counts.deleted;
  if (total === 1) return changes.map(describeChange).join();
  const actions = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([action, count]) => `${action} ${countKeys(count)}`);
  const keys = changes.map(({ key }) => formatBytes(key));
  return `${actions.join(', ')}: ${keys.join(', ')}${total > keys.length ? ', ...' : ''}`;
}

function describeChange(change: Change): string {
  const { key, previous: current } = change;
  const target = change.kind === 'put' ? change.pair : null;
  const text = (current ?? target) ? describeEdit({ key, current, target }) : formatBytes(key);
  return `${actionOf(change)} ${text}`;
}

function printAdvice(
  invocation: Invocation,
  { oldest, more, revisions }: RevisionList,
  prefix: Uint8Array,
): void {
  const { print } = invocation;
  if (more) print.note('Older revisions are not shown; see --limit.');
  const time = oldest.time === null ? '' : ` (${oldest.time.toISOString()})`;
  const rest = oldest.revision === 1 ? ', the empty store' : '; older ones are compacted';
  print.note(`You can go back to revision ${oldest.revision}${time}${rest}.`);
  const newest = revisions.at(-1)?.revision ?? 0;
  if (newest > oldest.revision)
    print.note(`To undo the last one: ${formatRevert(invocation, [newest], prefix)}`);
}
