/** Formats the first page of the help: the commands in groups, with a line for each. `help all` has the rest. */
import { Help } from 'commander';
import { GROUPS, type CommandGroup } from './commands/index.js';

const COLUMNS = 80;
const EXAMPLE_COLUMNS = 30;
const MORE_HELP = 'help COMMAND explains one command. help all lists all options and exit codes.';

/** Returns the text of `--help`. `program` is the command as the user types it. */
export function formatShellOverview(program: string): string {
  return [
    `Usage: ${program} [options] [command]    (no command: a prompt)`,
    '',
    ...GROUPS.map((group) => (group.isForPrompt ? formatNames(group) : formatGroup(group))),
    '',
    'Common options: --endpoints HOST:PORT, --user NAME[:PASSWORD], -o json',
    `${MORE_HELP}\n`,
  ].join('\n');
}

/** The first steps come last, because a small terminal shows only the end. */
export function formatPromptOverview(): string {
  return [
    ...GROUPS.map((group) => `${formatGroup(group)}\n`),
    'Begin with: set city Rome | get city | cluster | inspect leader',
    MORE_HELP,
    'To leave, type exit.\n',
  ].join('\n');
}

function formatGroup({ title, rows }: CommandGroup): string {
  const lines = rows.map(([{ name }, exampleArguments, summary]) => {
    const example = `${name} ${exampleArguments}`;
    return `  ${example.padEnd(EXAMPLE_COLUMNS)} ${summary}`;
  });
  return [`${title}:`, ...lines].join('\n');
}

function formatNames({ title, rows }: CommandGroup): string {
  const text = `${title}: ${rows.map(([{ name }]) => name).join(', ')}`;
  // The indent takes two columns, and the last column stays free.
  return new Help().boxWrap(text, COLUMNS - 3).replaceAll('\n', '\n  ');
}
