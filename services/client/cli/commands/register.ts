/** `relevo register` announces a service while its program runs. `run/with-registration.ts` does the work. */
import { InvalidArgumentError } from 'commander';
import type { Command } from '../command.js';
import { UsageError } from '../exit-code.js';
import { parseWholeSeconds } from '../option-values.js';
import type { RegisterOptions } from '../run/with-registration.js';
import { graceOption } from './run.js';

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
The key comes back after an outage. It goes before the program gets SIGTERM,
SIGINT or SIGQUIT. The exit code is that of the program.`,
      );
  },
  async run(invocation, [[key, value, ...others], program], options) {
    if (key === undefined || value === undefined || others.length > 0 || program.length === 0)
      throw new UsageError('give a key and a value, then --, then a program');
    if (key === '') throw new UsageError('the key is empty');
    const pair = [invocation.key(key), await invocation.value(value)] as const;
    // Other commands start faster without this code.
    const { runRegistered } = await import('../run/with-registration.js');
    return runRegistered(invocation, pair, program, options);
  },
};

function parseUrl(text: string): URL {
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  throw new InvalidArgumentError('Expected a URL such as http://127.0.0.1:8000/health.');
}
