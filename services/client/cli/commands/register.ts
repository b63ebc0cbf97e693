/** `relevo register` announces a service while its program runs. `run/with-registration.ts` does the work. */
import type { Command } from '../command.js';
import { UsageError } from '../exit-code.js';
import { parseWholeSeconds } from '../option-values.js';
import type { RegisterOptions } from '../run/with-registration.js';
import { graceOption, parseUrl } from './run.js';

export const register: Command<[string[], string[]], RegisterOptions> = {
  name: 'register',
  usage: '<key> <value> [program...]',
  summary: 'keep a key while the program after -- runs, so that others can find the service',
  takesProgram: true,
  options(parser) {
    parser
      .usage('[options] <key> <value> -- <program>')
      .option('--check <url>', 'keep the key only while this URL has a status below 400', parseUrl)
      .option(
        '--ttl <time>',
        'if this command dies, the key ends after this time (default: 10s)',
        parseWholeSeconds,
      )
      .addOption(graceOption())
      .addHelpText(
        'after',
        `
Example: relevo register services/web/1 10.0.0.7:80 -- python3 app.py
The key comes back after an outage. It goes after three failed checks in a row,
and before the program gets SIGTERM, SIGINT or SIGQUIT. A check accepts any
certificate, unless its URL has a password. The exit code is that of the program.`,
      );
  },
  async run(invocation, [[key, value, ...others], program], options) {
    if (key === undefined || value === undefined || others.length > 0 || program.length === 0)
      throw new UsageError('give a key and a value, then --, then a program');
    if (key === '') throw new UsageError('the key is empty');
    const entry = {
      key: invocation.key(key),
      value: await invocation.value(value),
      ttl: options.ttl,
    };
    // Other commands start faster without this code.
    const { runRegistered } = await import('../run/with-registration.js');
    return runRegistered(invocation, entry, program, options);
  },
};
