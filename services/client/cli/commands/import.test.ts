/**
 * A team's settings go in with `import`, and come out with `export`, `ls` and `watch`.
 * undo.test.ts has the plans of an import.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { sized } from '#testing/jest/size.js';
import type { RelevoClient } from '#library/index.js';
import { splitWords } from '../prompt/shell-words.js';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;
let client: RelevoClient;

beforeEach(async () => {
  world = new TestWorld();
  client = await world.connect(['memory'], {});
});
afterEach(() => world.close());

const run = (line: string) => world.run(...splitWords(line));

function save(name: string, text: string | Buffer): string {
  const path = join(world.planDirectory, name);
  mkdirSync(world.planDirectory, { recursive: true });
  writeFileSync(path, text);
  return path;
}

const importFile = (name: string, text: string | Buffer, options = '') =>
  world.run('import', save(name, text), '--yes', ...splitWords(options));

async function state(prefix = ''): Promise<Record<string, string>> {
  const { pairs } = await client.range({ prefix });
  return Object.fromEntries(pairs.map(({ keyText, text }) => [keyText.slice(prefix.length), text]));
}

test('an import refuses to write past a proxy that is cut off, and so knows no node', async () => {
  world.cluster = { clusterId: 'relevo', servedBy: 'proxy', queued: 0, nodes: [] };
  const { connect } = world;
  world.connect = async (endpoints, options) => {
    const atNode = await connect(endpoints, options);
    Object.defineProperty(atNode.cluster, 'proxyProblem', { value: 'it is cut off' });
    return atNode;
  };
  const { exit, err } = await importFile('a.env', 'a=1');
  expect([exit, await state()]).toEqual([3, {}]);
  expect(err).toContain('need the status of the cluster: it is cut off');
});

const LONG = '12345678901234567890';
const ALIAS_BOMB = Array.from(
  { length: 12 },
  (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`,
);

test.each([
  [
    '.env.local',
    'export A = "x\\ny" # note\n\n #note\nB=$A #note\nC: 1\nD=',
    { A: 'x\ny', B: '$A', C: '1', D: '' },
  ],
  [
    '.env',
    'A="x\r\nno name#\r\nB=1"#note\r\nB=\'\n\'\nC=`\n`',
    { A: 'x\nno name#\nB=1', B: '\n', C: '\n' },
  ],
  [
    'a.jsonc',
    '\t// note\r\n{\r\n\t// "\r\n\t"a": "http://b/*c*/", /* x\n*/ "d": [1,],\n} // end',
    { a: 'http://b/*c*/', d: '[1]' },
  ],
  ['a.json', '{"backup":{"hour":3}}', { 'backup/hour': '3' }],
  ['a', '{"export":{"format":"csv"}}', { 'export/format': 'csv' }],
  ['a.yml', '---\n# note\n---\na: 1\n---\n', { a: '1' }],
  ['a', '{"snapshot":true}', { snapshot: 'true' }],
  ['a', '{ // note\n"a": 1}', { a: '1' }],
  [
    'a.yml',
    `a: 1.10\nb: {c: 007, 1.0: no}\nd: ${LONG}`,
    { a: '1.10', 'b/c': '007', 'b/1.0': 'no', d: LONG },
  ],
  ['a.yaml', 'a:\nb: ~\nc: {}\nd: |\n  ${X}\n', { a: '', b: '~', c: '{}', d: '${X}\n' }],
  [
    'a.yaml',
    'a: [1.10, 007, no, "1", !!str 2, true, {b: }]',
    { a: '[1.10,"007","no","1","2",true,{"b":null}]' },
  ],
  [
    'a.yaml',
    'a: &a {x: 1, y: 2}\nb: {x: 3, <<: *a}',
    { 'a/x': '1', 'a/y': '2', 'b/x': '3', 'b/y': '2' },
  ],
  [
    'a.json',
    `{\n\t"count": 1.10,\n\t"b": {"<<": [${LONG}]}\n}`,
    { count: '1.10', 'b/<<': `[${LONG}]` },
  ],
  ['a', '{"header": {"title": "\\ud83d\\ude00\\/"}}', { 'header/title': '😀/' }],
  [
    'a',
    '[\n{"key":"a/","flags":0,"value":""},{"key":"a/b","flags":0,"value":"eA=="}]',
    { 'a/': '', 'a/b': 'x' },
  ],
  [
    'a.yml',
    'a: [False, TRUE, Null, ~, "False", fALSE, yes, {b: NULL}]\nb: False',
    { a: '[false,true,null,null,"False","fALSE","yes",{"b":null}]', b: 'False' },
  ],
  [
    'a.json',
    '{"a": {}, "b": {"c": null, "d": [{}, {"e": {"f": "\\u00e9"}}, [], 1E+2]}}',
    { a: '{}', 'b/c': 'null', 'b/d': '[{},{"e":{"f":"é"}},[],1E+2]' },
  ],
  [
    'a',
    '[{"LockIndex":0,"Key":"a/","Flags":0,"Value":null},{"Key":"a/b","Flags":0,"Value":"eA=="}]',
    { 'a/': '', 'a/b': 'x' },
  ],
  ['a.json', '{ // note\r "a": [\r 1,\r 2\r ]\r}\r', { a: '[1,2]' }],
  ['a.yml', '# note\ra: [1, 2]\rb: |\r  x\r', { a: '[1,2]', b: 'x\n' }],
  ['a', '# note\ra = 1\rb = 2\r', { a: '1', b: '2' }],
  [
    '.env',
    `A="{"a":1}" # note\nB="x" # or "y"\nC=it's # don't\nD={"a":1} # not "b"\nE='{"a":"b #1"}'`,
    { A: '{"a":1}', B: 'x', C: "it's", D: '{"a":1}', E: '{"a":"b #1"}' },
  ],
  [
    'a.toml',
    `a = "x\\ty" # note\nb.c = 'C:\\n'\n[d."e.f"]\ng = """\r\n1\r\n2"""\n[h]\n[__proto__]\ni = {j = true}`,
    { a: 'x\ty', 'b/c': 'C:\\n', 'd/e.f/g': '1\n2', h: '{}', '__proto__/i/j': 'true' },
  ],
  [
    'a.TOML.example',
    `a = 1.10\nb = +1_000\nc = 0o755\nd = ${LONG}\ne = 2024-01-02 03:04:05.678901+01:00\nf = -inf`,
    { a: '1.10', b: '1000', c: '493', d: LONG, e: '2024-01-02 03:04:05.678901+01:00', f: '-inf' },
  ],
  [
    'a.toml',
    'a = [+1.10, "1", false, nan, 07:30:00, [], {b.c = 0xff}]\n[[d]]\ne = 1\n[[d.f]]\n[[d]]\n[d.g]\n2 = 1\n1 = 2',
    {
      a: '[1.10,"1",false,"nan","07:30:00",[],{"b":{"c":255}}]',
      d: '[{"e":1,"f":[{}]},{"g":{"2":1,"1":2}}]',
    },
  ],
  [
    'a.properties',
    '! note\ndb.url=jdbc\\:x # y\ndb : Gr\\u00fc\\u00dfe\r\na\\ b 1,\\\r\n   2\nc\nd="é" ',
    { 'db.url': 'jdbc:x # y', db: 'Grüße', 'a b': '1,2', c: '', d: '"é" ' },
  ],
  ['a.sh', `# note\nexport A='it'\\''s\n$B'\r\n\nexport b=''`, { A: "it's\n$B", b: '' }],
  ['a.conf', '{"a": 1}', { a: '1' }],
])('imports %s with %j', async (name, text, expected) => {
  expect((await importFile(name, text)).exit).toBe(0);
  expect(await state()).toEqual(expected);
});

