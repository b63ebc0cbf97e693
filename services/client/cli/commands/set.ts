/** `relevo set` writes one key, optionally with a time to live or a lease. */
import { ExitCode, UsageError } from '../exit-code.js';
import { leaseId, seconds } from '../option-values.js';
import { leaseOption, numberOption, required, VALUES_HELP, type Command } from '../command.js';
import { reportWritten } from './missing.js';

export const set: Command = {
  name: 'set',
  aliases: ['put'],
  usage: '<key> <value>',
  summary: 'write a value; - reads the value from standard input, unchanged',
  example: ['set greeting hello', 'write a key'],
  completes: 'key',
  isBrief: true,
  options(parser) {
    parser
      .option('--ttl <time>', 'delete the key after this time, such as 30s or 5m', seconds)
      .option('--lease <id>', 'delete the key when this lease ends (see: lease)', leaseId)
      .addHelpText('after', VALUES_HELP);
  },
  async run(call, args, options) {
    const key = call.key(required(args, 0));
    const value = await call.value(required(args, 1));
    const client = await call.client();
    const startedMs = call.cli.now();
    const [ttl, lease] = [numberOption(options, 'ttl'), leaseOption(options, 'lease')];
    if (ttl !== undefined && (lease !== undefined || call.settings.requestId !== null)) {
      throw new UsageError(
        '--ttl grants a new lease, so it cannot be combined with --lease or --request-id',
      );
    }
    const result = await client.put(key, value, {
      ...call.writeOptions(),
      ...(ttl === undefined ? {} : { ttl }),
      ...(lease === undefined ? {} : { lease }),
    });
    const given = result.lease ?? lease;
    reportWritten(call, 'OK', result, startedMs, given === undefined ? {} : { lease: given });
    return ExitCode.ok;
  },
};
