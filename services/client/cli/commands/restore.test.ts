/** `relevo restore` with a snapshot of etcd. core/kv/etcd-snapshot tests what the new state contains. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { REQUEST_BYTES_CEILING } from '#core/api/sizes.js';
import { backupHead } from '#core/kv/snapshot/backup.js';
import { keyLine } from '#core/kv/snapshot/state-lines.js';
import { lineFile } from '#core/storage/snapshot/line-file.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { databaseOf, putAt } from '#core/kv/etcd-snapshot/testing/databases.js';
import { posixTest } from '#testing/jest/needs.js';
import { ExitCode } from '../exit-code.js';
import { splitWords } from '../prompt/shell-words.js';
import { TestWorld } from '../testing/test-world.js';

const FIXTURE = '../../../../core/kv/etcd-snapshot/testing/etcd-3.7.db.gz';
const SNAPSHOT = gunzipSync(readFileSync(new URL(FIXTURE, import.meta.url)));
const DATABASE = SNAPSHOT.subarray(0, -32);

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
  world.userDirectory = mkdtempSync(join(tmpdir(), 'relevo-restore-'));
});
afterEach(() => rmSync(world.userDirectory, { recursive: true }));

function restore(bytes: Uint8Array, node: number, ...options: string[]) {
  const file = join(world.userDirectory, 'snapshot');
  writeFileSync(file, bytes);
  return restoreFrom(file, node, ...options);
}

function restoreFrom(file: string, node: number, ...options: string[]) {
  const whose = ['--nodes', '1=127.0.0.1:1001,2=127.0.0.1:1002', '--node-id', String(node)];
  return world.run(
    'restore',
    file,
    join(world.userDirectory, `node-${node}`),
    ...whose,
    ...options,
  );
}

const linesOf = (node: number): string[] =>
  readFileSync(
    join(world.userDirectory, `node-${node}/snapshots/00000000000000000001.jsonl`),
    'utf8',
  ).split('\n');
/** Leaves out the header and the footer, which depend on the id of the cluster. */
const stateOf = (node: number): string => linesOf(node).slice(1, -2).join('\n');

test('each restore makes another cluster, and says how the other nodes join it', async () => {
  const { out } = await restore(SNAPSHOT, 1);
  await restore(SNAPSHOT, 2);
  expect(out).toMatch(/empty data directories.*2 of the 2 nodes/);
  expect(linesOf(2)[0]).not.toBe(linesOf(1)[0]);
});

test('a restore names the voters before it writes, and says how to change them', async () => {
  const directory = join(world.userDirectory, 'node-1');
  const notes: unknown[] = [];
  world.stderr.write = (text) => void notes.push([text, readdirSync(directory).includes('log')]);
  await restore(SNAPSHOT, 1);
  const voters = /voters of the new cluster: 1=127.0.0.1:1001,2=127.0.0.1:1002\n.*--nodes/;
  expect(notes[0]).toEqual([expect.stringMatching(voters), false]);
});

test('a prefix instead of a file, or a directory with data, gets the advice to undo', async () => {
  await restore(SNAPSHOT, 1);
  const errors = [(await restoreFrom('young/', 1)).err, (await restore(SNAPSHOT, 1)).err];
  expect(errors[0]).toMatch(/no such backup or archive.* undo/);
  expect(errors[1]).toMatch(/nothing was changed.* undo/);
  expect(errors.join()).not.toMatch(/move|delete/);
});

test('the file of a stopped member gives the same state as its snapshot', async () => {
  const first = await restore(SNAPSHOT, 1, '--keep-revisions');
  await restore(DATABASE, 2, '--keep-revisions', '--skip-hash-check');
  expect(first).toMatchObject({
    exit: ExitCode.ok,
    err: expect.stringMatching(/^The voters.*\n.*\n$/) as string,
  });
  expect(first.out).toMatch(
    /123 keys of revision 13; the revisions continue.*\n.*2 leases and 3 users/,
  );
  expect(stateOf(1)).toContain('"source":"moved"');
  expect(stateOf(2)).toBe(stateOf(1));
});

test('an ordinary restore raises the revisions, and says that it leaves out the history', async () => {
  const { err } = await restore(SNAPSHOT, 1);
  expect(err).toMatch(/6 old versions are left out.*--keep-revisions/);
  expect(stateOf(1)).toContain('"source":"restored"');
});

test('a history that the leader will shorten is reported', async () => {
  world.environment = { HISTORY_REVISIONS: '2' };
  const { exit, err } = await restore(SNAPSHOT, 1, '--keep-revisions');
  expect([exit, err]).toEqual([ExitCode.ok, expect.stringMatching(/5 revisions.*will compact/)]);
});