test.each([
  ['a.yml', 'line 3: the key a/b is also in', 'a/b: 1\na:\n  b: 2'],
  ['a.yml', 'line 2: the name "a" comes a second time', 'a: {b: 1}\na: {c: 2}'],
  ['a.yml', 'line 2: a second document', 'a: 1\n---\nb: 2'],
  ['a.yml', 'line 2: a tag', 'a: 1\nb: !Ref a'],
  ['a.yml', 'line 2: a name must be text', 'a: 1\nb: {{ port }}'],
  ['a.yml', 'line 2: ', 'a: 1\nb: "open'],
  ['a.yml', 'line 1: an alias', 'a: &a [*a]'],
  ['a.yml', 'repeat too much', [`a0: &a0 ${'x'.repeat(999)}`, ...ALIAS_BOMB].join('\n')],
  ['a.yml', 'expected an object', '- a'],
  ['a.json', 'line 2: the name "a" comes', '{"a": 1,\n"a": 2}'],
  ['a.json', 'line 3: invalid JSON', '{"a": 1, /*\n*/\nb: 2}'],
  ['a.yml', 'it has no keys', '# note'],
  ['a.json', 'surrogate', '{"a": "\\ud800"}'],
  ['a.json', 'an empty name', '{"a": 1, "": 2}'],
  ['a.json', 'add --format consul', '[{"key": "a", "value": "true"}]'],
  ['a.env', 'not UTF-8', Buffer.from('A=é', 'latin1')],
  ['a', 'add --format', 'A=1'],
  ['a.yml', 'line 2: it is not UTF-8', Buffer.from('a: 1\nb: é', 'latin1')],
  ['a.yml', 'not UTF-8', Buffer.from('\ufeffa: \ud800x', 'utf16le')],
  ['a', 'not UTF-8', Buffer.from('\ufeffa = \ud800x', 'utf16le')],
  ['a.yml', 'zero bytes', 'a: 1\nb\0:\0 \0c\0'],
  ['a.yml', 'put single quotes around it', 'a: @name@'],
  ['a.yml', 'put single quotes around it', 'a: *.log'],
  ['a.yml', 'put single quotes around it', 'a: "C:\\Users"'],
  ['a.yml', 'line 2: it has a no-break space', 'a:\n\u00a0\u00a0b: 1'],
  ['a.yml', 'line 2: it has a no-break space', 'a:\n  b:\u00a0x\n  c: 1'],
  ['a.json', 'invalid symbol U+201C', '{"a": “b”}'],
  ['a.json', 'expected an object', '[1]'],
  ['a.env', 'the file has no keys', ''],
  ['a', 'the file has no keys', ''],
  ['a.json', 'add --format json', '{"count": 3}'],
  ['a.yml', 'line 2: it begins with a byte order mark', '\ufeffa: 1\n\ufeffb: 2'],
  ['a.json', 'line 2: the key a/b is also in', '{"a/b": 1,\n"a": {"b": 2}}'],
  ['a', 'surrogate', '[{"key": "\\ud800", "flags": 0, "value": ""}]'],
  ['a.toml', 'line 2: invalid TOML', 'a = 1\nb = text'],
  ['a.toml', 'line 2: invalid TOML', 'a = 1\n[a]'],
  ['a.toml', 'line 3: the key a/b is also in', '"a/b" = 1\n[a]\nb = 2'],
  ['a.toml', 'invalid TOML', 'a = "\\ud800"'],
  ['a.toml', 'Unexpected character U+00A0', 'a\u00a0= 1'],
  ['a.toml', 'the file has no keys', '# note'],
  ['a.properties', 'the file has no keys', '# note'],
  ['a.properties', 'line 2: \\u needs four', '# \\u\na=C:\\users'],
  ['a.properties', 'line 2: the key a is also in', 'a=1\na=2'],
  ['a.properties', 'only a backslash', '\\\n# note'],
  ['a.properties', 'surrogate', 'a=\\ud800'],
  ['a.properties', 'line 2: it begins with a byte order mark', 'a=1\n\ufeffb=2'],
  ['a.properties', 'no-break space', 'a\u00a0=1'],
  ['a.properties', 'line 3: Spring', 'a=1\n#---\nspring.config.activate.on-profile=test\nb=2'],
  ['a.properties', 'not UTF-8', Buffer.from('a=é', 'latin1')],
  ['a.sh', 'line 3: expected export', 'export A=\'\n\'\nexport B="$A"'],
  ['a.pkl', 'does not read .pkl files', 'a = "1" // note'],
  ['a.ini', 'does not read .ini files', 'a = "1" ; note'],
  ['prod.env.tfvars', 'does not read .tfvars files', 'a = "1"'],
])('refuses %s with "%s"', async (name, problem, text) => {
  const { exit, err } = await importFile(name, text);
  expect(err).toContain(problem);
  expect([exit, await state()]).toEqual([2, {}]);
});

