import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openTarget } from './index.js';
import { testContract, uploadOf } from './testing/contract.js';

let root: string;
const open = () => openTarget(root, new AbortController().signal);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'relevo-folder-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

testContract(open);

test('only one of two concurrent uploads succeeds', async () => {
  const uploads = ['one', 'two'].map((text) => open().create('life/a', uploadOf(text)));
  expect((await Promise.all(uploads)).sort()).toEqual([false, true]);
});

test('a missing root is an error, and is not created', async () => {
  rmSync(root, { recursive: true });
  await expect(open().list()).rejects.toThrow('ENOENT');
  await expect(open().create('life/a', uploadOf('one'))).rejects.toThrow('cannot write');
  expect(existsSync(root)).toBe(false);
});

test('a listing leaves out deeper folders, and folders that are not part of an archive', async () => {
  for (const folder of ['lost+found', '.Trashes', 'photos', 'life/deeper']) {
    mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, folder, 'a'), '');
  }
  expect(await open().list()).toEqual([]);
});
