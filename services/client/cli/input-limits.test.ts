/** Each input has a limit, beyond which the command refuses it before it writes anything. */
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { EntryList } from './formats/entries.js';
import { parseEnv } from './formats/env.js';
import { walkJson } from './formats/json-walk.js';
import { EXPORT_HEADER } from './formats/key-text.js';
import { parseProperties } from './formats/properties.js';
import { parseShell } from './formats/shell.js';
import { parseToml } from './formats/toml.js';
import { parseYaml } from './formats/yaml.js';
import { KEYS_MAX } from './input-limits.js';
import { TestWorld } from './testing/test-world.js';

const MIB = 1024 * 1024;
let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
  mkdirSync(world.planDirectory);
});
afterEach(() => world.close());

function supply(chunks: () => Iterable<Uint8Array>): void {
  world.openInput = async function* () {
    for (const chunk of chunks()) yield await Promise.resolve(chunk);
  };
}

function supplyEndlessly(): void {
  const chunk = Buffer.alloc(MIB, 'y\n');
  supply(function* () {
    for (;;) yield chunk;
  });
}

async function expectRefusal(words: readonly string[], problem: string): Promise<void> {
  const { exit, out, err } = await world.run(...words);
  expect([exit, out, err]).toEqual([2, '', expect.stringContaining(problem)]);
}

test.each([
  ['set k -', 'larger than 32 MiB'],
  ['import - --format yaml', 'larger than 16 MiB'],
  ['restore - DIRECTORY --node-id 6787', 'does not begin like a Relevo backup'],
])('%s refuses an endless input', async (line, problem) => {
  supplyEndlessly();
  const directory = join(world.planDirectory, 'restored');
  await expectRefusal(
    line.split(' ').map((word) => word.replace('DIRECTORY', directory)),
    problem,
  );
  expect(world.node.requests).toEqual([]);
});

test('an endless list of commands is refused', async () => {
  supplyEndlessly();
  await expect(world.run()).rejects.toThrow('larger than 64 MiB');
});

test.each([
  ['a.env', '', 16],
  ['a.yml', '', 16],
  ['a.toml', '', 16],
  ['a.properties', '', 16],
  ['a.sh', '', 16],
  ['a.json', '', 256],
  ['a', '{"kvs":[', 256],
  ['a', '', 256],
  ['a', EXPORT_HEADER, 2048],
  ['keys.txt', '# revision 7', 2048],
])('%s that begins with %j may have %i MiB', async (name, start, limit) => {
  const path = join(world.planDirectory, name);
  writeFileSync(path, start);
  truncateSync(path, limit * MIB + 1);
  await expectRefusal(['import', path], `larger than ${limit} MiB`);
});

test('the limit counts the bytes after gzip', async () => {
  world.input = gzipSync(Buffer.alloc(16 * MIB + 1, '\n'));
  await expectRefusal(['import', '-', '--format', 'env'], 'larger than 16 MiB');
});

test('the first bytes of a pipe may come one by one', async () => {
  supply(() => Array.from(gzipSync('{"a": 1}'), (byte) => Buffer.of(byte)));
  await world.run('import', '-', '--yes');
  expect((await world.run('get', 'a')).out).toBe('1\n');
});

const repeat = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => line(at)).join('\n');
const objects = (depth: number): string => `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`;
const lists = (depth: number): string => `{"a":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`;

test.each([
  ['json', 'objects', objects],
  ['json', 'lists', lists],
  ['toml', 'names', (depth: number) => `${'a.'.repeat(depth - 1)}a = 1`],
  ['toml', 'lists', (depth: number) => `a = ${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}`],
  ['yaml', 'objects', objects],
  ['yaml', 'lists', lists],
  ['yaml', 'dashes', (depth: number) => `a:\n${'- '.repeat(depth - 1)}1`],
  [
    'yaml',
    'aliases',
    (depth: number) =>
      `a0: &a0 1\n${repeat(depth - 1, (at) => `a${at + 1}: &a${at + 1} [*a${at}]`)}`,
  ],
  [
    'yaml',
    'merges',
    (depth: number) =>
      `a0: &a0 {x: 1}\n${repeat(depth - 2, (at) => `a${at + 1}: &a${at + 1} {<<: *a${at}}`)}`,
  ],
])('%s may have 100 levels of %s', async (format, _, nest) => {
  const words = ['import', '-', '--format', format, '--yes'];
  for (const depth of [101, 5000]) {
    world.input = Buffer.from(nest(depth));
    await expectRefusal(words, 'more than 100 levels');
  }
  world.input = Buffer.from(nest(100));
  expect((await world.run(...words)).exit).toBe(0);
});

test.each(['consul', 'etcdctl'])('the JSON of %s has the same limit of levels', async (format) => {
  world.input = Buffer.from(lists(101));
  await expectRefusal(['import', '-', '--format', format], 'more than 100 levels');
});

test('keys and their bytes are limited, except in an export', () => {
  const fill = (list: EntryList, count: number, bytes: number) => (): void => {
    const entry = { key: Buffer.alloc(bytes), value: Buffer.alloc(0) };
    for (let at = 0; at < count; at++) list.add(entry, 'f');
  };
  expect(fill(new EntryList(), KEYS_MAX + 1, 1)).toThrow('more than 2000000 keys');
  expect(fill(new EntryList(), 257, MIB)).toThrow('written in full');
  expect(fill(new EntryList(false), 257, MIB)).not.toThrow();
});

test('the number of values in JSON and of tokens in YAML is limited', () => {
  expect(() => walkJson(`[${'0,'.repeat(10_000_000)}0]`, 'f')).toThrow('10000000 values');
  expect(() => parseYaml('\n'.repeat(3_000_001), 'f')).toThrow('3000000 tokens');
});

test('a value in a .env is limited, before dotenv runs out of stack', () => {
  const parse = (length: number) => parseEnv(`A="${'x'.repeat(length)}"`, 'f');
  expect(parse(3_999_990)[0]?.value.length).toBe(3_999_990);
  expect(() => parse(15_000_000)).toThrow('line 1: it has more than 4000000 characters');
});

test('TOML, .properties and a file for a shell have limits that suit their parsers', () => {
  const parse = (length: number) => parseToml(`a = "${'x'.repeat(length)}"`, 'f');
  expect(parse(65_536)[0]?.value.length).toBe(65_536);
  for (const length of [65_537, 1_000_000]) expect(() => parse(length)).toThrow('65536 characters');
  expect(() => parseToml(`a = [${'1,'.repeat(200_000)}]`, 'f')).toThrow('200000 of the characters');
  expect(() => parseShell(`export A='${"'\\''".repeat(4_000_000)}'`, 'f')).toThrow(
    'expected export',
  );
  expect(() => parseProperties('\n'.repeat(1_000_001), 'f', () => undefined)).toThrow(
    '1000000 lines',
  );
});

test.each(['env', 'yaml'])('an export as %s refuses more than an import takes', async (format) => {
  const client = await world.connect(['memory'], {});
  // Only the names bring the file over the limit.
  for (let at = 0; at < 16; at++) await client.put(`k${at}`, 'x'.repeat(MIB));
  await expectRefusal(
    ['export', '--format', format],
    'use --format text: it is larger than 16 MiB',
  );
});
