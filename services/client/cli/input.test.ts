/** The command ignores no option, and prints no password and no control character of a user. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RequestKind } from '#core/envelope/frames.js';
import { Relevo, RelevoError } from '#library/index.js';
import { AgreeingServer } from '#library/testing/library-methods.js';
import { readHistory, saveHistory } from './prompt/history.js';
import { OPTION_SCOPES } from './option-scopes.js';
import { Printer } from './output/printer.js';
import { OUTPUT_FORMATS } from './settings.js';
import { TestWorld } from './testing/test-world.js';

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
});

afterEach(() => world.close());

const run = (line: string) => world.run(...line.split(' '));

test.each([
  ['--request-id 7:1 auth enable', 'no effect'],
  ['--key64 lock YQ==', 'no effect'],
  ['--value64 user add ada YQ==', 'no effect'],
  ['lease revoke 1 --id 2', 'no effect'],
  ['lease grant 5s --once', 'no effect'],
  ['lease list --keys', 'no effect'],
  ['role remove a --prefix', 'no effect'],
  ['member remove ada --wait 1s', 'no effect'],
  ['del --prefix a --prefix b', 'only once'],
  ['ls --count --limit 1', 'cannot be used with'],
  ['inspect --follow --snapshot', 'cannot be used with'],
  ['set name Ada Lovelace', "quotes around it:\n  set name 'Ada Lovelace'\n"],
  ['put a a a --ttl 5s', "\n  put a 'a a' --ttl 5s\n"],
  ['del first name', "\n  del 'first name'\n"],
  ['incr page views 2', 'quotes around it\n'],
  ['set a b --user root secret', 'quotes around it\n'],
  ['cas name Ada Ada Lovelace', 'quotes around it'],
  ['role add night shift', 'quotes around it'],
  ['cluster now', 'too many arguments'],
  ['user add ada:secret', 'not a colon'],
  ['--request-id 7:46744073709551615 set a 1', '--request-id'],
])('%s is refused', async (line, text) => {
  const { exit, err } = await run(line);
  expect([exit, err, world.node.requests]).toEqual([2, expect.stringContaining(text), []]);
});

test('a port as the first argument selects that node', async () => {
  expect(await run('6788 set 1 1')).toMatchObject({ exit: 0 });
  expect(world.dialled).toEqual(['127.0.0.1:6788']);
});

test('a script refuses an option that its lines would not get', async () => {
  await expect(run('--key64')).rejects.toThrow('no effect');
});

const WRITES = OPTION_SCOPES.find(({ flag }) => flag === '--request-id')?.usedBy.split(', ') ?? [];

test.each(WRITES)('%s sends its --request-id', async (command) => {
  const server = new AgreeingServer();
  world.connect = () => Relevo.over(server, ['server']);
  // Exactly one of these has the right number of arguments, or two if one is optional.
  for (const args of ['', ' 1', ' 1 1', ' 1 read 1'])
    await run(`--request-id 7:9 ${command}${args}`);
  const writes = server.sent.filter(({ kind }) => kind === RequestKind.write);
  expect(new Set(writes.map(({ session, sequence }) => `${session}:${sequence}`))).toEqual(
    new Set(['7:9']),
  );
});

const WITH_PASSWORD = [
  '--user root:hunter2 set a b',
  '--user=root:hunter2 set a b',
  '--user hunter2 get a',
  '--user root hunter2 get a',
  '--password=hunter2 get a',
  '--endpoints https://root:hunter2@a:1 get a',
  'user add ada hunter2',
  'user add ada -hunter2',
  'user -o json password ada hunter2',
  'auth enable hunter2',
];

test.each([...WITH_PASSWORD, 'set a \x9b'])('the error of %j is safe to show', async (line) => {
  world.connect = () => Promise.reject(new RelevoError('timeout', 'unknown', 'no answer', '7:9'));
  const { err } = await run(line);
  expect(err).not.toMatch(/^$|hunter2|\x9b/);
});

test('the history file gets no password', () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-history-'));
  saveHistory(join(folder, 'history'), ['user list', ...WITH_PASSWORD]);
  const saved = readHistory(join(folder, 'history'));
  rmSync(folder, { recursive: true });
  expect(saved).toEqual(['user list']);
});

const HOSTILE = 'a\x1b[31m\r\x7f\x9b\u202e\u2028\u{e0001}';
const CONTROL = /[^\P{C}\n\t]|\u2028/u;

test.each(OUTPUT_FORMATS)(
  'the printer escapes all text in the form %s, but not its own colours',
  async (form) => {
    world.isTerminal = true;
    const print = new Printer(form, world);
    const { out, err } = await world.catching(() => {
      print.line(print.colors.dim(HOSTILE) + HOSTILE);
      print.note(HOSTILE);
      print.json({ [HOSTILE]: HOSTILE });
      print.table(['A'], [[`${HOSTILE}\nforged`]]);
      print.aligned(['A'], [[`${HOSTILE}\nforged`]]);
      return Promise.resolve(0);
    });
    expect(out).toContain('\x1b[2m');
    expect(out).not.toContain('\nforged');
    expect(out.replaceAll('\x1b[2m', '').replaceAll('\x1b[22m', '') + err).not.toMatch(CONTROL);
  },
);

test.each([HOSTILE, `get ${HOSTILE}`])(
  'an unknown command or key is shown without control characters: %j',
  async (line) => {
    const { err } = await run(line);
    expect(err).toContain('[31m');
    expect(err).not.toMatch(CONTROL);
  },
);

test('escaped JSON still has the exact value', async () => {
  await world.run('set', 'a', HOSTILE);
  const { out } = await run('get a -o json');
  expect(out).not.toMatch(CONTROL);
  expect(JSON.parse(out)).toMatchObject({ value: HOSTILE });
});

test('an error of the library or of a proxy is one line without control characters', () => {
  expect(new RelevoError('invalid', 'refused', `${HOSTILE}\n`).message).toMatch(/^[ -~]+$/);
});