test.each([
  'PASSWORD s3cret',
  'PASS WORD=s3cret',
  'PASSWORD:s3cret',
  'PASSWORD:\nB=s3cret',
  'PASSWORD=s3cret#1',
  'PASSWORD="{"a":"s3cret #4","b":2}"',
  'PASSWORD={"a":"s3cret #4"}',
  'PASSWORD="["#s3cret"]"',
  'db/password=s3cret',
  '__proto__=s3cret',
  'A=s3cret',
])('refuses %j in a .env by its line number, and does not show it', async (line) => {
  await client.put('app/PASSWORD', 'old');
  const { exit, out, err } = await importFile(
    '.env',
    `A="1\r\n2"\n\n${line}\nZ=1`,
    '--into app/ --prune',
  );
  expect(err).toContain('.env, line 4: ');
  expect(out + err).not.toContain('s3cret');
  expect([exit, await state()]).toEqual([2, { 'app/PASSWORD': 'old' }]);
});

test.each(['consul', 'json', 'yaml', 'text'])(
  'an empty export as %s imports nothing, and cannot prune',
  async (format) => {
    const options = format === 'text' ? '' : 'app/ --optional app/';
    const text =
      format === 'consul' ? '[]\n' : (await run(`export ${options} --format ${format}`)).out;
    await client.put('a', 1);
    expect((await importFile(`a.${format}`, text)).exit).toBe(0);
    for (const scope of ['--all --prune', '--prefix app/'])
      expect((await importFile(`a.${format}`, text, scope)).exit).toBe(2);
    expect(await state()).toEqual({ a: '1' });
  },
);

