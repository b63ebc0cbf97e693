/** `relevo read-only` closes and opens the whole cluster for writes, for example while its data moves. */
import type { Command } from '../command.js';
import { ExitCode, UsageError } from '../exit-code.js';

export const readOnly: Command<[string?]> = {
  name: 'read-only',
  usage: '[on|off]',
  summary:
    'close the whole cluster for writes and expiries, open it again, or show which it is; reads and renewals go on',
  async run(invocation, [wanted]) {
    if (wanted !== undefined && wanted !== 'on' && wanted !== 'off')
      throw new UsageError('write: read-only on, read-only off, or read-only alone for the state');
    const { cluster } = await invocation.client();
    const options = invocation.callOptions();
    const { isReadOnly, revision } = await (wanted === undefined
      ? cluster.readOnly(options)
      : cluster.setReadOnly(wanted === 'on', options));

    const { print } = invocation;
    if (print.isJson) print.json({ readOnly: isReadOnly, revision });
    else if (!print.isInteractive) print.table([], [[isReadOnly ? 'on' : 'off', String(revision)]]);
    else if (isReadOnly)
      print.line(`on: the cluster accepts no writes, and stays at revision ${revision}`);
    else print.line(`off: the cluster accepts writes, and is at revision ${revision}`);
    return ExitCode.ok;
  },
};
