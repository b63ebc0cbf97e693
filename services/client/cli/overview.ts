/** Formats the first page of the help: the commands in groups, with a line for each. `help all` has the rest. */
import { Help } from 'commander';
import { GROUPS, type CommandGroup } from './commands/index.js';

const COLUMNS = 80;
const EXAMPLE_COLUMNS = 30;
const MORE = 'help COMMAND explains one command. help all lists all options and exit codes.';

/** Returns the text of `--help`. `program` is the command as the user types it. */
export function formatShellOverview(program: string): string {
  return [
    `Usage: ${program} [options] [command]    (no command: a prompt)`,
    '',
    ...GROUPS.map((group) => (group.isForPrompt ? formatNames(group) : formatGroup(group))),
    '',
    'Common options: --endpoints HOST:PORT, --user NAME:PASSWORD, -o json',
    `${MORE}\n`,
  ].join('\n');
}

/** The first steps come last, because a small terminal shows only the end. */
export function formatPromptOverview(): string {
  return [
    ...GROUPS.map((group) => `${formatGroup(group)}\n`),
    'Begin with: set city Rome | get city | cluster | inspect leader',
    MORE,
    'To leave, type exit.\n',
  ].join('\n');
}

function formatGroup({ title, rows }: CommandGroup): string {
  const lines = rows.map(
    ([{ name }, words, does]) => `  ${`${name} ${words}`.padEnd(EXAMPLE_COLUMNS)} ${does}`,
  );
  return [`${title}:`, ...lines].join('\n');
}

function formatNames({ title, rows }: CommandGroup): string {
  const text = `${title}: ${rows.map(([{ name }]) => name).join(', ')}`;
  return new Help().boxWrap(text, COLUMNS - 3).replaceAll('\n', '\n  ');
}
