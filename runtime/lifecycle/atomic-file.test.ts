import {
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { posixTest } from '#testing/jest/needs.js';
import { AtomicFile, writeAtomically, WriteFailed } from './atomic-file.js';

let folder: string;
let path: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-atomic-'));
  path = join(folder, 'file');
});
afterEach(() => rmSync(folder, { recursive: true }));

const contents = () =>
  Object.fromEntries(
    readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]),
  );

function begun(text: string, replaces: boolean): AtomicFile {
  const file = new AtomicFile(path, { replaces });
  file.write(new TextEncoder().encode(text));
  return file;
}

test('a writer never publishes the unfinished file of another', () => {
  const [first, second] = [begun('complete', true), begun('half', true)];
  first.commit();
  second.abandon();
  expect(contents()).toEqual({ file: 'complete' });
});

test('of two writers that may not replace a file, only one succeeds', () => {
  const [first, second] = [begun('first', false), begun('second', false)];
  first.commit();
  expect(() => second.commit()).toThrow(/has created it meanwhile/);
  expect(contents()).toEqual({ file: 'first' });
});

test('if one of several files cannot be written, none is replaced', () => {
  writeFileSync(path, 'old');
  const other = { path: join(folder, 'missing', 'other'), text: 'new' };
  expect(() => writeAtomically({ path, text: 'new' }, other)).toThrow(WriteFailed);
  expect(contents()).toEqual({ file: 'old' });
});

test('the draft of a killed process is removed, but no other file', () => {
  const ending = `.${2 ** 30}-01234567.tmp`;
  for (const name of ['file', 'other']) writeFileSync(join(folder, name + ending), 'half');
  writeAtomically({ path, text: 'new' });
  expect(contents()).toEqual({ file: 'new', [`other${ending}`]: 'half' });
});

posixTest('a name like /dev/stdout is not replaced', () => {
  symlinkSync('/dev/null', path);
  expect(() => writeAtomically({ path, text: 'new' })).toThrow(/not a regular file/);
  expect(lstatSync(path).isSymbolicLink()).toBe(true);
});
