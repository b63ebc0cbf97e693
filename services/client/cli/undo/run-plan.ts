/** The steps that `undo` and `import` share: show the plan, ask, save it, write, and say how to undo that. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Command as Parser } from 'commander';
import { NoAnswer, StatusUnavailable } from '../cluster/status-client.js';
import { ExitCode, exitCodeForError, PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { parsePositiveNumber } from '../option-values.js';
import { showsValues, type ValueOptions } from '../output/show-values.js';
import { findOutdatedCreations } from './continuation.js';
import { adviseOnLeases } from './leased-keys.js';
import { blockedKeys, type Plan } from './plan.js';
import { formatKeyCount, countPlan, describePlan, formatKey, summarizePlan } from './preview.js';
import { orderForQuota } from './quota.js';
import { SavedPlan, type PlanOrigin } from './saved-plan.js';
import {
  BATCH_KEYS,
  splitIntoBatches,
  writeBatches,
  type Batch,
  type WriteResult,
} from './transactions.js';
import { formatUndo } from './undo-command.js';

const STATUS_POLL_MS = 100;
const STATUS_POLLS_MAX = 30;

export interface PlanOptions extends ValueOptions {
  readonly dryRun?: true;
  readonly ignoreQuota?: true;
  readonly batch: number;
}

interface EarlierPlans {
  /** The file that already has this plan. */
  readonly resumes?: SavedPlan;
  /** The earlier plan that this plan takes back. */
  readonly rollsBack?: SavedPlan;
}

export function addPlanOptions(parser: Parser): Parser {
  return parser
    .option('-y, --yes', 'do not ask')
    .option('--dry-run', 'only show what would change')
    .option('--show-values', 'show the values also with --yes, or into a pipe')
    .option('--ignore-quota', 'write even if that fills the store, which stops all writers')
    .option('--batch <keys>', 'the most keys in one transaction', parsePositiveNumber, BATCH_KEYS);
}

/**
 * Returns the cluster's id and the state of its newest node, if the status can be read.
 * Nodes report periodically, and a report from before a deletion would show too little room.
 * So this waits a little for a report that has reached `minRevision`.
 * Throws if no proxy serves and no node gives the status, because the writes would then reach the nodes unchecked.
 */
export async function readCluster(invocation: Invocation, minRevision = 0) {
  for (let polls = 1; ; polls++) {
    const view = await invocation.status().catch((error: unknown) => {
      if (error instanceof NoAnswer) throw refuseWithoutStatus(error.message);
      return null;
    });
    const states = view?.nodes.flatMap(({ connected, state }) =>
      connected && state ? [state] : [],
    );
    const node = states?.sort((a, b) => a.revision - b.revision).at(-1);
    const { proxyProblem } = (await invocation.client()).cluster;
    if (node === undefined && proxyProblem !== null) throw refuseWithoutStatus(proxyProblem);
    if (node?.dataLimitBytes && node.revision < minRevision && polls < STATUS_POLLS_MAX) {
      await pause(STATUS_POLL_MS);
      continue;
    }
    // Clusters with the same name and node ids differ only in their origin, which is the first epoch of their data.
    const clusterId = view && node ? `${view.clusterId}/${node.origin ?? 0}` : null;
    return { clusterId, node, overEtcd: view?.overEtcd === true };
  }
}

const refuseWithoutStatus = (problem: string): StatusUnavailable =>
  new StatusUnavailable(
    `nothing was changed, because the checks of this command need the status of the cluster: ${problem}. ` +
      'Repeat it when a proxy serves, or give it a node with --node',
  );

/** Returns the cluster's revision, or 0 for an empty plan. The user may have no right to read other keys. */
async function readRevision(invocation: Invocation, { edits: [edit] }: Plan): Promise<number> {
  if (edit === undefined) return 0;
  const client = await invocation.client();
  return (await client.getWithMeta(edit.key, invocation.callOptions())).revision;
}

/** Shows the plan, asks, and writes it. */
export async function runPlan(
  invocation: Invocation,
  plan: Plan,
  options: PlanOptions,
  earlier: EarlierPlans = {},
): Promise<ExitCode> {
  const { print } = invocation;
  const { yes, dryRun = false, batch, ignoreQuota } = options;
  const revision = await readRevision(invocation, plan);
  // Before a question, the preview goes to standard error, so that a pipe cannot hide it.
  const preview = (line: string) => (yes || dryRun ? show(invocation, line) : print.note(line));
  const isForPerson = dryRun ? print.isInteractive : invocation.cli.ask !== undefined;
  const withValues = showsValues(options, isForPerson);
  for (const line of describePlan(plan, { listsAll: dryRun, withValues })) preview(line);
  for (const line of plan.warnings ?? []) print.note(line);
  const advice = adviseOnLeases(invocation, blockedKeys(plan));
  for (const line of advice) print.note(line);
  if (advice.length > 0) print.note('Then repeat this command.');
  const { clusterId, node, overEtcd } = await readCluster(invocation, revision);
  const groups = orderForQuota(plan.edits, ignoreQuota ? undefined : node, overEtcd);
  const batches = groups.flatMap((edits) => splitIntoBatches(edits, batch));
  if (batches.length === 0) show(invocation, 'Nothing to write.');
  else preview(summarizePlan(plan, batches.length));
  if (batches.length > 0 && !yes && !dryRun) {
    if (invocation.cli.ask === undefined)
      throw new PreconditionFailed('nothing was changed; add --yes to write this');
    if (!(await invocation.confirm('Write this?'))) return ExitCode.negative;
  }
  await invocation.cli.stdout.flush?.();
  if (batches.length > 0 && !dryRun)
    return writePlan(invocation, plan, batches, { clusterId, revision }, earlier);
  if (!dryRun) (earlier.resumes ?? earlier.rollsBack)?.finish();
  if (print.isJson) print.json({ ...countPlan(plan), written: 0 });
  return exitCodeForPlan(plan);
}

