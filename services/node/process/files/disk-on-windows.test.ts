/** `FileDisk` on a file system that imitates Windows. */
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import type { DiskOperation, Steps } from '#core/storage/index.js';

/** Another program has a file open until the disk warns, so this call fails with this code. */
let refusal: { syscall: string; code: string } | null = null;
/** This file cannot be replaced until the disk has repaired another one. */
let busyPath: string | null = null;
/** The warnings, and the system calls that have succeeded. */
let journal: string[] = [];

function call<Result>(syscall: string, perform: () => Promise<Result>): Promise<Result> {
  if (refusal?.syscall === syscall) return Promise.reject(Object.assign(new Error(), refusal));
  journal.push(syscall);
  return perform();
}

/** The descriptor reports another device than its path does. */
async function open(path: string, flags: number): Promise<fs.FileHandle> {
  const handle = await call('open', () => fs.open(path, flags));
  const [stat, sync] = [handle.stat.bind(handle), handle.sync.bind(handle)];
  return Object.assign(handle, {
    stat: async (options?: object) => Object.assign(await stat(options), { dev: -1 }),
    sync: () => call('sync', sync),
  });
}

Object.defineProperty(process, 'platform', { value: 'win32' });
jest.unstable_mockModule('node:fs/promises', () => ({
  ...fs,
  open,
  rename: (from: string, to: string) =>
    to === busyPath
      ? Promise.reject(Object.assign(new Error(), { syscall: 'rename', code: 'EPERM' }))
      : call('rename', () => fs.rename(from, to)),
  rm: (path: string) => call('unlink', () => fs.rm(path, { force: true })),
}));
const { FileDisk } = await import('../disk.js');

let directory: string;
let disk: InstanceType<typeof FileDisk>;

beforeEach(async () => {
  directory = await fs.mkdtemp(join(tmpdir(), 'relevo-disk-'));
  for (const name of ['log', 'snapshots']) await fs.mkdir(join(directory, name));
  [refusal, journal] = [null, []];
  disk = new FileDisk(
    directory,
    () => undefined,
    undefined,
    (event) => {
      journal.push(event);
      refusal = null;
      if (event === 'file-repaired') busyPath = null;
    },
  );
});

afterEach(async () => {
  await disk.close();
  await fs.rm(directory, { recursive: true });
});

/** Returns whether each operation has succeeded. */
function* saveVote(): Steps<boolean> {
  const operations: DiskOperation[] = [
    { op: 'remove', path: 'new' },
    { op: 'write-file', path: 'new', data: Buffer.from('ada') },
    { op: 'rename', from: 'new', to: 'vote.json' },
  ];
  for (const operation of operations) if (!(yield operation).ok) return false;
  return true;
}

const readVote = () => fs.readFile(join(directory, 'vote.json'), 'utf8');

test('a renamed file is synced, and its two device numbers cause no repair', async () => {
  await disk.runStart(saveVote());
  await disk.check(true);
  expect(journal.join(' ')).toMatch(/^unlink open( sync)* rename( sync)+$/);
});

test.each([
  ['rename', 'EPERM'],
  ['unlink', 'EBUSY'],
  ['open', 'EBUSY'],
])('if %s fails with %s, the disk warns and waits', async (syscall, code) => {
  refusal = { syscall, code };
  expect(await disk.runStart(saveVote())).toBe(true);
  expect(journal).toContain('file-busy');
  expect(await readVote()).toBe('ada');
});

test('a failed sync is not retried', async () => {
  refusal = { syscall: 'sync', code: 'EBUSY' };
  expect(await disk.runStart(saveVote())).toBe(false);
});

test('a repair waits for the editor that has changed the file', async () => {
  await disk.runStart(saveVote());
  await fs.appendFile(join(directory, 'vote.json'), ' and bob');
  refusal = { syscall: 'rename', code: 'EPERM' };
  await disk.check(true);
  expect(journal.filter((name) => name.startsWith('file-'))).toEqual([
    'file-busy',
    'file-repaired',
  ]);
  expect(await readVote()).toBe('ada');
});

test('a busy file does not delay the repair of another one', async () => {
  function* saveIdentity(): Steps<void> {
    yield { op: 'write-file', path: 'identity.json', data: Buffer.from('cy') };
  }
  await disk.runStart(saveVote());
  await disk.runStart(saveIdentity());
  busyPath = join(directory, 'vote.json');
  await fs.appendFile(busyPath, ' and bob');
  await fs.rm(join(directory, 'identity.json'));
  await disk.check(true);
  expect(await fs.readFile(join(directory, 'identity.json'), 'utf8')).toBe('cy');
  expect(await readVote()).toBe('ada');
});
