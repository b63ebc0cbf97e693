/** `relevo incr` adds to a counter, and prints the sum. */
import { ExitCode, UsageError } from '../exit-code.js';
import { parseSeconds } from '../option-values.js';
import type { Command } from '../command.js';
import { reportWritten } from '../output/results.js';
import { formatSource } from '../output/source.js';

export const incr: Command<[string, string?], { ttl?: number }> = {
  name: 'incr',
  usage: '<key> [by]',
  summary: 'add a whole number (default: 1) to a key, and print the sum; a missing key counts as 0',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser.option(
      '--ttl <time>',
      'delete the key after this time, unless it expires already',
      parseSeconds,
    );
  },
  async run(invocation, [keyArgument, by = '1'], { ttl }) {
    const key = invocation.key(keyArgument);
    const add = /^[+-]?\d+$/.test(by) ? Number(by) : NaN;
    if (!Number.isSafeInteger(add))
      throw new UsageError(`"${by}" is not a whole number between -2^53 and 2^53`);
    const { print } = invocation;
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    const { written, sum } = await client.updates.modify(
      key,
      { add },
      { ...invocation.writeOptions(), ttl },
    );
    if (print.isJson) await reportWritten(invocation, 'OK', written, startedMs, { sum });
    else print.line(`${sum}${print.isInteractive ? await formatSource(invocation, written) : ''}`);
    return ExitCode.ok;
  },
};