test('of several files the later one wins, and a second import writes nothing', async () => {
  await client.put('app/old', 1);
  const files = [
    save('base.yaml', 'db: {host: a, port: 1}\nflag: false\nlimits: {}\nnone: {}'),
    save('staging.toml', 'flag = true\ndb.host = "b"\nlimits.cpu = 2'),
    save('local.properties', 'extra=1'),
  ];
  const deploy = () => world.run('import', ...files, '--into', 'app/', '--prune', '--yes');
  const { revision } = await client.range({ all: true });
  expect([(await deploy()).exit, (await deploy()).exit]).toEqual([0, 0]);
  expect(await state('app/')).toEqual({
    'db/host': 'b',
    'db/port': '1',
    extra: '1',
    flag: 'true',
    'limits/cpu': '2',
    none: '{}',
  });
  expect((await client.range({ all: true })).revision).toBe(revision + 1);
});

test('nothing is written if a later file is wrong, or if standard input is named twice', async () => {
  const broken = await world.run('import', save('a.env', 'A=1'), save('b.toml', 'b ='), '--yes');
  expect(broken.err).toContain('b.toml, line 1');
  world.input = Buffer.from('{"a": 1}');
  expect([broken.exit, (await run('import - - --yes')).exit, await state()]).toEqual([2, 2, {}]);
});

test('quotes in .properties stay, with a warning', async () => {
  const { err } = await importFile('a.properties', 'a=1\nb="x"');
  expect([err, await state()]).toEqual([
    expect.stringContaining('line 2: as in Java'),
    { a: '1', b: '"x"' },
  ]);
});

test('--document chooses one document of a YAML file', async () => {
  const text = '# note\n---\na: 1\n---\nb: 2\n---\nc: !Ref a';
  expect((await importFile('a.yml', text)).err).toContain('--document N, from 1 to 3');
  expect((await importFile('a.yml', text, '--document 3')).err).toContain('line 7: a tag');
  expect((await importFile('a.yml', text, '--document 4')).err).toContain('no document 4');
  expect((await importFile('.env', 'A=1', '--document 1')).err).toContain('only for YAML');
  await importFile('a.yml', text, '--document 2');
  expect(await state()).toEqual({ b: '2' });
});

