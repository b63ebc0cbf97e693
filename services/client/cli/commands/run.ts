/** `relevo run` starts a program with settings as its environment. `run/with-settings.ts` does the work. */
import { InvalidArgumentError, Option } from 'commander';
import type { Source } from '#library/settings/layers.js';
import { decodeUtf8 } from '#library/utf8.js';
import type { Command } from '../command.js';
import { UsageError } from '../exit-code.js';
import { parseSeconds } from '../option-values.js';
import { addPrefixOptions, listOption, parseSources } from '../prefix-options.js';
import { RolloutKeys } from '../run/rollout-keys.js';
import type { RunOptions } from '../run/with-settings.js';

const GRACE_SECONDS = 10;
const TRIAL_SECONDS = { withCheck: 120, without: 60 };

interface Options extends Omit<RunOptions, 'trial' | 'entry' | 'keys'> {
  readonly trial?: number;
  readonly register?: readonly [key: string, value: string];
  readonly rollout?: string;
}

export function parseUrl(text: string): URL {
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  // Commander's own error would quote the text, which may have a password.
  throw new UsageError('--check needs a URL such as http://127.0.0.1:8000/health');
}

function parseEntry(text: string): [string, string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new InvalidArgumentError('Expected KEY=VALUE, such as services/web/1=10.0.0.7:8000.');
}

export const graceOption = (): Option =>
  new Option('--grace <time>', 'how long after its own SIGTERM this command sends SIGKILL')
    .argParser(parseSeconds)
    .default(GRACE_SECONDS, `${GRACE_SECONDS}s`);

export const run: Command<[string[], string[]], Options> = {
  name: 'run',
  usage: '<prefix...>',
  summary: 'start the program after -- with the keys below the prefixes as its environment',
  completes: 'key',
  takesProgram: true,
  options(parser) {
    addPrefixOptions(parser)
      .usage('[options] <prefix...> -- <program>')
      .option('--restart', 'stop the program after a change, and start it again')
      .option(
        '--check <url>',
        'the program is healthy while this URL has a status below 400',
        parseUrl,
      )
      .option(
        '--trial <time>',
        'how long the program has to become healthy (default: 2m), or without --check must survive (default: 1m)',
        parseSeconds,
      )
      .option('--register <key=value>', 'keep this key while the program is healthy', parseEntry)
      .option('--rollout <prefix>', 'restart in turn with the replicas that name this prefix')
      .option('--cache <file>', 'save the last good settings, for an outage or a wrong change')
      .addOption(graceOption())
      .addOption(listOption('--prefer-env <name>', 'if this variable is set, keep its value'))
      .addHelpText(
        'after',
        `
Example: relevo run base/ production/ --restart -- python3 app.py
A later prefix wins, and production/db/host becomes DB_HOST.
The program gets each signal unchanged. The exit code is that of the program.
Settings are good when the check has passed for 30 s, or without a check after
the trial. With --restart, a program that fails before that gets the last good
settings back. --rollout needs --check, and includes --restart.`,
      );
  },
  async run(invocation, [prefixes, program], options) {
    if (prefixes.length === 0 || program.length === 0)
      throw new UsageError('give prefixes, then --, then a program, as in: run app/ -- env');
    if (options.cache === '') throw new UsageError('the name of the cache is empty');
    // An empty prefix is usually a variable that was not set, and would hand out all keys.
    if (prefixes.includes('')) throw new UsageError('a prefix is empty');
    const sources = parseSources(invocation, prefixes, options);
    const { check, register, rollout } = options;
    if (rollout !== undefined && check === undefined)
      throw new UsageError('--rollout needs --check, to know when a replica is back');
    const keys = rollout === undefined ? null : new RolloutKeys(rollout);
    for (const source of keys === null ? [] : sources) requireApart(source, rollout ?? '');
    // Other commands start faster without this code.
    const { Run } = await import('../run/with-settings.js');
    return new Run(invocation, sources, program, {
      ...options,
      ...(keys && { restart: true }),
      trial: options.trial ?? (check ? TRIAL_SECONDS.withCheck : TRIAL_SECONDS.without),
      entry: register
        ? { key: invocation.key(register[0]), value: Buffer.from(register[1]) }
        : null,
      keys,
    }).start();
  },
};

/** Otherwise the records of the rollout would be settings, or its members could write those. */
function requireApart({ prefix }: Source, rollout: string): void {
  const text = decodeUtf8(Buffer.from(prefix));
  if (text === null) throw new UsageError('with --rollout, each prefix must be UTF-8');
  if (text.startsWith(rollout) || rollout.startsWith(text))
    throw new UsageError(
      `--rollout ${rollout} overlaps with the settings in ${text}; choose a prefix such as rollouts/web/`,
    );
}
