/** `relevo run` starts a program with settings as its environment. `run/with-settings.ts` does the work. */
import { Option } from 'commander';
import type { Command } from '../command.js';
import { UsageError } from '../exit-code.js';
import { parseSeconds } from '../option-values.js';
import { addPrefixOptions, listOption, parseSources } from '../prefix-options.js';
import type { RunOptions } from '../run/with-settings.js';

const GRACE_SECONDS = 10;

export const graceOption = (): Option =>
  new Option('--grace <time>', 'how long after its own SIGTERM this command sends SIGKILL')
    .argParser(parseSeconds)
    .default(GRACE_SECONDS, `${GRACE_SECONDS}s`);

export const run: Command<[string[], string[]], RunOptions> = {
  name: 'run',
  usage: '<prefix...>',
  summary: 'start the program after -- with the keys below the prefixes as its environment',
  completes: 'key',
  takesProgram: true,
  options(parser) {
    addPrefixOptions(parser)
      .usage('[options] <prefix...> -- <program>')
      .option('--restart', 'stop the program after a change, and start it again')
      .option('--cache <file>', 'save the last good settings, and start from them in an outage')
      .addOption(graceOption())
      .addOption(listOption('--prefer-env <name>', 'if this variable is set, keep its value'))
      .addHelpText(
        'after',
        `
Example: relevo run base/ production/ --restart -- python3 app.py
A later prefix wins, and production/db/host becomes DB_HOST.
The program gets each signal unchanged. The exit code is that of the program.
If it fails within 10 s of a restart, it gets its previous settings back.`,
      );
  },
  async run(invocation, [prefixes, program], options) {
    if (prefixes.length === 0 || program.length === 0)
      throw new UsageError('give prefixes, then --, then a program, as in: run app/ -- env');
    if (options.cache === '') throw new UsageError('the name of the cache is empty');
    // An empty prefix is usually a variable that was not set, and would hand out all keys.
    if (prefixes.includes('')) throw new UsageError('a prefix is empty');
    const sources = parseSources(invocation, prefixes, options);
    // Other commands start faster without this code.
    const { Run } = await import('../run/with-settings.js');
    return new Run(invocation, sources, options).start(program);
  },
};
