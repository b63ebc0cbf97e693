/** The interface of a command. The files in `commands/` implement it, and `run-command.ts` registers them. */
import { existsSync } from 'node:fs';
import type { Command as Parser } from 'commander';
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
  /** A line that works as it stands in a new cluster, and what it does. Shown by `help` at the prompt. */
  readonly example?: readonly [line: string, does: string];
  /** What completion offers for the first argument, if anything. */
  readonly completes?: 'key' | 'node';
  /** Makes the command fail before its timeout if the cluster has no majority. It suits short commands. */
  readonly failsFast?: true;
  /** The names of the nodes, if the program that owns the prompt knows them better than the proxy. */
  nodes?(): readonly string[];
  /** Adds the options and the help text of this command to its parser. */
  options?(parser: Parser): void;
  run(invocation: Invocation, args: Args, options: Options): Promise<ExitCode>;
}

/** The commands that take values append this to their help. */
export const VALUES_HELP = `
At the prompt, JSON needs no quotes: set k {"a": 1}. Put quotes around a value with spaces; they are not part of
the value: set k "two words". To write quotes, add another pair: set k '"quoted"'.
In a shell, put the value in single quotes: relevo set k '{"a": 1}'.`;

/** Throws a UsageError if the file exists, unless the user gave `--force`. */
export function refuseExisting(file: string, force: boolean): void {
  if (!existsSync(file) || force) return;
  throw new UsageError(`${file} already exists; choose another name, or replace it with --force`);
}

/** Returns one aligned line for each command that has an example. */
export function formatExamples(commands: readonly Command[]): string {
  const examples = commands.flatMap(({ example }) => (example === undefined ? [] : [example]));
  const width = Math.max(...examples.map(([line]) => line.length));
  return examples
    .map(([line, description]) => `  ${line.padEnd(width)}   ${description}\n`)
    .join('');
}

export function findCommand(commands: readonly Command[], name = ''): Command | undefined {
  return commands.find((command) => command.name === name || command.aliases?.includes(name));
}
