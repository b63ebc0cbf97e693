/** Every commit must read the files of every release. If a test here fails, correct the code: users have such files. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  decodeCommand,
  encodeCommand,
  parseStateLine,
  SnapshotRestorer,
  Store,
} from '#core/kv/index.js';
import { extractContent, readState } from '#core/storage/index.js';
import { snapshotPath } from '#core/storage/paths.js';
import { inspectDirectory } from '#services/client/cli/files/data-directory.js';
import { readDirectory } from '#services/client/cli/files/disk-operations.js';
import { TestWorld } from '#services/client/cli/testing/test-world.js';
import { FIXTURES, hashFolder, replayLog, withoutComments } from './fixtures.js';

/** Only add rows. The checksum keeps tools and people from changing a fixture. */
const RELEASES = [
  {
    release: '1.0.0',
    sha256: '5dcd8324c95718446bad887c29330b7c56e16e11d436f2e475162b53a72bf61d',
    stateHash: '086aa1c87fad327d',
  },
];

const linesOf = (...path: string[]): string[] =>
  readFileSync(join(...path), 'utf8')
    .trimEnd()
    .split('\n');

/** What a restore keeps of a state: keys with their revisions and leases, users and roles. */
const contentsOf = (lines: readonly string[]): string[] =>
  lines
    .filter((line) => /^\{"(key|key64|user|role)":/.test(line))
    .map((line) => line.replace(/,"(sub|since)":\d+/, ''))
    .sort();

const leasesOf = (lines: readonly string[]): string[] =>
  lines.flatMap((line) => /^\{"lease":.*"ttl":\d+/.exec(line) ?? []).sort();

let scratch: string;
let world: TestWorld;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'relevo-fixtures-'));
  world = new TestWorld();
});
afterEach(async () => {
  await world.close();
  rmSync(scratch, { recursive: true });
});

async function restore(...source: string[]): Promise<string[]> {
  const target = mkdtempSync(join(scratch, 'restored-'));
  const node = ['--data-dir', target, '--nodes', '1=127.0.0.1:1001', '--node-id', '1'];
  const { exit, err } = await world.run('restore', ...source, ...node);
  if (exit !== 0) throw new Error(err);
  return linesOf(target, snapshotPath(1));
}

test('each folder of fixtures is tested', () => {
  const folders = readdirSync(FIXTURES).filter((name) => !name.startsWith('.'));
  expect(folders.sort()).toEqual(RELEASES.map(({ release }) => release).sort());
});

test('the newest fixtures have every kind of line', () => {
  const directory = join(FIXTURES, RELEASES.at(-1)?.release ?? '', 'node');
  const { snapshots } = inspectDirectory(directory, 0);
  const lines = linesOf(directory, snapshots[0]?.path ?? '').slice(1, -1);
  expect([...new Set(lines.map((line) => parseStateLine(line).kind))].join(' ')).toBe(
    'head key old stamp session lease auth user role login member',
  );
});

describe.each(RELEASES)('the files of release $release', ({ release, sha256, stateHash }) => {
  const folder = join(FIXTURES, release);
  const directory = join(folder, 'node');
  const archive = join(folder, 'archive');
  const state = linesOf(folder, 'state.jsonl');
  const snapshotIndex = (): number => inspectDirectory(directory, 0).snapshots[0]?.index ?? 0;

  test('are unchanged', () => {
    expect(hashFolder(folder)).toBe(sha256);
  });

  // A real node deletes a key at its deadline. From that day on, fixtures.long.test.ts would fail.
  test('have no key that expires before the year 2200', () => {
    const deadlines = state.flatMap((line) => /^\{"key.*"expires":"(.*?)"/.exec(line)?.[1] ?? []);
    expect(deadlines).not.toEqual([]);
    expect(deadlines.filter((deadline) => new Date(deadline) < new Date('2200'))).toEqual([]);
  });

  test('the snapshot and the log after it give the recorded state', () => {
    expect(inspectDirectory(directory, 0).verdict.code).toBe('sound');
    const restorer = new SnapshotRestorer();
    readDirectory(directory, readState(snapshotIndex(), restorer));
    const store = replayLog(directory, Store.restored(restorer, snapshotIndex()));
    expect([...store.lines()]).toEqual(state);
    expect(store.hash()).toBe(stateHash);
  });

  test('the log gives the same snapshot as then, so nodes of both releases agree', () => {
    const index = snapshotIndex();
    expect([...replayLog(directory, new Store(), index).lines()]).toEqual(
      linesOf(directory, snapshotPath(index)).slice(1, -1),
    );
  });

  test('each command is still written with the same text', () => {
    const { entries } = inspectDirectory(directory, Infinity);
    const texts = entries
      .filter(({ kind }) => kind === 'command')
      .map(({ text }) => extractContent(text));
    expect(texts.map((text) => encodeCommand(decodeCommand(text)))).toEqual(texts);
  });

  test('the backup, and one that recover makes, restore keys, leases and users', async () => {
    const recovered = join(scratch, 'recovered.jsonl');
    await world.run('recover', directory, recovered);
    for (const file of [join(folder, 'backup.jsonl'), recovered]) {
      const lines = await restore(file);
      expect(contentsOf(lines)).toEqual(contentsOf(state));
      expect(leasesOf(lines)).toEqual(leasesOf(state));
      expect(lines.join()).toContain('{"auth":{"enabled":true');
    }
  });

  test('the archive is intact, and restores its first and its last moment', async () => {
    expect(await world.run('archive', 'verify', archive)).toMatchObject({ exit: 0 });
    expect(contentsOf(await restore(archive))).toEqual(contentsOf(state));
    const base = linesOf(join(archive, ...readdirSync(archive)), '00000001-00000000.jsonl');
    const [, revision = ''] = /"revision":(\d+)/.exec(base.join()) ?? [];
    expect(contentsOf(await restore(archive, '--at', revision))).toEqual(contentsOf(base));
  });

  test.each(['export.txt', 'node/keys.txt'])('import reads %s', async (file) => {
    expect(await world.run('import', join(folder, file), '--yes')).toMatchObject({ exit: 0 });
    const lines = readFileSync(join(folder, file), 'utf8').replace(/^#.*\n/gm, '');
    expect(withoutComments((await world.run('export')).out)).toBe(lines);
  });
});
