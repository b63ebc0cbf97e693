/** `relevo expire` gives a key a new time to live, and keeps its value. */
import { hasCode } from '#library/index.js';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import { parseArgument, parseSeconds } from '../option-values.js';
import { reportMissing, reportWritten } from '../output/results.js';

export const expire: Command<[string, string]> = {
  name: 'expire',
  usage: '<key> <time>',
  summary: 'delete a key after this time, such as 30s or 5m; exit code 1 if the key does not exist',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser.addHelpText(
      'after',
      `
get KEY shows the remaining time. For a script, get KEY -o json has expiresAt.
To make the key permanent again, set it without --ttl.`,
    );
  },
  async run(invocation, [keyArgument, time]) {
    const key = invocation.key(keyArgument);
    const ttl = parseArgument(parseSeconds, time);
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    try {
      const { written } = await client.updates.modify(
        key,
        {},
        { ...invocation.writeOptions(), ttl },
      );
      await reportWritten(invocation, 'OK', written, startedMs, { ttl });
      return ExitCode.ok;
    } catch (error) {
      if (hasCode(error, 'key-not-found')) return reportMissing(invocation, keyArgument);
      throw error;
    }
  },
};