test('gzip and standard input give the same state as the file', async () => {
  await restore(SNAPSHOT, 1);
  await restore(gzipSync(SNAPSHOT), 2);
  expect(stateOf(2)).toBe(stateOf(1));
  for (const input of [SNAPSHOT, gzipSync(SNAPSHOT)]) {
    rmSync(join(world.userDirectory, 'node-2'), { recursive: true });
    world.input = input;
    await restoreFrom('-', 2);
    expect(stateOf(2)).toBe(stateOf(1));
  }
});

test('an error names standard input, and not its temporary copy', async () => {
  world.input = gzipSync('no backup\n');
  expect((await restoreFrom('-', 1)).err).toContain('standard input: it has no footer');
});

test('a freshly mounted volume counts as empty', async () => {
  mkdirSync(join(world.userDirectory, 'node-1/lost+found'), { recursive: true });
  expect(await restore(SNAPSHOT, 1)).toMatchObject({ exit: ExitCode.ok });
  expect((await restore(SNAPSHOT, 1)).err).toContain('is not empty');
});

const flipped = Buffer.from(SNAPSHOT);
flipped.write('y', flipped.lastIndexOf('xxxx'));
const many = Array.from({ length: 6_000 }, (_, at) => putAt(2, at, String(at)));
/** tar begins with the name of its first file, and has its own name at byte 257. */
const tar = Buffer.concat([
  Buffer.from(`${'db'.padEnd(257, '\0')}ustar`.padEnd(512, '\0')),
  SNAPSHOT,
]);

test.each<[string, Uint8Array, string[], RegExp]>([
  ['a .tgz', gzipSync(tar), [], /snapshot is packed with tar; unpack it/],
  ['a .zip', Buffer.concat([Buffer.from('PK\x03\x04'), SNAPSHOT]), [], /with zip; unpack it/],
  ['a changed value', flipped, [], /SHA-256 does not match/],
  ['a file without its checksum', DATABASE, [], /without a checksum.*--skip-hash-check/],
  ['half a gzip file', gzipSync(SNAPSHOT).subarray(0, 500), [], /snapshot: unexpected end of file/],
  ['half a file', SNAPSHOT.subarray(0, 50_000), [], /incomplete/],
  ['half a file, unchecked', SNAPSHOT.subarray(0, 50_000), ['--skip-hash-check'], /50000 of/],
  ['more than the quota', databaseOf({ key: many }), ['--skip-hash-check'], /MAX_DATA_BYTES=2MiB/],
])(
  '%s gets a clear error, and a directory that only another restore may use',
  async (_, bytes, options, message) => {
    world.environment = { MAX_DATA_BYTES: '1MiB' };
    const { exit, err } = await restore(bytes, 1, ...options);
    expect([exit, err]).toEqual([ExitCode.usage, expect.stringMatching(message)]);
    const node = join(world.userDirectory, 'node-1');
    expect(readdirSync(node)).toEqual(['lock.json', 'unfinished-restore.txt']);
    world.environment = {};
    expect(await restore(SNAPSHOT, 1)).toMatchObject({ exit: ExitCode.ok });
    expect(readdirSync(node)).not.toContain('unfinished-restore.txt');
  },
);

test('recover quotes the paths in the commands that it prints', async () => {
  await restore(SNAPSHOT, 1);
  const copy = join(world.userDirectory, 'my copy');
  renameSync(join(world.userDirectory, 'node-1'), copy);
  expect((await world.run('recover', copy)).out).toContain(
    `recover ${shellQuote(copy)} --new-cluster`,
  );
  expect((await world.run('recover', copy, `${copy}.jsonl`)).out).toContain(
    `restore ${shellQuote(`${copy}.jsonl`)}`,
  );
});

// Wine cannot create a link.
posixTest(
  'no backup replaces a file of a node, even with --force, wherever links put it',
  async () => {
    await restore(SNAPSHOT, 1);
    const node = join(world.userDirectory, 'node-1');
    const otherDisk = join(world.userDirectory, 'other-disk');
    renameSync(join(node, 'log'), otherDisk);
    symlinkSync(otherDisk, join(node, 'log'));
    const [segment = ''] = readdirSync(otherDisk);
    const files = [join(node, 'vote.json'), join(node, 'log', segment), join(otherDisk, segment)];
    for (const file of files) {
      for (const command of [['recover', node], ['backup']]) {
        const { exit, err } = await world.run(...command, file, '--force');
        expect([exit, err]).toEqual([2, expect.stringContaining('may be a file of a node')]);
      }
    }
  },
);

