/**
 * Parses the command line of `npm start`, and defines its help. `settings-check.ts` later checks the values together
 * with the environment.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { resolve } from 'node:path';
import { COMMAND_NAMES, IS_PACKAGED } from '#runtime/text/command-names.js';

export interface StartOptions {
  readonly nodes?: number;
  readonly proxies: number;
  /** An absolute path, or null if `--smoke` should use a temporary directory. */
  readonly dataDirectory: string | null;
  readonly fresh: boolean;
  readonly electionTimeout?: string | Readonly<Record<string, string>>;
  readonly smoke: boolean;
  readonly tls: boolean;
  /** If given, the cluster runs a student's rules, in a temporary directory. */
  readonly exercises?: readonly string[];
}

const DEFAULT_DATA = 'data';
const COUNT_MAX = 9;

interface Flags {
  readonly nodes?: number;
  readonly proxies: number;
  readonly data?: string;
  readonly fresh?: boolean;
  readonly election?: string | Readonly<Record<string, string>>;
  readonly smoke?: boolean;
  readonly tls?: boolean;
  readonly exercise?: readonly string[];
}

/**
 * Resolves relative paths from `directory`. For a wrong option it prints the problem with `write`, and throws a
 * CommanderError.
 */
export function parseStartOptions(
  words: readonly string[],
  directory: string,
  write: (text: string) => void,
): StartOptions {
  const program = new Command(COMMAND_NAMES.startWithFlags)
    .description('Starts a cluster and a proxy on this machine, and opens a prompt.')
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ writeErr: write })
    .addHelpText(
      'after',
      '\nAt the prompt, "help" lists the commands. docs/settings.md has all settings.',
    )
    .showHelpAfterError()
    .option('--nodes <count>', 'number of nodes, usually 1, 3 or 5 (default: 3)', parseCount)
    .option('--proxies <count>', 'number of proxies', parseCount, 1)
    .option('--data <directory>', 'directory for data and logs (default: ./data)')
    .option('--fresh', 'delete the data of earlier runs first')
    .option(
      '--election <times>',
      'election timeout, for all nodes (300-600ms) or for each (6787=10s,6788=30s)',
      parseElectionTimes,
    )
    .option('--tls', 'use TLS for all connections, with new certificates')
    .option('--smoke', 'test: kill the leader under load, check the data, and stop');
  if (!IS_PACKAGED) {
    const help = 'run your rules on temporary data: names of exercises, their files, or all';
    program.addOption(
      new Option('--exercise <names...>', help).conflicts(['data', 'fresh', 'smoke']),
    );
  }
  program.parse([...words], { from: 'user' });
  const { nodes, proxies, data, fresh, election, smoke, tls, exercise } = program.opts<Flags>();
  return {
    ...(nodes === undefined ? {} : { nodes }),
    ...(election === undefined ? {} : { electionTimeout: election }),
    ...(exercise === undefined ? {} : { exercises: exercise }),
    proxies,
    dataDirectory:
      data === undefined && smoke === true ? null : resolve(directory, data ?? DEFAULT_DATA),
    fresh: fresh === true,
    smoke: smoke === true,
    tls: tls === true,
  };
}

/** Parses `node=time` pairs. Invalid parts are kept without a time, so that the check of all settings reports them. */
function parseElectionTimes(text: string): string | Readonly<Record<string, string>> {
  if (!text.includes('=')) return text;
  const times: Record<string, string> = {};
  for (const part of text.split(',').map((each) => each.trim())) {
    const equals = part.indexOf('=');
    const node = part.slice(0, Math.max(0, equals)).trim();
    const time = part.slice(equals + 1).trim();
    if (node === '' || time === '') times[part.replace('=', '')] = '';
    // Use the whole text as the key, so that a repeated node is reported as an error.
    else if (node in times) times[part] = time;
    else times[node] = time;
  }
  return times;
}

function parseCount(text: string): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= 1 && count <= COUNT_MAX) return count;
  throw new InvalidArgumentError(`Expected a number from 1 to ${COUNT_MAX}.`);
}
