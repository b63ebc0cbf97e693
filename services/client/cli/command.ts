/**
 * Defines what a command of `relevo` is, and gives typed access to its arguments and options. Each file in `commands/`
 * implements `Command`, and `run-command.ts` registers it with the parser (commander).
 */
import { existsSync } from 'node:fs';
import type { Command as Parser } from 'commander';
import type { LeaseId } from '../index.js';
import type { Invocation } from './invocation.js';
import { UsageError, type ExitCode } from './exit-code.js';

export type Arguments = readonly (string | readonly string[] | undefined)[];
export type Options = Readonly<Record<string, unknown>>;

export interface Command {
  readonly name: string;
  readonly aliases?: readonly string[];
  /** The arguments in commander's notation, for example `<key> [value]`. */
  readonly usage: string;
  readonly summary: string;
  /** A line that works as it stands in a new cluster, and what it does. Shown by `help` at the prompt. */
  readonly example?: readonly [line: string, does: string];
  /** What completion offers for the first argument. */
  readonly completes: 'key' | 'node' | 'none';
  /**
   * Set for a command that needs a leader and ends with its answer. It fails before its timeout if the cluster has no
   * majority.
   */
  readonly failsFast?: true;
  /** The names of the nodes, if the program that owns the prompt knows them better than the proxy. */
  nodes?(): readonly string[];
  /** Adds the options and the help text of this command to its parser. */
  options?(parser: Parser): void;
  run(invocation: Invocation, args: Arguments, options: Options): Promise<ExitCode>;
}

/** The commands that take values append this to their help. */
export const VALUES_HELP = `
At the prompt, JSON needs no quotes: set k {"a": 1}. Put quotes around a value with spaces; they are not part of
the value: set k "two words". To write quotes, add another pair: set k '"quoted"'.
In a shell, put the value in single quotes: relevo set k '{"a": 1}'.`;

/** Returns a mandatory argument. Commander has already checked that it exists. */
export function requiredArgument(args: Arguments, position: number): string {
  const value = args[position];
  if (typeof value !== 'string') throw new TypeError(`argument ${position} is not text`);
  return value;
}

export function optionalArgument(args: Arguments, position: number): string | undefined {
  const value = args[position];
  return typeof value === 'string' ? value : undefined;
}

export function variadicArgument(args: Arguments, position: number): readonly string[] {
  const value = args[position];
  return typeof value === 'object' ? value : [];
}

export function numberOption(options: Options, name: string): number | undefined {
  const value = options[name];
  return typeof value === 'number' ? value : undefined;
}

export function leaseOption(options: Options, name: string): LeaseId | undefined {
  const value = options[name];
  return typeof value === 'bigint' ? value : numberOption(options, name);
}

/** Throws a UsageError if the file exists, unless the user gave `--force`. */
export function refuseExisting(file: string, { force }: Options): void {
  if (!existsSync(file) || force === true) return;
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