test('a text export takes --into only with --prefix', async () => {
  await client.put('staging/a', 1);
  world.input = (await run('export staging/')).bytes;
  const { exit, err } = await run('import - --into app/ --yes');
  expect([exit, err]).toEqual([2, expect.stringContaining('--format json')]);
  await run('import - --prefix staging/ --into app/ --yes');
  expect(await state('app/')).toEqual({ a: '1' });
});

test('--into replaces --prefix and limits --prune, and the offered undo works', async () => {
  for (const key of ['app/old', 'live/a']) await client.put(key, 1);
  const options = '--format yaml --prefix live/ --into app/ --prune';
  const { err } = await importFile('a.json', 'live: {new: 2}\ntest: {new: 3}', options);
  expect(await state()).toEqual({ 'app/new': '2', 'live/a': '1' });
  await run(`${err.split(': relevo ').at(-1) ?? ''} --yes`);
  expect(await state()).toEqual({ 'app/old': '1', 'live/a': '1' });
});

test.each(["''", 'app'])('--into %s is refused', async (prefix) => {
  await client.put('apple', 1);
  const { exit } = await importFile('.env', 'A=1', `--prune --into ${prefix}`);
  expect([exit, await state()]).toEqual([2, { apple: '1' }]);
});

const awkward = fc.string({
  unit: fc.constantFrom(...'\'"`\\n#$ =é\n\r\t\u2028'.split('')),
  maxLength: 5,
});
const anyText = fc.oneof(
  awkward,
  fc.string({ unit: 'binary' }),
  fc.string({ unit: 'binary-ascii' }),
);

test.each([
  ['json', anyText, anyText],
  ['yaml', anyText, anyText],
  ['nested-json', fc.stringMatching(/^[ab]\/[a_1]{0,2}$/), fc.oneof(anyText, fc.json())],
  ['shell', fc.stringMatching(/^A[A-Z_]{1,2}$/), awkward],
  ['env', fc.stringMatching(/^[\w.-]{1,5}$/), awkward],
])('random keys survive an export and an import as %s', async (format, name, value) => {
  let copied = 0;
  const copy = async (settings: Record<string, string>): Promise<void> => {
    const isFolder = ([key, text]: [string, string]): boolean => text === '' && /(^|\/)$/.test(key);
    if (Object.entries(settings).some(isFolder)) return;
    await client.delete({ prefix: 'from/' });
    for (const [key, text] of Object.entries(settings)) await client.put(`from/${key}`, text);
    const { bytes, err } = await run(`export from/ --format ${format}`);
    if (err.includes("a .env file can't hold the value")) return;
    world.input = bytes;
    await run(`import - --format ${format.replace('nested-', '')} --into to/ --prune --yes`);
    expect(await state('to/')).toEqual(settings);
    copied += 1;
  };
  const numRuns = sized(200, 20);
  await fc.assert(fc.asyncProperty(fc.dictionary(name, value, { minKeys: 1 }), copy), { numRuns });
  expect(copied).toBeGreaterThan(numRuns / 4);
});

test.each([
  ['env', 'z/b', '1', 'the name "z/b"'],
  ['env', 'z', '\'#"#`#', 'the value of "z"'],
  ['json', 'z', Buffer.of(0xff), '"app/z"'],
  ['yaml', 'z', Buffer.of(0xff), '"app/z"'],
])('an export as %s refuses %s by name, and prints nothing', async (format, key, value, named) => {
  await client.put('app/a', 1);
  await client.put(`app/${key}`, value);
  const { exit, out, err } = await run(`export app/ --format ${format}`);
  expect([exit, out, err]).toEqual([2, '', expect.stringContaining(named)]);
});

