/** `relevo undo` writes past values again. docs/backup.md describes it. */
import { InvalidArgumentError, Option } from 'commander';
import { hasCode } from '#library/index.js';
import type { Command } from '../command.js';
import { ExitCode, PreconditionFailed, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { FIRST_REVISION, parseMoment, type Moment } from '../moment.js';
import { askForChoice, offerChoices, toArguments } from '../undo/choices.js';
import { planContinuation } from '../undo/continuation.js';
import { planUndo, type Mistake, type MistakeOptions } from '../undo/mistake.js';
import { blockedKeys } from '../undo/plan.js';
import { addPlanOptions, readCluster, runPlan, type PlanOptions } from '../undo/run-plan.js';
import { SavedPlan } from '../undo/saved-plan.js';
import { ALL_KEYS, isInScope, parseScope, type Scope, type ScopeOptions } from '../undo/scope.js';
import { formatHistory, formatUndo } from '../undo/undo-command.js';

const EXAMPLES = `
Examples:
  undo                                        show recent changes, and choices
  undo port                                   the same for one key
  undo --rev 42                               undo one write; keep later ones
  undo port --since 42                        undo revision 42 and all after it
  undo --prefix app/ --since 10m              undo the last 10 minutes
  undo --prefix app/ --since 10m --deletions  only bring back deleted keys

It shows what it would write, and asks. It never changes a key with a lease,
such as a lock. Before it writes, it saves the old and the new values in
~/.relevo_undo (RELEVO_UNDO_DIR), for --resume and --rollback.
The exit code is 1 if you say no, if there is nothing to undo, or if a key
does not get its value back.`;

interface UndoOptions extends PlanOptions, ScopeOptions, MistakeOptions {
  readonly rev?: number;
  readonly since?: Moment;
  readonly deletions?: true;
  readonly resume?: string;
  readonly rollback?: string;
}

export const undo: Command<[string?], UndoOptions> = {
  name: 'undo',
  usage: '[key]',
  summary: 'undo wrong writes, or bring back deleted keys; without options, it offers choices',
  completes: 'key',
  failsFast: true,
  options(parser) {
    const selectors = ['rev', 'since', 'deletions', 'archive'];
    parser
      .option('--prefix <prefix>', 'the keys that start with this text')
      .option('--all', 'all keys')
      .option('--rev <revision>', 'undo only this revision', parseRevision)
      .option(
        '--since <moment>',
        'undo all changes from this revision or time on (42, 10m, ISO 8601)',
        parseStart,
      )
      .option('--deletions', 'with --since: only bring back deleted keys')
      .option('--overwrite', 'with --rev, --deletions or a plan: do not keep later changes')
      .option('--archive <location>', 'read the past from this archive, not from the cluster')
      .addOption(
        new Option('--resume <plan>', 'finish an interrupted undo or import').conflicts(selectors),
      )
      .addOption(
        new Option('--rollback <plan>', 'take back an undo or import').conflicts([
          ...selectors,
          'resume',
        ]),
      );
    addPlanOptions(parser).addHelpText('after', EXAMPLES);
  },
  async run(invocation, [key], options) {
    const scope = parseScope(invocation, options, key);
    const path = options.resume ?? options.rollback;
    if (path === '' || options.archive === '')
      throw new UsageError(`the name of the ${path === '' ? 'plan' : 'archive'} is empty`);
    if (path !== undefined) {
      if (scope !== null && !options.overwrite)
        throw new UsageError(
          'a plan names its own keys; select some of them only with --overwrite',
        );
      if (scope === null && options.overwrite)
        throw new UsageError('with a plan, --overwrite needs a key, --prefix PREFIX or --all');
      return runSaved(invocation, new SavedPlan(path), scope ?? ALL_KEYS, options);
    }
    const mistake = parseMistake(options, scope);
    for (const saved of SavedPlan.list(invocation.cli.planDirectory)) {
      if (saved.isInProgress)
        invocation.print.note(
          `An earlier plan is not finished. Take it back with --rollback, or continue with: ${formatUndo(invocation, ['--resume', saved.path])}`,
        );
    }
    if (mistake !== null) return undoMistake(invocation, scope ?? ALL_KEYS, mistake, options);
    return chooseAndUndo(invocation, scope ?? ALL_KEYS, key, options);
  },
};

/** Offers the likely mistakes, and undoes the one that the user chooses. `key` is the argument as it was typed. */
async function chooseAndUndo(
  invocation: Invocation,
  scope: Scope,
  key: string | undefined,
  options: UndoOptions,
): Promise<ExitCode> {
  const choices = await offerChoices(invocation, scope, options).catch(explainDenial);
  if (choices.length === 0 && key !== undefined && /^\d+$/.test(key))
    invocation.print.note(`If you mean a revision: ${formatUndo(invocation, ['--rev', key])}`);
  if (choices.length === 0) return ExitCode.negative;
  if (options.yes) throw new UsageError('nothing was changed; add --yes to one of these commands');
  if (invocation.cli.ask === undefined || invocation.print.isJson) return ExitCode.ok;
  const choice = await askForChoice(invocation, choices);
  if (choice === undefined) return ExitCode.negative;
  return undoMistake(invocation, choice.scope, choice.mistake, options);
}

function explainDenial(error: unknown): never {
  if (!hasCode(error, 'permission-denied')) throw error;
  throw new PreconditionFailed(
    `${error.message.replace(/\.$/, '')}, or name your own keys with --prefix`,
  );
}

function parseStart(text: string): Moment {
  const moment = parseMoment(text);
  if (typeof moment === 'number' && moment <= FIRST_REVISION)
    throw new InvalidArgumentError('The first write has revision 2.');
  return moment;
}

/** Refuses a time: `--rev 10m` would seem to undo the last 10 minutes, but would undo one revision. */
function parseRevision(text: string): number {
  if (/^\d+$/.test(text)) return Number(parseStart(text));
  throw new InvalidArgumentError(
    'Expected a revision, which history shows. For a time, use --since.',
  );
}

/** Returns null if the options name no mistake. */
function parseMistake(
  { rev, since, deletions, archive }: UndoOptions,
  scope: Scope | null,
): Mistake | null {
  if (since !== undefined) {
    if (rev !== undefined) throw new UsageError('give either --rev or --since, not both');
    if (scope === null) throw new UsageError('--since needs a key, --prefix PREFIX or --all');
    return { kind: deletions ? 'deletions' : 'changes', since };
  }
  if (deletions) throw new UsageError('--deletions needs a moment, such as --since 10m');
  if (rev !== undefined) return { kind: 'revision', revision: rev };
  if (archive !== undefined) throw new UsageError('--archive needs --rev or --since');
  return null;
}

async function undoMistake(
  invocation: Invocation,
  scope: Scope,
  mistake: Mistake,
  options: UndoOptions,
): Promise<ExitCode> {
  const { archive } = options;
  const plan = await planUndo(invocation, scope, mistake, options).catch(explainDenial);
  const exit = await runPlan(invocation, plan, options);
  const words = [...toArguments(mistake), ...(archive === undefined ? [] : ['--archive', archive])];
  const [kept] = plan.conflicts;
  if (kept !== undefined) {
    const command = formatUndo(invocation, [...words, '--overwrite'], { key: kept });
    invocation.print.note(`To undo the later changes of a kept key too: ${command}`);
  } else if (plan.edits.length + plan.leased.length === 0) {
    invocation.print.note(
      'key' in scope
        ? `For all keys that start with this text: ${formatUndo(invocation, words, { prefix: scope.key })}`
        : `Check the keys and the moment, with its time zone. To see the changes: ${formatUndo(invocation, [], scope)}`,
    );
  } else if (plan.edits.length + blockedKeys(plan).length === 0) {
    const command = formatHistory(invocation, scope);
    invocation.print.note(
      `A key with a lease or a time to live belongs to its program, which must write it again. To see the values: ${command}`,
    );
  }
  return plan.edits.length === 0 ? ExitCode.negative : exit;
}

async function runSaved(
  invocation: Invocation,
  saved: SavedPlan,
  scope: Scope,
  options: UndoOptions,
): Promise<ExitCode> {
  // This reports an unreachable cluster, which `readCluster` does not.
  await invocation.client();
  const { header, steps } = await saved.read((await readCluster(invocation)).clusterId);
  const content = { header, steps: steps.filter(({ key }) => isInScope(scope, key)) };
  const direction = options.resume === undefined ? 'rollback' : 'resume';
  const overwrite = options.overwrite === true;
  let plan = await planContinuation(invocation, saved, content, direction, overwrite);
  // This is a new plan, so that its own rollback has the values that it overwrites. A wrong key finishes no plan.
  if (overwrite && (direction === 'resume' || plan.edits.length === 0))
    return runPlan(invocation, plan, options);
  if (direction === 'resume' && saved.isFinished) {
    invocation.print.note('This plan is already finished, or was taken back.');
    plan = { ...plan, edits: [], leased: [] };
  }
  const earlier = direction === 'resume' ? { resumes: saved } : { rollsBack: saved };
  const [kept] = plan.conflicts;
  const exit = await runPlan(invocation, plan, options, earlier);
  if (kept !== undefined) {
    const words = [`--${direction}`, saved.path, '--overwrite'];
    invocation.print.note(
      `To write a kept key too: ${formatUndo(invocation, words, { key: kept })}`,
    );
  }
  return exit;
}
