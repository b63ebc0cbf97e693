/** Each edit, on each file that the real storage writes to a real file system. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { logIndex, nodeId, term, type Entry } from '#core/raft/index.js';
import {
  encodeCommitted,
  inspect,
  Storage,
  type Steps,
  type StorageEvent,
} from '#core/storage/index.js';
import {
  COMMITTED,
  SNAPSHOTS,
  LOG,
  README,
  segmentPath,
  snapshotPath,
} from '#core/storage/paths.js';
import { PERMANENT_CLAIM } from '#runtime/lifecycle/index.js';
import { IS_POSIX } from '#testing/jest/needs.js';
import { IS_FULL_SIZE } from '#testing/jest/size.js';
import { FileDisk } from '../disk.js';
import { SMALL_FILE_BYTES } from './guarded-file.js';
import { DESTROYING, filesIn, HARMLESS, SPARING } from '../testing/edits.js';

const EXPECT = { clusterId: 'a1b2', nodeId: nodeId(1), name: 'ada' };
const IDENTITY = { ...EXPECT, format: 1, storeId: '77', voters: [], askedToLead: false };
const LARGE = 'v'.repeat(SMALL_FILE_BYTES);
const NEWEST = segmentPath(4);
/** These are large, so they have no copy in memory. The newest segment is large too. */
const ONLY_ON_DISK = [segmentPath(1), snapshotPath(1)];
/** On a disk, the syncs take most of the time. */
const ROOT = !IS_FULL_SIZE && fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

let directory = '';
let disk: FileDisk;
let storage: Storage;
let events: StorageEvent[] = [];
let warnings: string[] = [];
let isOwner = true;
let onCompletion = (): void => undefined;
/** The content of each file before the edit. */
let before: Map<string, string | null>;

const at = (name: string): string => join(directory, name);
const textOf = (name: string): string | null =>
  fs.existsSync(at(name)) ? fs.readFileSync(at(name), 'latin1') : null;
const changed = (): string[] =>
  [...before.keys()].filter((name) => textOf(name) !== before.get(name));
const inspected = () => new FileDisk(directory, () => undefined).runStart(inspect());

async function start(): Promise<void> {
  const renew = () => (isOwner ? Promise.resolve() : Promise.reject(new Error('not the owner')));
  disk = new FileDisk(
    directory,
    (completions) => {
      events.push(...completions.flatMap((one) => storage.complete(one, 0)));
      onCompletion();
    },
    { ...PERMANENT_CLAIM, renew },
    (_, { message }) => warnings.push(message),
  );
  if (filesIn(directory).length === 0)
    await disk.runStart(Storage.initialise(IDENTITY, { term: term(0), votedFor: null }));
  const found = await disk.runStart(Storage.recover(EXPECT));
  if ('code' in found) throw new Error(found.message);
  storage = new Storage(disk, found);
  await disk.check(false);
}

async function nextEvent(): Promise<string | undefined> {
  while (events.length === 0) await new Promise<void>((resolve) => (onCompletion = resolve));
  return events.shift()?.type;
}

/** Without a value, the entry is the marker of a snapshot. */
function append(index: number, value?: string): Promise<string | undefined> {
  const body: Entry['body'] =
    value === undefined
      ? { kind: 'snapshot' }
      : { kind: 'command', text: `"put":{"key":"${value}"}` };
  storage.append([{ index: logIndex(index), term: term(1), body }]);
  return nextEvent();
}

function vote(): Promise<string | undefined> {
  storage.saveVote({ term: term(1), votedFor: nodeId(1) });
  return nextEvent();
}

beforeEach(async () => {
  directory = fs.mkdtempSync(join(ROOT, 'relevo-guarded-'));
  [events, warnings, isOwner] = [[], [], true];
  await start();
  await vote();
  for (const [last, value] of [undefined, LARGE, undefined, LARGE, 'small'].entries())
    await append(last + 1, value);
  const lines = [`{"key":"${LARGE}"}`];
  storage.beginSnapshot(
    { index: logIndex(1), term: term(1), membership: { voters: [nodeId(1)], learners: [] } },
    { next: () => (lines.length === 0 ? null : lines.splice(0)), close: () => undefined },
  );
  while (events.length === 0) {
    storage.writeSnapshotSlice(1);
    await pause(10);
  }
  await nextEvent();
  const names = filesIn(directory).filter((name) => name !== README);
  before = new Map(names.map((name) => [name, textOf(name)]));
});

afterEach(async () => {
  await disk.close();
  fs.rmSync(directory, { recursive: true, force: true });
});

