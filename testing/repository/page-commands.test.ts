/** The commands on our pages mean the same in each shell into which a reader may paste them. */
import { spawnSync } from 'node:child_process';
import { hasProgram, needs } from '../jest/needs.js';
import { repositoryFiles, textOf } from './tree.js';

const BLOCK = /^ *```([\w-]*).*\n([^]*?)\n *```$/gm;
const PROGRAM =
  /^(?:\w+=\S+ )*(?:(?:\.\/)?relevo(?:-\w+)?|np[mx]|node|sudo|ssh|scp|aws|docker|etcd[cu]tl|curl|git|grep|export|openssl|systemctl|sha256sum|kill -\d) /;

/**
 * Each block for a shell, and each line of other code that begins with a known program.
 * A block that begins with `#!` is a file, which nobody pastes into a shell.
 */
function commandsOf(page: string): string[] {
  const inBlocks = [...page.matchAll(BLOCK)].flatMap(([, language = '', code = '']) => {
    if (/^(?:ba|z)?sh$|^shell$/.test(language)) return code.startsWith('#!') ? [] : [code];
    if (!['', 'console', 'text'].includes(language)) return [];
    const lines = code.split('\n').map((line) => line.replace(/^ *(?:\$ )?/, ''));
    return lines.filter((line) => PROGRAM.test(line));
  });
  const inText = [...page.replaceAll(BLOCK, '').matchAll(/`([^`]+)`/g)]
    .map(([, code = '']) => code.replaceAll(/\n */g, ' '))
    .filter((code) => PROGRAM.test(code));
  return [...inBlocks, ...inText];
}

/** What goes wrong outside of quotes, with an example. */
const UNQUOTED = [
  ['an interactive zsh has no comments', /(?:^|\s)#/, 'npm start # the cluster'],
  ['zsh refuses a pattern that matches no file', /(?<!\$)\?|\[[^\s[]/, 'curl host/readyz?verbose'],
  ['a * in an option or a remote path matches no file', /[=:]\S*\*|\bssh .*\*/, 'scp ada:*.txt .'],
  ['zsh replaces =word by the path of a program', /\s=\S/, 'relevo get =a'],
  ['zsh does not split a variable into words', /\bin \$[\w{]|\$\{[^}]*\s/, 'for a in $ALL; do'],
  ['the shell does not take this as a placeholder', /<[\w-]+>|\.\.\.|…/, 'relevo get <key>'],
] as const;

/** What also goes wrong between double quotes. */
const EXPANDED = [
  ['! repeats an earlier command', /![^\s=]/, 'relevo set a "hello!"'],
  ['zsh reads a modifier or an index after a variable', /\$\w+(?::[a-zA-Z]|\[)/, 'scp a "$to:tmp"'],
  ['zsh sets this variable itself', /\$\{?(?:HOST|USERNAME|path|status)\b/, 'rm "$HOST"'],
] as const;

function problemsInBashOrZsh(command: string): string[] {
  const quoted = /\\.|'[^']*'|"(?:\\.|[^"\\])*"/g;
  const unquoted = command.replaceAll(quoted, '_');
  const expanded = command.replaceAll(quoted, (text) => (text.startsWith('"') ? text : '_'));
  return [
    ...UNQUOTED.filter(([, pattern]) => pattern.test(unquoted)),
    ...EXPANDED.filter(([, pattern]) => pattern.test(expanded)),
  ].map(([problem]) => problem);
}

/**
 * Allows only plain words, after a program that Windows has too. PowerShell can swallow a `--` without quotes,
 * which matters if an option follows. A URL with a query needs double quotes, and must have no % or $.
 */
function worksOnWindows(line: string): boolean {
  if (/^curl(?: -X [A-Z]+)? (?:[\w./:]+|"[\w./:?=&]+")$/.test(line)) return true;
  return /^(?:np[mx]|node|docker|etcdctl|git|relevo)(?: (?:"--"|--(?!.* -)|--\w[\w-]*|\w[\w./:+-]*))*$/.test(
    line,
  );
}

const commands = repositoryFiles()
  .filter((file) => file.endsWith('.md'))
  .flatMap((page) => commandsOf(textOf(page)).map((command) => ({ page, command })));

test('commands are found in blocks, transcripts and sentences', () => {
  const page =
    '  ```sh lab=a\nls\n  ```\n```\n$ npm start\nready\n```\nRun `relevo\n  ls` on `ada`.';
  expect(commandsOf(page)).toEqual(['ls', 'npm start', 'relevo ls']);
  expect(commands.length).toBeGreaterThan(150);
});

test.each([...UNQUOTED, ...EXPANDED])('is noticed: %s', (problem, _pattern, example) => {
  expect(problemsInBashOrZsh(example)).toEqual([problem]);
  expect(problemsInBashOrZsh(`sh -c '${example}'`)).toEqual([]);
});

test('each command can be pasted into bash and zsh', () => {
  const found = commands.flatMap((each) =>
    problemsInBashOrZsh(each.command).map((problem) => ({ ...each, problem })),
  );
  expect(found).toEqual([]);
});

needs('bash', hasProgram('bash'))('bash', () => {
  const parses = (input: string): boolean => spawnSync('bash', ['-n'], { input }).status === 0;

  test('parses each command that is more than plain words', () => {
    const complex = commands.filter(({ command }) => /[^\w .,:=/-]/.test(command));
    expect(complex.filter(({ command }) => !parses(command))).toEqual([]);
    expect(parses("relevo set a it's")).toBe(false);
  });
});

test.each(['README.md', 'docs/getting-started.md'])(
  'each command of %s can also be pasted into cmd.exe and PowerShell',
  (page) => {
    const lines = commandsOf(textOf(page)).flatMap((command) => command.split('\n'));
    expect(lines).toContain('npm start');
    expect(lines.filter((line) => !worksOnWindows(line))).toEqual([]);
  },
);

test.each([
  'npm start -- --fresh',
  'npm start "--" --election ada,bob',
  'npm ci && npm test',
  'PORT=1 npm start',
  "relevo set a 'b'",
  'relevo get $KEY',
  'sudo npm start',
])('is refused for Windows: %s', (line) => {
  expect(worksOnWindows(line)).toBe(false);
});
