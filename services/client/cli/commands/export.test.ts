/** Files for programs. import.test.ts has the way back, and formats/other-readers.long.test.ts the other readers. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { RelevoClient } from '#library/index.js';
import { posixTest } from '#testing/jest/needs.js';
import { splitWords } from '../prompt/shell-words.js';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;
let client: RelevoClient;
let interrupt: AbortController;

beforeEach(async () => {
  world = new TestWorld();
  interrupt = new AbortController();
  client = await world.connect(['memory'], {});
  fs.mkdirSync(world.planDirectory);
});
afterEach(() => {
  interrupt.abort();
  return world.close();
});

const run = (line: string, ...words: string[]) =>
  world.runUntil(interrupt.signal, ...splitWords(line), ...words);
const at = (name: string): string => join(world.planDirectory, name);
const read = (name: string): string =>
  fs.existsSync(at(name)) ? fs.readFileSync(at(name), 'utf8') : '';

async function put(settings: Record<string, string>): Promise<void> {
  for (const [key, value] of Object.entries(settings)) await client.put(key, value);
}

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await pause(5, undefined, { signal: interrupt.signal });
}

test.each([
  ['json', '{\n  "db/port": "2",\n  "hosts": "[1.10]",\n  "tag": "1.10"\n}\n'],
  [
    'nested-json',
    '{\n  "db": {\n    "port": 2\n  },\n  "hosts": [\n    1.10\n  ],\n  "tag": "1.10"\n}\n',
  ],
  ['yaml', 'db:\n  port: 2\nhosts:\n  - 1.10\ntag: "1.10"\n'],
  ['shell', "export DB_PORT='2'\nexport TAG='1.10'\nexport HOSTS='[1.10]'\n"],
])('as %s, a later prefix wins', async (format, expected) => {
  await put({
    'base/db/port': '1',
    'base/tag': '1.10',
    'live/db/port': '2',
    'live/hosts': '[1.10]',
  });
  await client.put('live/tag', 'expires', { ttl: 60 });
  expect((await run(`export base/ live/ --format ${format}`)).out).toBe(expected);
});

test.each([
  ['json', '{\n  "db/host": "a",\n  "empty": "",\n  "full/": "b"\n}\n'],
  ['shell', "export DB_HOST='a'\nexport EMPTY=''\nexport FULL_='b'\n"],
])('as %s, an empty key that ends with a slash is no setting', async (format, expected) => {
  await put({ 'a/': '', 'a/db/': '', 'a/db/host': 'a', 'a/empty': '', 'a/full/': 'b', 'b/': '' });
  expect((await run(`export a/ --format ${format}`)).out).toBe(expected);
  expect((await run(`export b/ --format ${format}`)).err).toContain('no key has the prefix');
});

describe('--format docker', () => {
  test('writes each value as it is', async () => {
    await put({ 'a/db/url': ` "a" 'b' $c #d \\n `, 'a/empty': '' });
    expect((await run('export a/ --format docker')).out).toBe(
      `DB_URL= "a" 'b' $c #d \\n \nEMPTY=\n`,
    );
  });

  test.each([
    ['x', 'a\nLD_PRELOAD=b', 'has a line break'],
    ['x', 'a\r', 'has a line break'],
    ['x', 'a\0', 'zero byte'],
    ['x', 'ü'.repeat(32_767), '64 KiB'],
    ['ld_preload', 'a', '--allow'],
  ])('refuses what Docker would misread (%#)', async (name, value, problem) => {
    await put({ 'a/good': '1', [`a/${name}`]: value });
    const { out, err } = await run('export a/ --format docker');
    expect([out, err]).toEqual(['', expect.stringContaining(problem)]);
  });
});

describe('keys that expire', () => {
  test('an error and a note name the option that includes them', async () => {
    await client.put('web/1', 'a', { ttl: 60 });
    expect((await run('export web/ --format json')).err).toMatch(/expire.*add --expiring/);
    expect((await run('export web/')).err).toContain('--expiring');
    expect((await run('export web/ --expiring')).out).toMatch(/\nweb\/1 = a\n/);
    await put({ 'web/2': 'b' });
    expect((await run('export web/ --format env')).err).toContain('--expiring');
    expect(await run('export web/ --format env --expiring')).toMatchObject({
      out: '1=a\n2=b\n',
      err: '',
    });
  });

  test('an empty list is no error, but has a note', async () => {
    const { exit, out, err } = await run('export web/ --format json --expiring');
    expect([exit, out, err]).toEqual([0, '{}\n', expect.stringContaining('No key has')]);
    expect((await run('export web/ --format nginx')).out).toBe('server 127.0.0.1:1 down;\n');
  });

  test.each([
    '10.0.0.1:80; include /etc/passwd',
    '10.0.0.1:80;\nserver 10.0.0.2:80',
    '10.0.0.1:80\n10.0.0.2:80',
    'unix:/run/a.sock',
    'nowhere.example:80',
    '10.0.0.1',
    '10.0.0.256:80',
    '10.0.0.1:0',
    '10.0.0.1:65536',
    '[fe80::1%a;b]:80',
    '[1:2]:80',
    '',
    Buffer.from([0xff]),
  ])('nginx gets the other servers beside the value %j', async (value) => {
    await client.put('web/bad', value, { ttl: 60 });
    await put({ 'web/': '', 'web/1': '10.0.0.7:8000\n', 'web/2': '[fd00::7]:65535' });
    expect(await run('export web/ --format nginx')).toMatchObject({
      out: 'server 10.0.0.7:8000;\nserver [fd00::7]:65535;\n',
      err: expect.stringMatching(/^Left out: "web\/bad" .*\n$/) as string,
    });
  });
});

test('all prefixes are read at one revision', async () => {
  await put({ 'a/x': '1', 'b/y': '1' });
  const { connect } = world;
  world.connect = async (endpoints, options) => {
    const reader = await connect(endpoints, options);
    const range = reader.range.bind(reader);
    reader.range = (...args) => range(...args).finally(() => put({ 'a/x': '2', 'b/y': '2' }));
    return reader;
  };
  expect((await run('export a/ b/ --format env')).out).toBe('x=1\ny=1\n');
});

test.each(['nested-json', 'yaml'])(
  'in layers of %s, only {} yields to keys below it',
  async (format) => {
    await put({ 'a/x': '{}', 'b/x/__proto__': '1' });
    expect((await run(`export a/ b/ --format ${format}`)).out).toMatch(/^\W*x\W+__proto__\W+1\W*$/);
    await put({ 'a/x': '1' });
    expect(await run(`export a/ b/ --format ${format}`)).toMatchObject({ exit: 2, out: '' });
  },
);

test('the YAML of one prefix holds a key and the keys below it, and says so', async () => {
  await put({ 'a/w/x': '1', 'a/w/x/y': '2' });
  const { out, err } = await run('export a/ --format yaml');
  expect([out, err]).toEqual([
    'w:\n  x: 1\n  x/y: 2\n',
    expect.stringContaining('"a/w/x" has a value'),
  ]);
});

test('.env has the spelling that suits all readers, or names the key and the reader', async () => {
  await put({ 'a/A': "it's", 'a/B': '$B', 'a/C': "it's $ecret", 'a/D': 'x\ry' });
  const { exit, out, err } = await run('export a/ --format env');
  expect([exit, out]).toEqual([0, `A="it's"\nB='$B'\nC='it's $ecret'\nD="x\\ry"\n`]);
  expect(err).toMatch(/^"a\/C" .* Node and Compose .*\n"a\/D" .* but Node will .*\n$/);
  expect(err).not.toContain('ecret');
});

test('in .env, a line break after a backslash stays a line break', async () => {
  await put({ 'a/A': "it's \\\nlong" });
  expect(await run('export a/ --format env')).toMatchObject({
    out: `A="it's \\\nlong"\n`,
    err: '',
  });
});

test.each(['env', 'shell', 'json', 'nested-json', 'yaml'])(
  'as %s, a prefix without keys is an error, unless it is optional',
  async (format) => {
    await put({ 'base/a': '1' });
    const line = `export base/ typo/ --format ${format}`;
    const { exit, err } = await run(`${line} --to`, at('out'));
    expect([exit, err, read('out')]).toEqual([2, expect.stringContaining('"typo/"'), '']);
    expect((await run(`${line} --watch --to`, at('out'))).exit).toBe(2);
    expect((await run(`${line} --optional typo/`)).exit).toBe(0);
  },
);

test('a shell gets no PATH without --allow, and a terminal no control character', async () => {
  await put({ 'a/path': '\x1b' });
  expect((await run('export a/ --format shell')).err).toContain('--allow PATH');
  expect((await run('export a/ --format shell --keep-case --allow path')).out).toBe(
    "export path='\x1b'\n",
  );
  world.isTerminal = true;
  expect(await run('export a/ --format shell --allow PATH')).toMatchObject({ exit: 2, out: '' });
});

test('as shell, a name that bash keeps for itself gets a warning', async () => {
  await put({ 'a/uid': '7', 'a/gid': '7', 'a/groups': 'web' });
  const { exit, out, err } = await run('export a/ --format shell');
  expect([exit, out]).toEqual([0, "export GID='7'\nexport GROUPS='web'\nexport UID='7'\n"]);
  expect(err).toMatch(/^"a\/groups" .* bash .*\n"a\/uid" .* bash .*\n$/);
});

test.each([
  ['a/ a/', 'other than text'],
  ["a/ '' --format env", 'is empty'],
  ['a/ --format env --watch', 'needs --to'],
  ['a/ --format env -- true', 'needs --to FILE and --watch'],
  ['a/ --to /nowhere/a.env --watch --reload-timeout 1', 'needs a command'],
  ['a/ --format env --keep-case', 'only for --format shell'],
  ['a/ --to /nowhere/a.toml', 'choose one with --format'],
  ['a/ --to /nowhere/a.env --watch --rev 1', 'cannot be used with'],
  ['a/ --format env --to /dev/fd/999', 'leave out --to'],
  ['a/ --to /nowhere/identity.json', 'a file of a node'],
])('export %s is refused', async (line, problem) => {
  await put({ 'a/x': '1' });
  const { exit, out, err } = await run(`export ${line}`);
  expect([exit, out, err]).toEqual([2, '', expect.stringContaining(problem)]);
});

test('a prefix that begins with a dash follows --', async () => {
  await put({ '-a/x': '1', 'b/y': '2' });
  expect((await run('export --format env -- -a/')).out).toBe('x=1\n');
});

posixTest.each(['a.env', 'a.txt'])(
  '--to %s replaces the file behind a link, with its mode and owner',
  async (name) => {
    await put({ 'a/x': '1' });
    await run('export a/ --to', at(name));
    expect(fs.statSync(at(name)).mode & 0o777).toBe(0o600);
    fs.chmodSync(at(name), 0o664);
    if (process.getuid?.() === 0) fs.chownSync(at(name), 1234, 5678);
    fs.symlinkSync(name, at(`link-${name}`));
    const { mode, uid, gid, ino } = fs.statSync(at(name));
    await put({ 'a/x': '2' });
    expect(await run('export a/ --to', at(`link-${name}`))).toMatchObject({ exit: 0, out: '' });
    expect(read(name)).toMatch(name === 'a.env' ? /^x=2\n$/ : /\na\/x = 2\n# end\n$/);
    expect(fs.statSync(at(name))).toMatchObject({ mode, uid, gid });
    expect(fs.statSync(at(name)).ino).not.toBe(ino);
    expect(fs.readdirSync(world.planDirectory)).toHaveLength(2);
  },
);

posixTest('--to creates the file behind links, unless it may be that of a node', async () => {
  await put({ 'a/x': '1' });
  fs.mkdirSync(at('deep/etc'), { recursive: true });
  const links = { etc: 'deep/etc', 'etc/a.env': '../next', 'deep/next': 'real' };
  const wrong = { 'node.env': 'identity.json', 'circle.env': 'circle.env' };
  for (const [name, target] of Object.entries({ ...links, ...wrong }))
    fs.symlinkSync(target, at(name));
  expect([(await run('export a/ --to', at('etc/a.env'))).exit, read('deep/real')]).toEqual([
    0,
    'x=1\n',
  ]);
  expect((await run('export a/ --to', at('node.env'))).err).toContain('a file of a node');
  expect((await run('export a/ --to', at('circle.env'))).err).toContain('ELOOP');
});

describe('--watch', () => {
  let notes: string;

  function watch(line: string, file: string, script: string) {
    notes = '';
    world.stderr.write = (text) => void (notes += String(text));
    // The user's PATH may have only `node`, `npm` and `sh`.
    const text = `PATH=$(command -p getconf PATH); cd "$0"; ${script}`;
    const command = ['sh', '-c', text, world.planDirectory];
    return run(`export ${line} --watch --to`, at(file), '--', ...command);
  }

  posixTest.each(['text --expiring', 'json --expiring', 'nginx'])(
    'as %s, it follows the services until none is left, and ignores a renewal',
    async (format) => {
      const ports = (text: string): string => text.match(/(?<=10\.0\.0\.1:)\d/g)?.join('') ?? '';
      const reloads = (): string[] => read('log').split('END\n').slice(0, -1).map(ports);
      await client.put('web/a', '10.0.0.1:1', { ttl: 60 });
      const watching = watch(`web/ --format ${format}`, 'list', '{ cat list; echo END; } >>log');
      await until(() => notes.includes('up to date'));
      await client.put('web/a', '10.0.0.1:1', { ttl: 90 });
      await client.put('web/b', '10.0.0.1:2', { ttl: 60 });
      await until(() => reloads().length === 2);
      await client.delete({ prefix: 'web/' });
      await until(() => reloads().length === 3);
      expect(reloads()).toEqual(['1', '12', '']);
      interrupt.abort();
      await watching;
    },
  );

  posixTest('runs the command only when the bytes change, and outlives each failure', async () => {
    await put({ 'a/x': '1', 'b/x': '2' });
    const watching = watch(
      'a/ b/',
      'app.env',
      '[ -e log ] || { : >log; exit 7; }; cat app.env >>log',
    );
    await until(() => notes.includes('up to date'));
    expect(notes).toMatch(
      /waits for sh.\nsh has ended with 7. It runs again in 1 s.\n.* is up to date.\n$/,
    );
    await put({ 'a/x': 'hidden', 'a/y/z': 'cannot be in .env' });
    await until(() => notes.includes('the name "y/z"'));
    await client.delete('a/y/z');
    await until(() => notes.endsWith('is up to date.\n'));
    await client.delete('b/x');
    await until(() => notes.includes('has the prefix "b/"'));
    expect(read('app.env')).toBe('x=2\n');
    await put({ 'b/x': '$(touch run)' });
    await until(() => read('log').includes('touch'));
    interrupt.abort();
    expect([(await watching).exit, read('log')]).toEqual([130, "x=2\nx='$(touch run)'\n"]);
    expect(fs.existsSync(at('run'))).toBe(false);
  });

  posixTest('a slow command holds back no content, and then runs once more', async () => {
    await put({ 'a/x': '1' });
    const script = 'echo start >>log; until [ -e go ]; do sleep 0.02; done; tail -2 app.txt >>log';
    void watch('a/', 'app.txt', script);
    for (const value of ['1', '2', '3']) {
      await put({ 'a/x': value });
      await until(() => read('app.txt').includes(`a/x = ${value}`) && read('log') !== '');
    }
    fs.writeFileSync(at('go'), '');
    await until(() => read('log').split('# end').length > 2);
    expect(read('log')).toBe('start\na/x = 3\n# end\n'.repeat(2));
  });

  posixTest('a restart runs the command if it is owed, and only then', async () => {
    async function restart(script: string, isDone: () => boolean): Promise<void> {
      interrupt = new AbortController();
      const watching = watch('a/', 'app.env', script);
      await until(isDone);
      interrupt.abort();
      await watching;
    }
    await put({ 'a/x': '1' });
    await restart('echo >began; exec sleep 60', () => read('began') !== '');
    expect(notes).not.toContain('up to date');
    await restart('cat app.env >>log', () => notes.includes('up to date'));
    expect(fs.readdirSync(world.planDirectory).sort()).toEqual(['app.env', 'began', 'log']);

    // The note about this key shows that the first read is over.
    await client.put('a/expires', '', { ttl: 60 });
    interrupt = new AbortController();
    void watch('a/', 'app.env', 'cat app.env >>log');
    await until(() => notes.includes('Left out'));
    await put({ 'a/x': '2' });
    await until(() => read('log').includes('x=2') && notes.endsWith('is up to date.\n'));
    expect([read('log'), notes.split('waits for').length - 1]).toEqual(['x=1\nx=2\n', 1]);
  });

  posixTest('a command that hangs is ended, and tried again', async () => {
    await put({ 'a/x': '1' });
    void watch('a/ --reload-timeout 500ms', 'app.env', '[ -e go ] || exec sleep 60');
    await until(() => notes.includes('sh did not finish in time. It runs again in 1 s.'));
    expect(notes).toContain('sh still runs after 0.5 s');
    expect(notes).not.toContain('up to date');
    fs.writeFileSync(at('go'), '');
    await until(() => notes.endsWith('is up to date.\n'));
  });

  posixTest('a success is not "up to date" while newer settings are wrong', async () => {
    await put({ 'a/x': '1' });
    void watch('a/', 'app.env', 'until [ -e go ]; do sleep 0.02; done');
    await until(() => read('app.env') !== '');
    await put({ 'a/y/z': '' });
    await until(() => notes.includes('the name "y/z"'));
    fs.writeFileSync(at('go'), '');
    await until(() => !fs.existsSync(at('.app.env.reload')));
    expect(notes).not.toContain('up to date');
    await client.delete('a/y/z');
    await until(() => notes.endsWith('is up to date.\n'));
  });

  posixTest('tries a failed write again, without a further change', async () => {
    await put({ 'a/x': '1' });
    fs.mkdirSync(at('etc'));
    void watch('a/', 'etc/app.env', 'true');
    await until(() => read('etc/app.env') === 'x=1\n');
    fs.rmSync(at('etc'), { recursive: true });
    await put({ 'a/x': '2' });
    await until(() => notes.includes('cannot write'));
    fs.mkdirSync(at('etc'));
    await until(() => read('etc/app.env') !== '');
    expect(read('etc/app.env')).toBe('x=2\n');
  });
});
