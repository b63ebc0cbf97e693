/**
 * Builds a command whose first argument is an action, such as `user add NAME`, from a table of its actions. The help
 * text and the check of the argument count are derived from that table.
 */
import type { Command as Parser } from 'commander';
import type { Invocation } from './invocation.js';
import { UsageError, type ExitCode } from './exit-code.js';
import { QUOTES_ADVICE, type Command } from './command.js';

/** Maps the name of each action to its usage, such as `NAME [HOST]`, and to the function that runs it. */
export type Actions<Run> = Readonly<Record<string, readonly [usage: string, run: Run]>>;

interface ParserSetup {
  readonly help: string;
  readonly options?: (parser: Parser) => unknown;
}

/** Creates the command `name`. `dispatch` gets the chosen action after the number of its arguments was checked. */
export function withSubcommands<Run, Options>(
  name: string,
  summary: string,
  actions: Actions<Run>,
  dispatch: (
    run: Run,
    invocation: Invocation,
    words: string[],
    options: Options,
  ) => Promise<ExitCode>,
  { help, options }: ParserSetup,
): Command<[string, string[]], Options> {
  const usages = Object.entries(actions)
    .map(([action, [usage]]) => `${action} ${usage}`.trim())
    .join(', ');
  return {
    name,
    usage: '<action> [args...]',
    summary: `${summary}: ${usages}`,
    options(parser) {
      options?.(parser);
      parser.addHelpText('after', help);
    },
    run(invocation, [action, words], given) {
      const entry = Object.hasOwn(actions, action) ? actions[action] : undefined;
      if (entry === undefined)
        throw new UsageError(`there is no "${name} ${action}"; use ${usages}`);
      const [usage, run] = entry;
      const expected = usage.split(' ').filter((word) => word !== '');
      const requiredCount = expected.filter((word) => !word.startsWith('[')).length;
      if (words.length < requiredCount || words.length > expected.length) {
        const advice = usage !== '' && words.length > expected.length ? `; ${QUOTES_ADVICE}` : '';
        throw new UsageError(`expected ${`${name} ${action} ${usage}`.trim()}${advice}`);
      }
      return dispatch(run, invocation, words, given);
    },
  };
}
