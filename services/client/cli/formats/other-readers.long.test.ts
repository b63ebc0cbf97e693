/** An export must mean the same to the programs that people use to read it. These tests run the real programs. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { parse as parseDotenv } from 'dotenv';
import fc from 'fast-check';
import { parse } from 'yaml';
import { hasProgram, needs } from '#testing/jest/needs.js';
import { sized } from '#testing/jest/size.js';
import { PreconditionFailed } from '../exit-code.js';
import { formatEnv } from './env-writer.js';
import { formatShell } from './shell.js';
import { nestAnyNames } from './typed-value.js';
import { formatYaml } from './yaml-writer.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-readers-'));
afterAll(() => rmSync(folder, { recursive: true }));

function run([program = '', ...words]: readonly string[], input = '') {
  const env = { PATH: process.env['PATH'], HOME: folder, LANG: 'C.UTF-8' };
  return spawnSync(program, words, { input, env, cwd: folder, encoding: 'utf8', maxBuffer: 1e9 });
}

function readJson(command: readonly string[], input?: string): unknown {
  const { status, stdout, stderr } = run(command, input);
  if (status !== 0) throw new Error(`${command[0]} has failed: ${stderr}`);
  return JSON.parse(stdout);
}

const textOf = (parts: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...parts), maxLength });

const YAML_WORDS =
  `NO no on Off y N yEs ~ null Null nULL true True tRUE = << :a :: 01234 08150 0o17 0x1F 0b1 22:22
1:2.5 1.10 1.0 1. .5 +1 -0 1e3 1E+3 e3 1_000 1,000 0_7 .inf -.Inf .NaN 2024-01-02 2024-1-2 2001-12-14T21:59:43Z
9007199254740993 0.00001 5432 -1.5 10.0.0.1 512Mi --- ... ! & *`.split(/\s/);
const yamlText = fc.oneof(
  fc.constantFrom(...YAML_WORDS),
  textOf([...Array.from('001789+-.,_:eExob')], 6),
  textOf(
    [
      ...Array.from('a1-?:#,[]{}&*!|>%@`\'"\\~=<é \t\n\r\x7f\x85\xa0\u2028\ufeff'),
      '😀',
      ': ',
      'no',
    ],
    4,
  ),
);
const { item } = fc.letrec<{ item: string }>((tie) => ({
  item: fc.oneof(
    { maxDepth: 2 },
    yamlText.map((text) => JSON.stringify(text)),
    fc.constantFrom(...'true null 0 -7 1.10 1e3 1E+3 1.5e3 1.5e-7 {} []'.split(' ')),
    fc.array(tie('item'), { maxLength: 3 }).map((items) => `[${items.join()}]`),
    fc
      .tuple(
        yamlText.filter((name) => name !== '<<'),
        tie('item'),
      )
      .map(([name, json]) => `{${JSON.stringify(name)}:${json}}`),
  ),
}));

/** Both programs fail for a date or a symbol, and for a name that is not text. */
const PYTHON = `import json, sys, yaml
def check(value):
    if isinstance(value, dict): assert all(isinstance(name, str) for name in value), value.keys()
    if isinstance(value, (dict, list)): [check(each) for each in (value.values() if isinstance(value, dict) else value)]
    return value
print(json.dumps(check(yaml.safe_load(sys.stdin))))`;
const RUBY = 'puts JSON.generate(YAML.safe_load($stdin.read))';

const YAML_READERS = [
  ['YAML 1.2', true, (yaml: string): unknown => parse(yaml)],
  ['YAML 1.1', true, (yaml: string): unknown => parse(yaml, { version: '1.1' })],
  [
    'PyYAML',
    run(['/usr/bin/python3', '-c', 'import yaml']).status === 0,
    (yaml: string) => readJson(['/usr/bin/python3', '-c', PYTHON], yaml),
  ],
  [
    'Ruby',
    hasProgram('ruby'),
    (yaml: string) => readJson(['ruby', '-ryaml', '-rjson', '-e', RUBY], yaml),
  ],
  [
    "Go's yq",
    hasProgram('yq') && run(['yq', '--version']).stdout.includes('mikefarah'),
    (yaml: string) => readJson(['yq', '--output-format=json'], yaml),
  ],
] as const;

