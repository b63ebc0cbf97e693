/** The options and arguments that `run` and `export` share: which prefixes hold settings, and how they are named. */
import { Option, type Command as Parser } from 'commander';
import { toSources, type Source } from '#library/settings/layers.js';
import { UsageError } from './exit-code.js';
import { requireSeparator } from './formats/entries.js';
import type { Invocation } from './invocation.js';

export interface PrefixOptions {
  readonly optional: readonly string[];
  readonly keepCase?: true;
  readonly allow: readonly string[];
}

/** An option that can be given several times. */
export const listOption = (flags: string, description: string): Option =>
  new Option(flags, description)
    .argParser((value, earlier: string[]) => [...earlier, value])
    .default([], 'none');

export function addPrefixOptions(parser: Parser): Parser {
  return parser
    .addOption(listOption('--optional <prefix>', 'this one of the prefixes may have no keys'))
    .option('--keep-case', 'do not write the names of variables in upper case')
    .addOption(
      listOption('--allow <name>', 'let a setting be a variable such as PATH or NODE_OPTIONS'),
    );
}

/** Throws a UsageError for a prefix without a separator, or an optional one that is not among `prefixes`. */
export function parseSources(
  invocation: Invocation,
  prefixes: readonly string[],
  { optional }: PrefixOptions,
): Source[] {
  const toKeys = (words: readonly string[]) => words.map((word) => invocation.key(word));
  const [all, optionalKeys] = [toKeys(prefixes), toKeys(optional)];
  all.forEach(requireSeparator);
  try {
    return toSources(all, optionalKeys);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
