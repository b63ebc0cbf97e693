/** Generates docs/commands.md from the output of `help`, so that the page and the program always agree. */
import { GROUPS } from '#services/client/cli/command-groups.js';
import { loadCommands } from '#services/client/cli/commands/index.js';
import { Connections } from '#services/client/cli/connections.js';
import { runCommand } from '#services/client/cli/run-command.js';
import { terminalEnvironment } from '#services/client/cli/terminal.js';

const INTRODUCTION = `<!-- npm run generate writes this page from the output of help. -->

# Commands

Type a command at the prompt, or after \`relevo\` in a shell. In a clone, use \`npm run client --\` instead of \`relevo\`.`;

const terminal = terminalEnvironment();

export async function commandsPage(): Promise<string> {
  const parts = [INTRODUCTION];
  for (const { title, rows, isForPrompt } of GROUPS) {
    parts.push(`## ${title}`);
    if (isForPrompt === true) {
      const helps = await Promise.all(rows.map(([name]) => helpFor(name)));
      parts.push(codeBlock(helps.map(toListEntry).join('\n')));
      continue;
    }
    for (const [name, , summary] of rows)
      parts.push(`### ${name}: ${summary}`, codeBlock(withoutHelpOption(await helpFor(name))));
  }

  const [, options = '', , exitCodes = ''] = (await helpFor('all')).split(
    /^(?:Options|Commands|Exit codes):\n/m,
  );
  parts.push('## Common options', codeBlock(options), '## Exit codes', codeBlock(exitCodes));
  return `${parts.join('\n\n')}\n`;
}

/** Each command has `--help`, so the page lists it once, among the common options. */
const withoutHelpOption = (help: string): string =>
  help.replace(/^ {2}-h, --help .*\n/m, '').replace(/\nOptions:\n(?! )/, '');

/** The commands of the prompt are short, so they share a list. Nobody types `relevo` before them. */
const toListEntry = (help: string): string =>
  withoutHelpOption(help)
    .replace(/^Usage: relevo (\S+) \[options\]/, '$1')
    .replace('\nOptions:\n', '')
    .split('\n')
    .filter((line) => line !== '')
    .join('\n    ');

const codeBlock = (text: string): string => `\`\`\`text\n${text.trimEnd()}\n\`\`\``;

async function helpFor(name: string): Promise<string> {
  const texts: string[] = [];
  const stdout = { write: (text: string) => void texts.push(text), isTerminal: false, columns: 80 };
  const cli = { ...terminal, stdout };
  const { signal } = new AbortController();
  await runCommand(['help', name], {
    cli,
    connections: new Connections(cli),
    commands: await loadCommands(),
    signal,
    summary: '',
  });
  return texts.join('');
}
