/** Formats the first page of the help: the commands in groups, with a line for each. `help all` has the rest. */
import { Help } from 'commander';
import { GROUPS, type CommandGroup } from './command-groups.js';

const COLUMNS = 80;
const EXAMPLE_COLUMNS = 30;
const MORE_HELP = 'help COMMAND explains one command. help all lists all options and exit codes.';
const FIRST_STEPS =
  'set get del ls watch undo cluster inspect cat probe kill start isolate heal logs'.split(' ');

/** Returns the text of `--help`. `program` is the command as the user types it. */
export function formatShellOverview(program: string): string {
  return [
    `Usage: ${program} [options] [command]    (no command: a prompt)`,
    ...GROUPS.map((group) => (group.isForPrompt ? formatNames(group) : formatGroup(group))),
    'Common options: --endpoints HOST:PORT, --user NAME[:PASSWORD], -o json',
    `${MORE_HELP}\n`,
  ].join('\n');
}

/** Returns the prompt's `help`: the commands of a first visit. It fits a terminal of 24 lines, with two prompts. */
export function formatFirstSteps(): string {
  const groups = GROUPS.map((group) => ({
    ...group,
    rows: group.rows.filter(([name]) => FIRST_STEPS.includes(name)),
  }));
  return [
    ...groups.filter(({ rows }) => rows.length > 0).map(formatGroup),
    '',
    'help more lists all commands, and help COMMAND explains one.',
    'To leave, type exit.\n',
  ].join('\n');
}

/** Returns the prompt's `help more`: a line for each command. */
export function formatPromptOverview(): string {
  return [...GROUPS.map((group) => `${formatGroup(group)}\n`), `${MORE_HELP}\n`].join('\n');
}

function formatGroup({ title, rows }: CommandGroup): string {
  const lines = rows.map(([name, exampleArguments, summary]) => {
    const example = `${name} ${exampleArguments}`;
    return `  ${example.padEnd(EXAMPLE_COLUMNS)} ${summary}`;
  });
  return [`${title}:`, ...lines].join('\n');
}

function formatNames({ title, rows }: CommandGroup): string {
  const text = `${title}: ${rows.map(([name]) => name).join(', ')}`;
  // The indent takes two columns, and the last column stays free.
  return new Help().boxWrap(text, COLUMNS - 3).replaceAll('\n', '\n  ');
}
