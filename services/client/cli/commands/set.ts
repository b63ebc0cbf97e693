/** `relevo set` writes one key, optionally with a time to live or a lease. */
import type { LeaseId } from '#library/index.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { parseLeaseId, parseSeconds } from '../option-values.js';
import { VALUES_HELP, type Command } from '../command.js';
import { reportWritten } from '../output/results.js';

export const set: Command<[string, string], { ttl?: number; lease?: LeaseId }> = {
  name: 'set',
  usage: '<key> <value>',
  summary: 'write a value; - reads the value from standard input, unchanged',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--ttl <time>', 'delete the key after this time, such as 30s or 5m', parseSeconds)
      .option('--lease <id>', 'delete the key when this lease ends (see: lease)', parseLeaseId)
      .addHelpText('after', VALUES_HELP);
  },
  async run(invocation, [keyArgument, valueArgument], { ttl, lease }) {
    const key = invocation.key(keyArgument);
    const value = await invocation.value(valueArgument);
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    if (ttl !== undefined && lease !== undefined)
      throw new UsageError('--ttl cannot be combined with --lease');
    const result = await client.put(key, value, { ...invocation.writeOptions(), ttl, lease });
    await reportWritten(invocation, 'OK', result, startedMs, { lease, ttl });
    return ExitCode.ok;
  },
};