/**
 * Returns the exit code 1 if a key does not get its value. A value with a lease does not count, because it belongs to a
 * running program.
 */
function exitCodeForPlan(plan: Plan): ExitCode {
  const isBlocked = blockedKeys(plan).length > 0;
  return plan.conflicts.length > 0 || isBlocked || plan.isPartial ? ExitCode.negative : ExitCode.ok;
}

/** Prints a line for people. The line goes to standard error if standard output has a format for programs. */
const show = ({ print }: Invocation, line: string): void =>
  print.format === 'table' ? print.line(line) : print.note(line);

async function writePlan(
  invocation: Invocation,
  plan: Plan,
  batches: readonly Batch[],
  origin: PlanOrigin,
  { resumes, rollsBack }: EarlierPlans,
): Promise<ExitCode> {
  const { print, signal } = invocation;
  const outdated = await findOutdatedCreations(invocation, plan, origin.revision);
  const saved =
    resumes ??
    SavedPlan.save(
      invocation.cli.planDirectory,
      { ...origin, rollsBack: rollsBack?.name },
      plan.edits,
    );
  const resume = formatUndo(invocation, ['--resume', saved.path]);
  if (batches.length > 1) print.note(`After an interruption, continue with: ${resume}`);
  const noteWait = (): void => print.note('Waiting for the transactions in flight.');
  signal.addEventListener('abort', noteWait);
  const result = await writeBatches(invocation, batches, outdated, (event, edits) => {
    saved.record(event, edits);
    // Even if this rollback is interrupted, `undo` must no longer advise to continue the plan that it takes back.
    if (event.kind === 'written') rollsBack?.finish();
  }).finally(() => signal.removeEventListener('abort', noteWait));
  const { written, revisions, errors } = result;
  const isComplete = written === plan.edits.length;
  // If a new plan wrote nothing for lack of permission, a resume would not help.
  const isDenied = written === 0 && errors.every(({ code }) => code === 'permission-denied');
  const denial = isDenied && !resumes ? errors[0] : undefined;
  if (isComplete || denial) saved.finish();
  if (denial) throw denial;
  const revision = revisions.at(-1);
  const undo = formatUndo(invocation, ['--rollback', saved.path]);
  if (print.isJson) print.json({ ...countPlan(plan), written, revision, undo });
  else if (revision !== undefined) {
    show(invocation, `wrote ${formatKeyCount(written)}, rev ${revision}`);
    print.note(`To undo: ${undo}`);
  }
  if (isComplete) return exitCodeForPlan(plan);
  return reportIncomplete(invocation, result, plan.edits.length, resume);
}

/** The usual advice after an error does not fit: some keys may be written, and a repeat needs no request id. */
function reportIncomplete(
  { print, signal }: Invocation,
  { written, skipped, errors, journalError }: WriteResult,
  planned: number,
  resume: string,
): ExitCode {
  for (const { batch, reason } of skipped) {
    const keys =
      batch.length === 1 && batch[0] ? formatKey(batch[0].key) : formatKeyCount(batch.length);
    print.note(`relevo: did not write ${keys}: ${reason}`);
  }
  const error = errors.find(({ outcome }) => outcome === 'unknown') ?? errors[0];
  // Advice on a retry concerns one transaction, and not the whole plan.
  const text =
    error?.outcome === 'refused' ? error.message : (error?.reason ?? journalError?.message);
  if (text !== undefined) print.note(`relevo: ${text}`);
  const bound = error?.outcome === 'unknown' ? 'at least ' : '';
  print.note(`Wrote ${bound}${written} of ${formatKeyCount(planned)}. Continue with: ${resume}`);
  // An outage aborts the signal too, and then the error says more.
  if (signal.aborted && error === undefined) return ExitCode.interrupted;
  const exit = exitCodeForError(error ?? journalError) ?? ExitCode.negative;
  // The code `unavailable` promises that nothing was changed.
  return exit === ExitCode.unavailable && written > 0 ? ExitCode.unknown : exit;
}
