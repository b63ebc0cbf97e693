/** The interface of a command. The files in `commands/` implement it, and `run-command.ts` registers them. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Command as Parser } from 'commander';
import { CHANGED_FILES, IDENTITY, isEssentialName } from '#core/storage/index.js';
import { LOCK_FILES } from '#runtime/lifecycle/lock/record.js';
import type { ServiceState } from './cluster/services.js';
import type { Invocation } from './invocation.js';
import { UsageError, type ExitCode } from './exit-code.js';

/**
 * `Args` and `Options` are what commander has parsed and checked, so they must match `usage` and `options`. An option
 * that the user did not give is missing, unless it has a default.
 */
export interface Command<Args = unknown[], Options = object> {
  readonly name: string;
  /** The table in `commands/index.ts` adds them. */
  readonly aliases?: readonly string[];
  /** The arguments in commander's notation, for example `<key> [value]`. */
  readonly usage: string;
  readonly summary: string;
  /** What completion offers for the first argument: keys, nodes, or the nodes and proxies in these states. */
  readonly completes?: 'key' | 'node' | readonly ServiceState[];
  /** If true, the command fails before its timeout when the cluster has no majority. This suits short commands. */
  readonly failsFast?: true | ((options: Readonly<Record<string, unknown>>) => boolean);
  /** If true, the command advises `--consistency stale` when only such reads work. Old data is better than none. */
  readonly savesData?: true;
  /** If true, `run` gets two lists as its arguments: the words before `--`, and those after it. */
  readonly takesProgram?: true;
  /** Adds the options and the help text of this command to its parser. */
  options?(parser: Parser): void;
  run(invocation: Invocation, args: Args, options: Options): Promise<ExitCode>;
}

/** The commands that take values append this to their help. */
export const VALUES_HELP = `
At the prompt, JSON needs no quotes: set k {"a": 1}. Put quotes around a value with spaces; they are not part of
the value: set k "two words". To write quotes, add another pair: set k '"quoted"'.
In a shell, put the value in single quotes: relevo set k '{"a": 1}'.`;

/** The advice for a command with too many arguments. */
export const QUOTES_ADVICE = 'if an argument has spaces, put quotes around it';

/** Whether a node may read, overwrite or remove a file with this path. */
function mayBelongToNode(file: string): boolean {
  const name = basename(file);
  // For these files, the name alone decides, because links can put the folders of a node anywhere.
  if (isEssentialName(name) || LOCK_FILES.test(name)) return true;
  const hasIdentity = (folder: string) => existsSync(join(dirname(file), folder, IDENTITY));
  return CHANGED_FILES.test(name) && ['.', '..'].some(hasIdentity);
}

/** Throws a UsageError if the file may belong to a node, or if it exists and the user did not give `--force`. */
export function refuseExisting(file: string, force: boolean): void {
  const exists = existsSync(file);
  if (mayBelongToNode(file) || (exists && mayBelongToNode(realpathSync.native(file))))
    throw new UsageError(`${file} may be a file of a node; choose another name`);
  if (exists && !force)
    throw new UsageError(`${file} already exists; choose another name, or replace it with --force`);
}

/**
 * Throws a UsageError for an argument that was not UTF-8. Node.js replaces each invalid byte, so different keys, names
 * or passwords would become equal.
 */
export function requireUtf8(text: string): void {
  if (!text.includes('\ufffd')) return;
  throw new UsageError(
    'an argument is not UTF-8; for such a key or value, use --key64 or --value64',
  );
}

export function findCommand(commands: readonly Command[], name = ''): Command | undefined {
  return commands.find((command) => command.name === name || command.aliases?.includes(name));
}
