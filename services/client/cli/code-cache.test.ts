import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadCached } from './code-cache.js';

let folder: string;
let file: string;
let owner: number;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-cache-'));
  file = join(folder, 'program.cjs');
  owner = statSync(folder).uid;
  writeProgram('apple');
});
afterEach(() => rmSync(folder, { recursive: true }));

const writeProgram = (word: string) => writeFileSync(file, `module.exports = () => '${word}';`);
const cacheFile = () => join(folder, '.compiled', ...readdirSync(join(folder, '.compiled')));

function run(user = owner): string {
  const { exports, saveCache } = loadCached(file, user);
  const word = (exports as () => string)();
  saveCache();
  return word;
}

test('the second run uses the cache, and does not write it again', () => {
  run();
  const { mtimeNs } = statSync(cacheFile(), { bigint: true });
  expect(run()).toBe('apple');
  expect(statSync(cacheFile(), { bigint: true }).mtimeNs).toBe(mtimeNs);
});

test('a new program of the same length does not get the old code', () => {
  run();
  writeProgram('melon');
  expect([run(), run()]).toEqual(['melon', 'melon']);
});

test.each([
  ['empty', () => Buffer.alloc(0)],
  ['cut off', (cache: Buffer) => cache.subarray(0, -8)],
  [
    'changed',
    (cache: Buffer) => Buffer.from(cache.toString('latin1').replace('apple', 'wrong'), 'latin1'),
  ],
])('a cache that is %s is replaced', (_name, damage) => {
  run();
  const damaged = damage(readFileSync(cacheFile()));
  writeFileSync(cacheFile(), damaged);
  expect(run()).toBe('apple');
  expect(readFileSync(cacheFile()).equals(damaged)).toBe(false);
});

test('only the owner of the code writes a cache, and everybody may read it', () => {
  expect(run(owner + 1)).toBe('apple');
  expect(readdirSync(folder)).toEqual(['program.cjs']);
  run();
  expect(statSync(cacheFile()).mode & 0o044).toBe(statSync(file).mode & 0o044);
});

test('the program runs if the cache cannot be written', () => {
  writeFileSync(join(folder, '.compiled'), '');
  expect(run()).toBe('apple');
});
