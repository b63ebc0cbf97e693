/** `relevo revert` and `relevo undelete` write past values again. docs/undo.md has their rules. */
import { hasCode } from '../../index.js';
import { readArchivedKeys } from '../archive/past.js';
import type { Command } from '../command.js';
import { ExitCode, PreconditionFailed, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { parseMoment, resolveMoment, type Moment } from '../moment.js';
import { readPairs } from '../pages.js';
import { findNewest } from '../undo/newest-change.js';
import { planState, planUndo, type State } from '../undo/plan.js';
import { formatRevert } from '../undo/revert-command.js';
import { addPlanOptions, runPlan, type PlanOptions } from '../undo/run-plan.js';

const EXAMPLES = `
Examples:
  revert --prefix app/            undo the newest change of these keys
  revert 42 --prefix app/         undo revision 42; history app/ lists the revisions
  revert --prefix app/ --to 41    undo all changes after revision 41
  revert --prefix app/ --to 10m   undo all changes of the last 10 minutes

The exit code is 1 if you say no, or if a key was kept because of a later change.`;

interface RevertOptions extends PlanOptions {
  readonly prefix?: string;
  readonly to?: Moment;
  readonly archive?: string;
}

export const revert: Command<[string?], RevertOptions> = {
  name: 'revert',
  aliases: ['undo'],
  usage: '[revision]',
  summary: 'undo one revision, or bring a prefix back to a revision or a time; it asks first',
  failsFast: true,
  options(parser) {
    parser
      .option('--prefix <prefix>', 'change only the keys that start with this text')
      .option('--to <moment>', 'undo all changes after this revision or time', parseMoment)
      .option('--archive <location>', 'read the past from this archive, not from the cluster');
    addPlanOptions(parser).addHelpText('after', EXAMPLES);
  },
  async run(invocation, [argument], options) {
    const { to } = options;
    if (argument !== undefined && to !== undefined)
      throw new UsageError('give either a revision to undo or --to, not both');
    if (argument === undefined && options.prefix === undefined)
      throw new UsageError("expected a revision or --prefix PREFIX; --prefix '' means all keys");
    if (to === 0) throw new UsageError('--to needs a revision from 1 on, or a time');
    const prefix = invocation.key(options.prefix ?? '');
    if (to !== undefined) return revertTo(invocation, prefix, to, options);
    if (argument === undefined && options.archive !== undefined)
      throw new UsageError('--archive needs a revision to undo, or --to');
    if (argument === undefined) return undoNewest(invocation, prefix, 'change', options);
    // A time here would look like "the last 10 minutes", but undo one revision.
    if (
      !/^\d{1,16}$/.test(argument) ||
      !Number.isSafeInteger(Number(argument)) ||
      Number(argument) < 2
    ) {
      throw new UsageError(
        `"${argument}" is not the revision of a write; name keys with --prefix, and a time with --to`,
      );
    }
    return undoRevision(invocation, prefix, Number(argument), options);
  },
};

export const undelete: Command<[string], PlanOptions> = {
  name: 'undelete',
  usage: '<prefix>',
  summary: 'undo the newest deletion of keys with this prefix; it asks first',
  failsFast: true,
  options: addPlanOptions,
  run: (invocation, [prefix], options) =>
    undoNewest(invocation, invocation.key(prefix), 'deletion', options),
};

async function revertTo(
  invocation: Invocation,
  prefix: Uint8Array,
  moment: Moment,
  options: RevertOptions,
): Promise<ExitCode> {
  const { revision, entries } = await openPast(invocation, prefix, moment, options);
  const plan = await planState(invocation, prefix, entries);
  const resume = formatRevert(invocation, ['--to', revision, ...archiveFlag(options)], prefix);
  return runPlan(invocation, plan, { prefix, resume }, options);
}

async function undoNewest(
  invocation: Invocation,
  prefix: Uint8Array,
  kind: 'change' | 'deletion',
  options: PlanOptions,
): Promise<ExitCode> {
  const newest = await findNewest(invocation, prefix, kind);
  if (newest === null) {
    const leases = kind === 'deletion' ? ' and without a lease' : '';
    invocation.print.note(
      `the history has no ${kind} of keys with this prefix${leases}; import reads older keys from a backup`,
    );
    return ExitCode.negative;
  }
  const { revision, hasOlder } = newest;
  invocation.print.note(`The newest ${kind} is revision ${revision}.`);
  if (hasOlder)
    invocation.print.note(
      'This does not undo the older deletions; history lists them, and revert --to undoes several.',
    );
  return undoRevision(invocation, prefix, revision, options);
}

async function undoRevision(
  invocation: Invocation,
  prefix: Uint8Array,
  revision: number,
  options: RevertOptions,
): Promise<ExitCode> {
  const stateAt = async (at: number) => (await openPast(invocation, prefix, at, options)).entries;
  const plan = await planUndo(invocation, await stateAt(revision - 1), await stateAt(revision));
  const resume = formatRevert(invocation, [revision, ...archiveFlag(options)], prefix);
  return runPlan(invocation, plan, { prefix, resume }, options);
}

const archiveFlag = ({ archive }: RevertOptions): string[] =>
  archive === undefined ? [] : ['--archive', archive];

async function openPast(
  invocation: Invocation,
  prefix: Uint8Array,
  moment: Moment,
  { archive }: RevertOptions,
): Promise<{ revision: number; entries: State }> {
  if (archive !== undefined) return readArchivedKeys(invocation, archive, moment, prefix);
  const revision = await resolveMoment(invocation, moment);
  return { revision, entries: readPast(invocation, prefix, revision) };
}

async function* readPast(invocation: Invocation, prefix: Uint8Array, revision: number): State {
  try {
    yield* readPairs(invocation, { prefix }, revision);
  } catch (error) {
    if (!hasCode(error, 'revision-compacted')) throw error;
    throw new PreconditionFailed(
      `the history no longer has revision ${revision}; import a backup, or add --archive LOCATION`,
    );
  }
}
