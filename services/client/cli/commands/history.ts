/** `relevo history` shows the changes of one key that are not compacted yet, to find an earlier value. */
import type { Change, KeyHistory } from '../../index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';
import { changeJson } from '../output/results.js';

const DEFAULT_LIMIT = 100;

export const history: Command<[string], { limit?: number }> = {
  name: 'history',
  usage: '<key>',
  summary: 'show the changes of a key, the newest last; exit code 1 if there are none',
  example: ['history greeting', 'show all its values'],
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser.option(
      '--limit <changes>',
      `show only the newest changes, at most this many (default: ${DEFAULT_LIMIT})`,
      parseWholeNumber,
    );
  },
  async run(invocation, [argument], { limit = DEFAULT_LIMIT }) {
    const key = invocation.key(argument);
    const client = await invocation.client();
    const result = await client.history(key, { ...invocation.callOptions(), limit });
    report(invocation, result);
    if (result.changes.length > 0) return ExitCode.ok;
    if (!invocation.print.isJson)
      invocation.print.note(`no change of ${argument} is known${describeCompaction(result)}`);
    return ExitCode.negative;
  },
};

function report({ print }: Invocation, result: KeyHistory): void {
  const { revision, from, omitted, changes } = result;
  if (print.format === 'json') {
    print.json({ revision, from, omitted, changes: changes.map(changeJson) });
  } else if (print.format !== 'table') {
    for (const change of changes) print.json(changeJson(change));
  } else if (changes.length > 0) {
    print.table(['REVISION', 'VERSION', 'VALUE'], changes.map(formatRow));
    const older = omitted === 0 ? '' : `; ${omitted} older changes are not shown; see --limit`;
    const count = changes.length === 1 ? '1 change' : `${changes.length} changes`;
    if (print.isInteractive)
      print.line(print.colors.dim(`${count}${older}${describeCompaction(result)}`));
  }
}

function formatRow(change: Change): readonly string[] {
  if (change.kind === 'delete') return [String(change.revision), '-', 'deleted'];
  const { modRevision, version, value } = change.pair;
  return [String(modRevision), String(version), formatBytes(value)];
}

/** Returns a note that says where the history begins. It is empty if nothing was compacted. */
function describeCompaction({ from }: KeyHistory): string {
  return from === 1 ? '' : `; the history begins at rev ${from}, older changes are compacted`;
}