test.each(['log/cut.json', 'keys.txt', 'README.txt', 'nightly.tmp', 'snapshots/nightly.part'])(
  'no backup is written to %s of a node, which the node would read, overwrite or remove',
  async (name) => {
    await restore(SNAPSHOT, 1);
    const node = join(world.userDirectory, 'node-1');
    const { exit, err } = await world.run('recover', node, join(node, name), '--force');
    expect([exit, err]).toEqual([2, expect.stringContaining('may be a file of a node')]);
  },
);

test('outside a node, a backup may have the name of a temporary file', async () => {
  await restore(SNAPSHOT, 1);
  const [node, file] = [join(world.userDirectory, 'node-1'), join(world.userDirectory, 'b.tmp')];
  expect((await world.run('recover', node, file)).exit).toBe(0);
});

test('--force replaces an earlier backup, also beside the files of a node', async () => {
  await restore(SNAPSHOT, 1);
  const node = join(world.userDirectory, 'node-1');
  const file = join(node, 'nightly.jsonl');
  writeFileSync(file, 'earlier');
  expect((await world.run('recover', node, file, '--force')).exit).toBe(0);
  expect(readFileSync(file, 'utf8')).toMatch(/^{"backup":/);
});

test('a restore leaves the lock.json of another program alone', async () => {
  const lock = join(world.userDirectory, 'node-1', 'lock.json');
  mkdirSync(dirname(lock));
  writeFileSync(lock, '{"mine":1}');
  const { exit, err } = await restore(SNAPSHOT, 1);
  expect([exit, err]).toEqual([2, expect.stringContaining('is not empty')]);
  expect(readFileSync(lock, 'utf8')).toBe('{"mine":1}');
});

test.each(['.', '..', 'log', 'snapshots', 'vote.json'])(
  'a restore of %s in the directory of a node creates nothing, and names a command that reads it',
  async (part) => {
    await restore(SNAPSHOT, 1);
    const { exit, err } = await restoreFrom(join(world.userDirectory, 'node-1', part), 2);
    expect(exit).toBe(ExitCode.usage);
    expect(readdirSync(world.userDirectory)).not.toContain('node-2');
    const next = await world.run(...splitWords(err.split(': relevo ').at(-1) ?? ''));
    expect([next.exit, next.out]).toEqual([0, expect.stringContaining('--new-cluster')]);
  },
);

test('a snapshot or a backup in the directory of a node can be restored', async () => {
  await restore(SNAPSHOT, 1);
  const node = join(world.userDirectory, 'node-1');
  await world.run('recover', node, join(node, 'nightly.jsonl'));
  for (const file of ['nightly.jsonl', 'snapshots/00000000000000000001.jsonl']) {
    expect(await restoreFrom(join(node, file), 2)).toMatchObject({ exit: 0 });
    rmSync(join(world.userDirectory, 'node-2'), { recursive: true });
  }
});

test('a backup with a value that no node can hold is refused', async () => {
  await restore(SNAPSHOT, 1);
  const header = Buffer.from(`${linesOf(1)[0]}\n`);
  const pair = { key: 'a', createRevision: 2, modRevision: 2, version: 1, lease: 0 };
  const lines = [backupHead(2, 1), keyLine({ ...pair, value: 'x'.repeat(REQUEST_BYTES_CEILING) })];
  const { exit, err } = await restore(Buffer.concat([...lineFile(header, lines)]), 2);
  expect(err).toContain(`a node holds at most ${REQUEST_BYTES_CEILING}`);
  expect(exit).toBe(ExitCode.usage);
  expect(readdirSync(join(world.userDirectory, 'node-2'))).not.toContain('identity.json');
});

test('a restore of a copy of keys.txt names a command that writes its keys', async () => {
  const { err } = await restore(Buffer.from('# revision 2\na = 1\n'), 1);
  await world.run(...splitWords(err.split(': relevo ').at(-1) ?? ''), '--yes');
  const { out } = await world.run('get', 'a');
  await world.close();
  expect(out).toBe('1\n');
});

test.each([
  ['00000001-00000000.jsonl', ExitCode.ok],
  ['00000001-00000001.jsonl', ExitCode.usage],
])('a restore of the file %s of an archive names its folder', async (name, expected) => {
  await restore(SNAPSHOT, 1);
  const file = join(world.userDirectory, name);
  await world.run('recover', join(world.userDirectory, 'node-1'), file);
  const { exit, err } = await restoreFrom(file, 2);
  expect(exit).toBe(expected);
  expect(splitWords(/folder instead: (.*)/.exec(err)?.[1] ?? '')).toEqual([world.userDirectory]);
});
