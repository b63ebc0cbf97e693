/** `relevo set` writes one key, optionally with a time to live or a lease. */
import { ExitCode, UsageError } from '../exit-code.js';
import { parseLeaseId, parseSeconds } from '../option-values.js';
import {
  leaseOption,
  numberOption,
  requiredArgument,
  VALUES_HELP,
  type Command,
} from '../command.js';
import { reportWritten } from '../output/results.js';

export const set: Command = {
  name: 'set',
  aliases: ['put'],
  usage: '<key> <value>',
  summary: 'write a value; - reads the value from standard input, unchanged',
  example: ['set greeting hello', 'write a key'],
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--ttl <time>', 'delete the key after this time, such as 30s or 5m', parseSeconds)
      .option('--lease <id>', 'delete the key when this lease ends (see: lease)', parseLeaseId)
      .addHelpText('after', VALUES_HELP);
  },
  async run(invocation, args, options) {
    const key = invocation.key(requiredArgument(args, 0));
    const value = await invocation.value(requiredArgument(args, 1));
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    const [ttl, lease] = [numberOption(options, 'ttl'), leaseOption(options, 'lease')];
    if (ttl !== undefined && (lease !== undefined || invocation.settings.requestId !== null)) {
      throw new UsageError(
        '--ttl grants a new lease, so it cannot be combined with --lease or --request-id',
      );
    }
    const result = await client.put(key, value, {
      ...invocation.writeOptions(),
      ...(ttl === undefined ? {} : { ttl }),
      ...(lease === undefined ? {} : { lease }),
    });
    const attachedLease = result.lease ?? lease;
    reportWritten(
      invocation,
      'OK',
      result,
      startedMs,
      attachedLease === undefined ? {} : { lease: attachedLease },
    );
    return ExitCode.ok;
  },
};
