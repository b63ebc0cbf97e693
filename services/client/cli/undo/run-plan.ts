/** The steps that `revert`, `undelete` and `import` share: show the plan, ask, write, and say how to undo that. */
import type { Command as Parser } from 'commander';
import { ExitCode, exitCodeForError, PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { parsePositiveNumber } from '../option-values.js';
import { formatBytes } from '../output/bytes.js';
import type { Plan } from './plan.js';
import { commonPrefix, countKeys, describePlan, groupEdits } from './preview.js';
import { formatRevert } from './revert-command.js';
import { BATCH_KEYS, splitIntoBatches, writeBatches, type Outcome } from './transactions.js';

export interface PlanOptions {
  readonly yes?: true;
  readonly dryRun?: true;
  readonly batch: number;
}

export function addPlanOptions(parser: Parser): Parser {
  return parser
    .option('-y, --yes', 'do not ask')
    .option('--dry-run', 'only show what would change')
    .option('--batch <keys>', 'the most keys in one transaction', parsePositiveNumber, BATCH_KEYS);
}

/** `resume` is the command that continues after an interruption. The exit code is 1 if a key was kept or skipped. */
export async function runPlan(
  invocation: Invocation,
  plan: Plan,
  { prefix, resume }: { readonly prefix: Uint8Array; readonly resume: string },
  { yes, dryRun, batch }: PlanOptions,
): Promise<ExitCode> {
  const { print } = invocation;
  const show = (line: string): void =>
    print.format === 'table' ? print.line(line) : print.note(line);
  // A question is useless if its preview went into a pipe.
  const preview = yes || dryRun ? show : (line: string) => print.note(line);
  for (const line of describePlan(plan, dryRun === true)) preview(line);
  const { create, change, remove } = groupEdits(plan.edits);
  const counts = { create: create.length, change: change.length, delete: remove.length };
  const batches = splitIntoBatches(plan.edits, batch);
  const summary = `${counts.create} to create, ${counts.change} to change, ${counts.delete} to delete`;
  if (batches.length === 0) show('Nothing to write.');
  else if (batches.length === 1) preview(`${summary}, in one transaction.`);
  else {
    preview(
      `${summary}, in ${batches.length} transactions. Other clients will see the states in between.`,
    );
    preview(`After an interruption, continue with: ${resume}`);
  }
  if (batches.length > 0 && !yes && !dryRun) {
    if (invocation.cli.ask === undefined)
      throw new PreconditionFailed('nothing was changed; add --yes to write this');
    if (!(await invocation.confirm('Write this?'))) return ExitCode.negative;
  }
  await invocation.cli.stdout.flush?.();

  const outcome = await writeBatches(invocation, dryRun ? [] : batches);
  const { written, revisions } = outcome;
  const revision = revisions.at(-1);
  const undo = formatUndo(invocation, plan, prefix, outcome);
  const [expired, conflicts] = [plan.expired.length, plan.conflicts.length];
  if (print.isJson) print.json({ ...counts, expired, conflicts, written, revision, undo });
  else if (revision !== undefined) show(`wrote ${countKeys(written)}, rev ${revision}`);
  if (undo !== undefined && !print.isJson) print.note(`${undoLabel(outcome)}: ${undo}`);
  if (dryRun || written === plan.edits.length)
    return conflicts > 0 ? ExitCode.negative : ExitCode.ok;
  return reportIncomplete(invocation, outcome, plan.edits.length, resume);
}

/** Several transactions are undone with --to, which does not spare the writes of others. */
const undoLabel = ({ revisions }: Outcome): string =>
  revisions.length === 1 ? 'To undo' : 'To undo this and all other writes to the prefix since';

function formatUndo(
  invocation: Invocation,
  { edits }: Plan,
  prefix: Uint8Array,
  { revisions, errors }: Outcome,
): string | undefined {
  const [first, last, revision] = [edits[0], edits.at(-1), revisions[0]];
  // After an error, a write without an acknowledgement may have an earlier revision.
  if (!first || !last || revision === undefined || errors.length > 0) return undefined;
  const words = revisions.length === 1 ? [revision] : ['--to', revision - 1];
  return formatRevert(
    invocation,
    words,
    prefix.length > 0 ? prefix : commonPrefix(first.key, last.key),
  );
}

/** The usual advice after an error does not fit: some keys may be written, and a repeat needs no request id. */
function reportIncomplete(
  { print, signal }: Invocation,
  { written, skipped, errors }: Outcome,
  planned: number,
  resume: string,
): ExitCode {
  for (const { batch, reason } of skipped) {
    const keys =
      batch.length === 1 && batch[0] ? formatBytes(batch[0].key) : countKeys(batch.length);
    print.note(`relevo: did not write ${keys}: ${reason}`);
  }
  const error = errors.find(({ outcome }) => outcome === 'unknown') ?? errors[0];
  if (error !== undefined && !signal.aborted) print.note(`relevo: ${error.message}`);
  const bound = error?.outcome === 'unknown' ? 'at least ' : '';
  print.note(`Wrote ${bound}${written} of ${countKeys(planned)}. Continue with: ${resume}`);
  if (signal.aborted) return ExitCode.interrupted;
  const exit = exitCodeForError(error) ?? ExitCode.negative;
  // The code `unavailable` promises that nothing was changed.
  return exit === ExitCode.unavailable && written > 0 ? ExitCode.unknown : exit;
}
