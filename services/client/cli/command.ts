/** The interface of a command. The files in `commands/` implement it, and `run-command.ts` registers them. */
import { existsSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import type { Command as Parser } from 'commander';
import { isEssentialName } from '../../../core/storage/index.js';
import { LOCK_FILES } from '../../../runtime/lifecycle/lock/record.js';
import type { ServiceState } from './cluster/services.js';
import type { Invocation } from './invocation.js';
import { UsageError, type ExitCode } from './exit-code.js';

/**
 * `Args` and `Options` are what commander has parsed and checked, so they must match `usage` and `options`. An option
 * that the user did not give is missing, unless it has a default.
 */
export interface Command<Args = unknown[], Options = object> {
  readonly name: string;
  readonly aliases?: readonly string[];
  /** The arguments in commander's notation, for example `<key> [value]`. */
  readonly usage: string;
  readonly summary: string;
  /** What completion offers for the first argument: keys, nodes, or the nodes and proxies in these states. */
  readonly completes?: 'key' | 'node' | readonly ServiceState[];
  /** Makes the command fail before its timeout if the cluster has no majority. It suits short commands. */
  readonly failsFast?: true;
  /** Adds the options and the help text of this command to its parser. */
  options?(parser: Parser): void;
  run(invocation: Invocation, args: Args, options: Options): Promise<ExitCode>;
}

/** The commands that take values append this to their help. */
export const VALUES_HELP = `
At the prompt, JSON needs no quotes: set k {"a": 1}. Put quotes around a value with spaces; they are not part of
the value: set k "two words". To write quotes, add another pair: set k '"quoted"'.
In a shell, put the value in single quotes: relevo set k '{"a": 1}'.`;

/** Throws a UsageError if the file exists, unless the user gave `--force` and it is not a file of a node. */
export function refuseExisting(file: string, force: boolean): void {
  if (!existsSync(file)) return;
  // The name decides, and not the folder, because links can put the folders of a node anywhere.
  const names = [basename(file), basename(realpathSync.native(file))];
  if (names.some((name) => isEssentialName(name) || LOCK_FILES.test(name)))
    throw new UsageError(`${file} may be a file of a node; choose another name`);
  if (!force)
    throw new UsageError(`${file} already exists; choose another name, or replace it with --force`);
}

/** Node replaces each byte that is not UTF-8, so different keys, names or passwords would be equal. Throws a UsageError. */
export function requireUtf8(text: string): void {
  if (!text.includes('\ufffd')) return;
  throw new UsageError(
    'an argument is not UTF-8; for such a key or value, use --key64 or --value64',
  );
}

export function findCommand(commands: readonly Command[], name = ''): Command | undefined {
  return commands.find((command) => command.name === name || command.aliases?.includes(name));
}
