/** Commands whose first argument is an action, such as `user add NAME`. */
import type { Command as Parser } from 'commander';
import type { Invocation } from '../invocation.js';
import { UsageError, type ExitCode } from '../exit-code.js';
import { list, required, type Options, type Command } from '../command.js';

/** What the user has typed after the action. */
export interface Words {
  readonly invocation: Invocation;
  readonly words: readonly string[];
  readonly options: Options;
}

/** By name: the arguments, with optional ones in brackets, and what it does. */
export type Actions<Run> = Readonly<Record<string, readonly [usage: string, run: Run]>>;

interface More {
  readonly help: string;
  readonly options?: (parser: Parser) => unknown;
}

export function withSubcommands<Run>(
  name: string,
  what: string,
  actions: Actions<Run>,
  carryOut: (run: Run, given: Words) => Promise<ExitCode>,
  { help, options }: More,
): Command {
  const all = Object.entries(actions)
    .map(([action, [usage]]) => `${action} ${usage}`.trim())
    .join(', ');
  return {
    name,
    usage: '<action> [args...]',
    summary: `${what}: ${all}`,
    completes: 'none',
    options(parser) {
      options?.(parser);
      parser.addHelpText('after', help);
    },
    run(invocation, args, given) {
      const action = required(args, 0);
      const known = Object.hasOwn(actions, action) ? actions[action] : undefined;
      if (known === undefined) throw new UsageError(`there is no "${name} ${action}"; use ${all}`);
      const [usage, run] = known;
      const words = list(args, 1);
      const expected = usage.split(' ').filter((word) => word !== '');
      const least = expected.filter((word) => !word.startsWith('[')).length;
      if (words.length < least || words.length > expected.length) {
        throw new UsageError(`expected ${`${name} ${action} ${usage}`.trim()}`);
      }
      return carryOut(run, { invocation, words, options: given });
    },
  };
}
