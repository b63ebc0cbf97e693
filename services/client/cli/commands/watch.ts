/** `relevo watch` prints each change of the keys with a prefix exactly once, also across a failover. */
import { Option } from 'commander';
import type { Change } from '#library/index.js';
import { toPutChange } from '#library/pairs.js';
import { NO_LIMIT, readPages } from '../pages.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { changeJson } from '../output/results.js';
import { momentOption, NEWEST_REVISION, resolveStart, type Moment } from '../moment.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';

export const watch: Command<[string?], { from?: Moment; count?: number; current?: true }> = {
  name: 'watch',
  usage: '[prefix]',
  summary: 'show every change until you press Ctrl+C; it continues after a failover',
  completes: 'key',
  options(parser) {
    parser
      .addOption(new Option('--current', 'begin with the current values').conflicts('from'))
      .addOption(momentOption('--from', 'begin with the changes of an earlier revision or time'))
      .option('--count <changes>', 'stop after this number of changes', parseWholeNumber);
  },
  async run(invocation, [argument = ''], options) {
    const { from: moment = NEWEST_REVISION, count = Infinity, current } = options;
    const prefix = invocation.key(argument);
    const from = current
      ? (await printValues(invocation, prefix)) + 1
      : await resolveStart(invocation, moment);
    if (count === 0) return ExitCode.ok;
    let remaining = count;
    const client = await invocation.client();
    let hasStarted = false;
    const watcher = client.watch({ prefix }, { from, signal: invocation.signal });
    for await (const { revision, changes } of watcher) {
      if (!hasStarted && invocation.print.isInteractive)
        invocation.print.line(invocation.print.colors.dim(`changes after rev ${revision}`));
      hasStarted = true;
      invocation.proxyWarning.check();
      for (const change of changes) {
        printChange(invocation, change);
        remaining -= 1;
        if (remaining === 0) return ExitCode.ok;
      }
    }
    return ExitCode.interrupted;
  },
};

/** Prints each key as its last put. Returns the revision at which they were read. */
async function printValues(invocation: Invocation, prefix: Uint8Array): Promise<number> {
  const pages = readPages(
    await invocation.client(),
    { prefix },
    NO_LIMIT,
    invocation.readOptions(),
  );
  let revision = 0;
  for await (const page of pages) {
    for (const pair of page.pairs) printChange(invocation, toPutChange(pair, null));
    revision = page.revision;
    await invocation.cli.stdout.flush?.();
  }
  return revision;
}

function printChange({ print }: Invocation, change: Change): void {
  if (print.format !== 'table') {
    print.json(changeJson(change));
  } else if (change.kind === 'delete') {
    print.line(`${change.revision}\tdelete\t${formatBytes(change.key)}`);
  } else {
    const { pair } = change;
    print.line(`${pair.modRevision}\tput\t${formatBytes(pair.key)}\t${formatBytes(pair.value)}`);
  }
}
