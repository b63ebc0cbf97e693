/** `relevo get` reads the value of one key, now or at an earlier revision. */
import type { Pair } from '#library/index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import {
  momentOption,
  NEWEST_REVISION,
  parseMoment,
  resolveMoment,
  type Moment,
} from '../moment.js';
import type { Command } from '../command.js';
import { pairJson, reportMissing } from '../output/results.js';
import { formatSource } from '../output/source.js';
import { describeTimesLeft, ENDED } from '../output/time-left.js';

export const get: Command<[string], { rev?: Moment; minRev?: Moment }> = {
  name: 'get',
  usage: '<key>',
  summary: 'read a value; exit code 1 if the key does not exist',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .addOption(momentOption('--rev', 'read the value at this revision or time'))
      .option(
        '--min-rev <moment>',
        'read data that is at least as new as this revision or time',
        parseMoment,
      );
  },
  async run(invocation, [argument], { rev = NEWEST_REVISION, minRev = 0 }) {
    const key = invocation.key(argument);
    const client = await invocation.client();
    const revision = await resolveMoment(invocation, rev);
    const minRevision = await resolveMoment(invocation, minRev);
    const options = { ...invocation.readOptions(), revision, minRevision };
    const { pair, ...metadata } = await client.getWithMeta(key, options);
    if (pair === null) return reportMissing(invocation, argument, metadata);
    if (invocation.print.isJson)
      invocation.print.json({ found: true, ...pairJson(pair), ...metadata });
    else {
      // An old version has no remaining time.
      const times = await describeTimesLeft(
        invocation,
        rev === NEWEST_REVISION ? [pair.lease] : [],
      );
      const details = [...times.values()].map((time) =>
        time === ENDED ? 'its time has ended' : `expires in ${time}`,
      );
      reportValue(invocation, pair, await formatSource(invocation, metadata, ...details));
    }
    return ExitCode.ok;
  },
};

/** A terminal gets the value with escapes, or a mark if it is empty. A pipe gets the unchanged bytes. */
function reportValue({ print }: Invocation, { value }: Pair, source: string): void {
  if (print.isInteractive) {
    const text = value.length === 0 ? print.colors.dim('(empty value)') : formatBytes(value);
    print.line(text + print.colors.dim(source));
    return;
  }
  print.bytes(value);
  if (print.format === 'table') print.line('');
}