for (const [reader, isThere, read] of YAML_READERS) {
  needs(reader, isThere)(reader, () => {
    test.each([false, true])('gets each name, value and list; ASCII: %s', (needsAscii) => {
      const texts = [...YAML_WORDS, ...fc.sample(yamlText, sized(3000, 300))];
      const long = [1022, 1024, 1025].flatMap((length) => ['n'.repeat(length), 'é'.repeat(length)]);
      // yq drops the name `<<` in each spelling.
      const names = [...texts, ...long].filter(
        (name) => name !== '' && (name !== '<<' || reader !== "Go's yq"),
      );
      const lists = fc.sample(item, sized(1500, 150)).map((json) => `[${json}]`);
      const settings = new Map([
        ...texts.map((text, at) => [`values/v${at}`, text] as const),
        ...names.map((name) => [`names/${name}`, 'x'] as const),
        ...lists.map((list, at) => [`lists/l${at}`, list] as const),
      ]);
      const got = read(formatYaml(nestAnyNames(settings), needsAscii)) as Record<
        string,
        Record<string, unknown>
      >;
      const spell = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
      expect(Object.values(got['values'] ?? {}).map(spell)).toEqual(texts);
      expect(new Set(Object.keys(got['names'] ?? {}))).toEqual(new Set(names));
      expect(Object.values(got['lists'] ?? {})).toEqual(JSON.parse(`[${lists.join()}]`));
    });
  });
}

type Variables = Record<string, string | undefined>;

const PRINT_ENVIRONMENT = ['--print', 'JSON.stringify(process.env)'];

const findNode = (major: number): string | undefined =>
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((directory) => join(directory, 'node'))
    .find((path) => existsSync(path) && run([path, '--version']).stdout.startsWith(`v${major}.`));

function readWithNode(node: string, text: string): Variables {
  writeFileSync(join(folder, 'app.env'), text);
  return readJson([node, '--env-file=app.env', ...PRINT_ENVIRONMENT]) as Variables;
}

function readWithCompose(text: string): Variables {
  writeFileSync(join(folder, 'app.env'), text);
  writeFileSync(join(folder, 'compose.yaml'), 'services: {app: {image: app, env_file: app.env}}');
  const { status, stdout } = run(['docker-compose', 'config', '--format', 'json']);
  if (status !== 0) return {};
  // The output is a Compose file again, in which `$$` means `$`.
  const config = JSON.parse(stdout.replaceAll('$$', '$')) as {
    services: { app: { environment: Variables } };
  };
  return config.services.app.environment;
}

const ENV_READERS = [
  ['dotenv', true, (text: string): Variables => parseDotenv(text)],
  ...[20, 24].map((major) => {
    const node = findNode(major);
    const read = (text: string) => readWithNode(node ?? '', text);
    return [`Node ${major}`, node !== undefined, read] as const;
  }),
  ['Compose', hasProgram('docker-compose'), readWithCompose],
] as const;

const envText = textOf(
  [...Array.from('\'\'""`\\\\$${}#= \t\n\ranr0_é\xa0\u2028'), ' #', 'export '],
  5,
);

function exportAlone(value: string, at: number) {
  const name = `V${['_', '.', '-'][at % 3]}${at}`;
  const named: string[] = [];
  const line = formatEnv(new Map([[name, value]]), false, (_, readers) => named.push(...readers));
  return { name, value, line, named };
}

function canHold(value: string): boolean {
  try {
    return exportAlone(value, 0).line !== '';
  } catch (error) {
    if (error instanceof PreconditionFailed) return false;
    throw error;
  }
}

for (const [reader, isThere, read] of ENV_READERS) {
  needs(reader, isThere)(reader, () => {
    test('gets each value of a .env, unless the export names this reader', () => {
      const all = fc.sample(envText, sized(4000, 400)).filter(canHold).map(exportAlone);
      const safe = all.filter(({ named }) => !named.some((each) => reader.startsWith(each)));
      const got = read(safe.map(({ line }) => line).join(''));
      expect(safe.filter(({ name, value }) => got[name] !== value)).toEqual([]);
      expect(safe.length).toBeGreaterThan(all.length * 0.7);
    });

    test.each(['a\rb', "it's $HOME", '\'"#', 'it\'s\n"a"', 'C:\\'])(
      'is named for %j only if it gets another value',
      (value) => {
        const { name, line, named } = exportAlone(value, 0);
        const isNamed = named.some((each) => reader.startsWith(each));
        expect(read(line)[name] !== value).toBe(isNamed);
      },
    );
  });
}

const shellText = textOf(
  [...Array.from("''\"`\\$(){}#;&|<>*~!= \t\n\r\x01\x7faé"), '$(touch run)', '$HOME'],
  6,
);

for (const shell of ['sh', 'bash', 'zsh']) {
  needs(shell, hasProgram(shell))(shell, () => {
    test('passes each value on to its programs, and runs none', () => {
      const values = fc.sample(shellText, sized(2000, 200));
      const variables = new Map(values.map((value, at) => [`V${at}`, value]));
      writeFileSync(join(folder, 'app.sh'), formatShell(variables));
      for (const load of ['. ./app.sh', 'eval "$(cat app.sh)"']) {
        const script = `${load} && test ! -e run && exec "$@"`;
        expect(
          readJson([shell, '-c', script, shell, process.execPath, ...PRINT_ENVIRONMENT]),
        ).toMatchObject(Object.fromEntries(variables));
      }
    });
  });
}
