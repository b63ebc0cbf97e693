/**
 * `relevo history` shows the changes of one key that are not compacted yet, so that a user can find an earlier value.
 */
import type { Change, KeyHistory } from '../../index.js';
import { shown } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { wholeNumber } from '../option-values.js';
import { numberOption, required, type Command } from '../command.js';
import { changeJson } from './missing.js';

const CHANGES_SHOWN = 100;

export const history: Command = {
  name: 'history',
  usage: '<key>',
  summary: 'show the changes of a key, the newest last; exit code 1 if there are none',
  example: ['history greeting', 'show all its values'],
  completes: 'key',
  isBrief: true,
  options(parser) {
    parser.option(
      '--limit <changes>',
      `show only the newest changes, at most this many (default: ${CHANGES_SHOWN})`,
      wholeNumber,
    );
  },
  async run(invocation, args, options) {
    const argument = required(args, 0);
    const key = invocation.key(argument);
    const limit = numberOption(options, 'limit') ?? CHANGES_SHOWN;
    const client = await invocation.client();
    const found = await client.history(key, { ...invocation.callOptions(), limit });
    report(invocation, found);
    if (found.changes.length > 0) return ExitCode.ok;
    if (!invocation.print.isJson)
      invocation.print.note(`no change of ${argument} is known${beginning(found)}`);
    return ExitCode.negative;
  },
};

function report({ print }: Invocation, found: KeyHistory): void {
  const { revision, from, omitted, changes } = found;
  if (print.form === 'json') {
    print.json({ revision, from, omitted, changes: changes.map(changeJson) });
  } else if (print.form !== 'table') {
    for (const change of changes) print.json(changeJson(change));
  } else if (changes.length > 0) {
    print.table(['REVISION', 'VERSION', 'VALUE'], changes.map(row));
    const older = omitted === 0 ? '' : `; ${omitted} older changes are not shown; see --limit`;
    const count = changes.length === 1 ? '1 change' : `${changes.length} changes`;
    if (print.decorated) print.line(print.colors.dim(`${count}${older}${beginning(found)}`));
  }
}

function row(change: Change): readonly string[] {
  if (change.kind === 'delete') return [String(change.revision), '-', 'deleted'];
  const { modRevision, version, value } = change.pair;
  return [String(modRevision), String(version), shown(value)];
}

/** Returns a note that says where the history begins. It is empty if nothing was compacted. */
function beginning({ from }: KeyHistory): string {
  return from === 1 ? '' : `; the history begins at rev ${from}, older changes are compacted`;
}
