/** `relevo import` writes the keys of a file to the running cluster. It checks the whole file first. */
import type { Command } from '../command.js';
import { UsageError } from '../exit-code.js';
import { readImportFile } from '../undo/import-file.js';
import { planPuts, planState } from '../undo/plan.js';
import { addPlanOptions, runPlan, type PlanOptions } from '../undo/run-plan.js';

export const importKeys: Command<[string], PlanOptions & { prefix?: string; prune?: true }> = {
  name: 'import',
  usage: '<file>',
  summary:
    'write the keys of an export, keys.txt, a backup, or etcdctl get -w json; - is standard input',
  options(parser) {
    parser
      .option('--prefix <prefix>', 'take only the keys that start with this text')
      .option('--prune', 'also delete the keys with that prefix which the file does not have');
    addPlanOptions(parser);
  },
  async run(invocation, [file], options) {
    if (options.prune && options.prefix === undefined) {
      throw new UsageError("--prune needs --prefix; --prefix '' means all keys");
    }
    const prefix = invocation.key(options.prefix ?? '');
    const entries = await readImportFile(invocation, file, prefix, options.prune === true);
    const plan = options.prune
      ? await planState(invocation, prefix, entries)
      : await planPuts(invocation, entries);
    return runPlan(invocation, plan, { prefix, resume: 'the same command' }, options);
  },
};
