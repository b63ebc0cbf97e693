/** `relevo import` writes the keys of a file to the running cluster. It checks the whole file first. */
import type { Command } from '../command.js';
import { PreconditionFailed, UsageError } from '../exit-code.js';
import { readImportFile, type FileOptions } from '../undo/import-file.js';
import { hasLease, planState, planSteps, stepsToCreate } from '../undo/plan.js';
import { addPlanOptions, runPlan, type PlanOptions } from '../undo/run-plan.js';
import { ALL_KEYS, parseScope, type ScopeOptions } from '../undo/scope.js';

export const importKeys: Command<[string], PlanOptions & ScopeOptions & FileOptions> = {
  name: 'import',
  usage: '<file>',
  summary:
    'write the keys of an export, keys.txt, a backup, or etcdctl get -w json; - is standard input',
  options(parser) {
    parser
      .option('--prefix <prefix>', 'take only the keys that start with this text')
      .option('--all', 'take all keys; this is the default without --prune')
      .option('--prune', 'with --prefix or --all: also delete the keys that the file does not have')
      .option('--skip-hash-check', "accept etcd's file member/snap/db, which has no checksum");
    addPlanOptions(parser);
  },
  async run(invocation, [file], options) {
    const named = parseScope(invocation, options);
    if (options.prune && named === null)
      throw new UsageError('--prune needs --prefix PREFIX or --all');
    const scope = named ?? ALL_KEYS;
    const entries = await readImportFile(invocation, file, scope, options);
    // A failed program in a pipe leaves an empty input, for which --prune would delete everything.
    if (entries.every(hasLease))
      throw new PreconditionFailed(
        'the file has no such key without a lease. Check the file and the prefix',
      );
    const plan = options.prune
      ? await planState(invocation, scope, entries)
      : await planSteps(invocation, stepsToCreate(entries), /* overwrite */ true);
    return runPlan(invocation, plan, options);
  },
};
