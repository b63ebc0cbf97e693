/** `relevo del` deletes one key, or all keys with a prefix in one revision. */
import type { KeySelector } from '../../index.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Command } from '../command.js';
import { reportWritten, reportMissing } from '../output/results.js';

export const del: Command<[string?], { prefix?: string }> = {
  name: 'del',
  aliases: ['delete'],
  usage: '[key]',
  summary: 'delete a key, or all keys with a prefix; exit code 1 if there were none',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser.option('--prefix <prefix>', 'delete all keys that start with this text');
  },
  async run(invocation, [key], { prefix }) {
    const { selector, name } = parseSelector(invocation, key, prefix);
    const client = await invocation.client();
    const startedMs = invocation.cli.now();
    const result = await client.delete(selector, invocation.writeOptions());
    if (result.deleted === 0) return reportMissing(invocation, name);
    reportWritten(invocation, `deleted ${result.deleted}`, result, startedMs, {
      deleted: result.deleted,
    });
    return ExitCode.ok;
  },
};

/** Returns the keys to delete, and their name for messages. Exactly one of `key` and `prefix` must be given. */
function parseSelector(
  invocation: Invocation,
  key: string | undefined,
  prefix: string | undefined,
): { selector: KeySelector; name: string } {
  if (prefix !== undefined && key === undefined) {
    // An empty prefix would delete all keys. In a script, this may be just a variable that was not set.
    if (prefix === '')
      throw new UsageError('an empty --prefix would delete all keys; give a prefix');
    return { selector: { prefix: invocation.key(prefix) }, name: prefix };
  }
  if (key !== undefined && prefix === undefined)
    return { selector: { key: invocation.key(key) }, name: key };
  throw new UsageError('expected either a key or --prefix PREFIX');
}