// Windows refuses to replace an open file, or to move its folder.
(IS_POSIX ? describe : describe.skip)('files of a running node', () => {
  const HARMFUL = Object.entries({ ...SPARING, ...DESTROYING });

  test.each(HARMFUL)(
    '%s: restored with a warning, and the foreign file is kept',
    async (how, edit) => {
      const names = [...before.keys()].filter(
        (name) => how in SPARING || !ONLY_ON_DISK.includes(name),
      );
      for (const name of names) edit(at(name));
      const foreign = names.map(textOf);

      await disk.check(false);

      expect(changed()).toEqual([]);
      warnings.sort();
      expect(warnings.map((warning) => warning.split(' ')[0])).toEqual(names);
      const kept = warnings.map((warning) => textOf(/quarantine\/.*/.exec(warning)?.[0] ?? 'none'));
      expect(names.filter((_, number) => kept[number] !== foreign[number])).toEqual([]);
    },
  );

  test.each(HARMFUL)('%s: the log is complete when the next entry is reported', async (_, edit) => {
    edit(at(NEWEST));
    expect(await append(6, 'next')).toBe('log-durable');
    const { entries, verdict } = await inspected();
    expect([entries.length, verdict.code]).toEqual([6, 'sound']);
  });

  test('replaced during a write: the log is complete when that entry is reported', async () => {
    const reported = append(6, 'next');
    // The write begins within these microtasks, and cannot complete before the next turn of the event loop.
    for (let task = 0; task < 100; task++) await Promise.resolve();
    SPARING['replaced by an older copy'](at(NEWEST));
    expect(await reported).toBe('log-durable');
    expect((await inspected()).entries.length).toBe(6);
  });

  test('the newest segment also has a copy after a restart, and after a truncation', async () => {
    await disk.close();
    await start();
    DESTROYING.emptied(at(NEWEST));
    await disk.check(false);
    expect(changed()).toEqual([]);

    storage.truncate(logIndex(3));
    await append(3, 'other');
    DESTROYING.emptied(at(segmentPath(1)));
    await disk.check(false);
    expect((await inspected()).entries.length).toBe(3);
  });

  describe.each(ONLY_ON_DISK)('%s, without a copy', (name) => {
    // The node waits for a second before it gives up. Below the full size, the files share the edits.
    const edits = Object.entries(DESTROYING).filter(
      (_, number) => IS_FULL_SIZE || ONLY_ON_DISK[number % ONLY_ON_DISK.length] === name,
    );

    test.each(edits)('%s: no vote, and no start', async (_, edit) => {
      edit(at(name));
      SPARING.removed(at(NEWEST));

      await expect(disk.check(false)).rejects.toThrow(`${name} was `);

      expect(changed()).toEqual([name]);
      expect(await vote()).toBe('failed');
      expect((await inspected()).verdict.code).toBe('refused');
    });
  });

  test.each(Object.entries(HARMLESS))('%s: nothing happens', async (_, edit) => {
    for (const name of before.keys()) edit(at(name));
    await disk.check(true);
    expect([warnings, changed()]).toEqual([[], []]);
    expect(await append(6, 'next')).toBe('log-durable');
    expect((await inspected()).verdict.code).toBe('sound');
  });

  test('a failed sync that a check has met also fails the next write', async () => {
    const handle = await fs.promises.open(at(NEWEST));
    const full = Object.assign(new Error('no space'), { code: 'ENOSPC' });
    const sync = jest.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync');
    sync.mockRejectedValueOnce(full);
    await handle.close();
    fs.utimesSync(at(NEWEST), 0, 0);

    await disk.check(false);

    expect(await append(6, 'next')).toBe('failed');
    sync.mockRestore();
  });

  test('recovery writes what it has read, even if the cache has dropped it since', async () => {
    await disk.close();
    const steps = Storage.recover(EXPECT);
    function* withEviction(): Steps<void> {
      for (let step = steps.next(); step.done !== true; step = steps.next(yield step.value)) {
        if (step.value.op !== 'write-file') continue;
        fs.writeFileSync(at(NEWEST), fs.readFileSync(at(NEWEST)).fill(0));
        isEvicted = true;
      }
    }
    let isEvicted = false;
    disk = new FileDisk(
      directory,
      () => undefined,
      PERMANENT_CLAIM,
      (event) => warnings.push(event),
    );

    await disk.runStart(withEviction());
    // This makes the check compare the whole file with what it expects.
    fs.utimesSync(at(NEWEST), 0, 0);
    await disk.check(true);

    expect([isEvicted, warnings, changed()]).toEqual([true, [], []]);
  });

  test.each([
    ['moved', SPARING.moved],
    ['removed', (path: string) => fs.rmSync(path, { recursive: true })],
  ])('their folders are %s: restored', async (_, edit) => {
    for (const folder of [LOG, SNAPSHOTS]) edit(at(folder));
    await disk.check(false);
    expect(changed()).toEqual([]);
  });

  test('nothing is repaired in a directory that the process has lost', async () => {
    fs.rmSync(directory, { recursive: true });
    isOwner = false;
    expect(await append(6, 'next')).toBe('failed');
    await expect(disk.check(false)).rejects.toThrow('not the owner');
    expect(fs.existsSync(directory)).toBe(false);
  });

  test('a log that ends before committed.json is refused, unless that is torn or foreign', async () => {
    const verdictWith = async (file: Uint8Array): Promise<string> => {
      fs.writeFileSync(at(COMMITTED), file);
      return (await inspected()).verdict.code;
    };
    expect(await verdictWith(encodeCommitted(IDENTITY, 5))).toBe('sound');
    expect(await verdictWith(encodeCommitted(IDENTITY, 6))).toBe('refused');
    expect(await verdictWith(encodeCommitted(IDENTITY, 6).subarray(0, 40))).toBe('sound');
    expect(await verdictWith(encodeCommitted({ ...IDENTITY, storeId: '78' }, 6))).toBe('sound');
  });
});