test('ls --folders shows one level, also of an earlier revision', async () => {
  const many = Array.from({ length: 250 }, (_, at) => `k${at}: 1`).join();
  await importFile('a.yml', `a: 1\nb: {${many}}\né: {c: {d: 1}}`);
  const { revision } = await client.put('a', 2);
  const folders = 'b/\t(250 keys)\t-\t-\né/\t(1 key)\t-\t-\n';
  expect((await run('ls --folders')).out).toBe(`a\t2\t${revision}\t2\n${folders}`);
  await client.delete({ all: true });
  const earlier = `--folders --rev ${revision}`;
  expect((await run(`ls é/ ${earlier} -o ndjson`)).out).toBe('{"folder":"é/c/","count":1}\n');
  expect((await run(`ls b/ ${earlier} --limit 130`)).out).toBe(
    (await run(`ls b/ --rev ${revision} --limit 130`)).out,
  );
});

test('watch --current begins with the values', async () => {
  await client.put('a', 1);
  const watching = run('watch --current --count 1');
  while (world.node.watches === 0) await new Promise((resolve) => setImmediate(resolve));
  await client.put('a', 2);
  expect((await watching).out).toBe('2\tput\ta\t1\n3\tput\ta\t2\n');
});

describe('a value is shown', () => {
  const ask = () => Promise.resolve('no');
  test.each([
    ['at a question', '', { isTerminal: true, ask }, true],
    ['in a dry run at a terminal', '--dry-run', { isTerminal: true, ask }, true],
    ['on request', '--yes --show-values', {}, true],
    ['with --yes at a terminal', '--yes', { isTerminal: true, ask }, false],
    ['in a dry run into a pipe', '--dry-run', { ask }, false],
    ['without a terminal', '', {}, false],
  ])('%s (%s, %j): %s', async (_name, options, surroundings, isShown) => {
    await client.put('KEY', 'old');
    Object.assign(world, surroundings);
    const { out, err } = await world.run(
      'import',
      save('a.env', 'KEY=new'),
      ...splitWords(options),
    );
    expect(out + err).toContain(isShown ? '  KEY = old -> new\n' : '  KEY\n');
  });
});

test.each(['a.yml', 'a.toml', 'a.json', 'a.env', 'a.properties', 'a.sh', 'a.txt'])(
  'no error in %s quotes a password',
  async (name) => {
    const starts = [
      '',
      ...'! !! !< !a! * & | > |2 % @ ` " \' "\\x "\\U \\u [ { ] } , ? - # "a"'.split(' '),
    ];
    const lines = starts.flatMap((start) =>
      ['a: ', 'a = ', '{"a":'].map((key) => `${key}${start}hunter2\n`),
    );
    for (const line of [...lines, 'a: "\\Uhunter2"', 'a: "\\uhunt"']) {
      const { err } = await importFile(name, line, '--dry-run');
      expect([line, err]).toEqual([line, expect.not.stringContaining('hunt')]);
    }
  },
);

describe('two keys with one variable', () => {
  const WARNING = 'app/DB_HOST and app/db/host would both be the variable DB_HOST';

  test.each([
    ['in the file', [], 'a.yml', 'DB_HOST: a\ndb: {host: b}', '--into app/'],
    ['beside a stored key', ['app/db/host'], 'a.env', 'DB_HOST=a', '--into app/'],
    ['in a dry run', ['app/db/host'], 'a.env', 'DB_HOST=a', '--into app/ --dry-run -o json'],
    ['in a file of whole keys', ['app/db/host'], 'a.txt', 'app/DB_HOST = a', ''],
  ])('get a warning %s', async (_name, stored, name, text, options) => {
    for (const key of stored) await client.put(key, 'b');
    const { exit, err } = await importFile(name, text, options);
    expect([exit, err]).toEqual([0, expect.stringContaining(WARNING)]);
  });

  test('get none if the other key is the same, is pruned, has a lease, or has another prefix', async () => {
    const warnings = async (options = '') =>
      (await importFile('a.env', 'DB_HOST=a', `--into app/ ${options}`)).err.match(/Warning.*/g);
    await client.put('app/db/host', 'b');
    await client.put('base/db/host', 'b');
    expect(await warnings('--prune')).toBeNull();
    await client.put('app/db/host', 'b', { lease: (await client.lease.grant(60)).lease });
    expect(await warnings()).toBeNull();
  });
});
