/** `relevo rollout` tells whether a change of settings has arrived. `run/rollout-report.ts` does the work. */
import { Option } from 'commander';
import type { Command } from '../command.js';
import { parsePositiveNumber, parseSeconds } from '../option-values.js';
import { RolloutKeys } from '../run/rollout-keys.js';
import { reportRollout, type ReportOptions } from '../run/rollout-report.js';

const WAIT_MINUTES = 10;

export const rollout: Command<[string], ReportOptions> = {
  name: 'rollout',
  usage: '<prefix>',
  summary: 'wait until all replicas of run --rollout have the newest settings',
  completes: 'key',
  options(parser) {
    parser
      .option('--expect <count>', 'fail with fewer members than this', parsePositiveNumber, 1)
      .addOption(
        new Option('--wait <time>', 'fail after this time')
          .argParser(parseSeconds)
          .default(WAIT_MINUTES * 60, `${WAIT_MINUTES}m`),
      )
      .option('--retry', 'after a failure, try the same settings again')
      .addHelpText(
        'after',
        `
Example: relevo rollout rollouts/web/ --expect 3
It prints the members, and then a line for each event. The exit code is 0 when
all run the settings that the store has now, and 1 after a failure.
A replica that is cut off is no member, but still serves. So give --expect
before you revoke an old password.`,
      );
  },
  run: (invocation, [prefix], options) =>
    reportRollout(invocation, new RolloutKeys(prefix), options),
};
