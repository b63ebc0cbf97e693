/** Chosen faults, with the default settings. */
import { changesFile } from '#core/storage/index.js';
import { Refusal } from '#services/archiver/archive.js';
import { findExpired, Inventory } from '#services/archiver/inventory.js';
import { fileName } from '#services/archiver/layout.js';
import { readChangesAfter } from '#services/archiver/moments.js';
import { NEWEST } from '#services/archiver/series-reader.js';
import type { SeriesWriter } from '#services/archiver/series-writer.js';
import { verifyLife } from '#services/archiver/verify.js';
import { Random } from '../cluster/random.js';
import { restore } from './oracle.js';
import type { ArchiverProcess } from './process.js';
import { DAY_MS, MINUTE_MS, World } from './world.js';

const LIFE = 'life-c-1';
const nameOf = (id: number, file: number): string => fileName({ folder: LIFE, id }, file);

let world: World;
let archiver: ArchiverProcess;

function writeFor(minutes: number): void {
  for (let n = 0; n < minutes; n++) {
    world.write(['key', `value ${world.now}`]);
    world.run(MINUTE_MS + 1_000);
  }
}

/** Afterwards the archive has a base and three files of changes, up to revision 4. */
function start(options: ConstructorParameters<typeof World>[1] = {}): void {
  world = new World(new Random(1), options);
  archiver = world.start();
  world.run(1_000);
  writeFor(3);
}

/** Returns the revision, or the text of the refusal. */
function restored(moment = NEWEST, life: string | null = null): number | string {
  const state = restore(world.store, life, moment);
  return state instanceof Refusal ? state.message : state.revision;
}

const restoredAt = (timeMs: number) => restored({ kind: 'time', timeMs });

function readAfter(revision: number): { read: number[]; reached: number } {
  const read: number[] = [];
  const reached = world.store.read(null, (archive) =>
    readChangesAfter(archive, revision, ({ modRevision }) => read.push(modRevision)),
  );
  return { read, reached };
}

function flipBit(name: string): void {
  const data = world.store.files.get(name) ?? new Uint8Array();
  world.store.files.set(
    name,
    data.map((byte, at) => (at === data.length - 50 ? byte ^ 1 : byte)),
  );
}

function addBase(id: number, revision: number, takenAt: string): void {
  const header = { source: nameOf(id, 0), revision, takenAt, previous: 'nonsense' };
  world.store.files.set(nameOf(id, 0), Buffer.concat(changesFile(header, [])));
}

test.each([
  ['base', 0, false, true],
  ['middle file', 2, false, false],
  ['middle file whose revisions are compacted', 2, true, true],
])(
  'a lost %s is noticed within ten minutes, and a new base heals it',
  (_, file, compacts, hasGap) => {
    start();
    world.store.files.delete(nameOf(1, file));
    if (compacts) world.history.compacted = 4;
    expect(restored()).toContain('it is missing');
    expect(world.run(10 * MINUTE_MS, () => world.report?.isDamaged === true)).toBe(true);
    world.run(10 * MINUTE_MS);
    expect(world.report).toMatchObject({ isCurrent: true, isDamaged: false, hasGap });
    expect(restored()).toBe(4);
  },
);

test('the changes after a revision come from all series, and end at a gap', () => {
  start({ filesMax: 2 });
  writeFor(4);
  expect(readAfter(2)).toEqual({ read: [3, 4, 5, 6, 7, 8], reached: 8 });
  world.store.files.delete(nameOf(2, 2));
  expect(readAfter(2)).toEqual({ read: [3, 4], reached: 4 });
});

test('a wrong file in the place of a base does not hide a gap in the changes', () => {
  start({ filesMax: 2 });
  writeFor(4);
  for (const file of [0, 1, 2]) world.store.files.delete(nameOf(1, file));
  addBase(2, 1, '2001-01-01T00:00:00.000Z');
  expect(readAfter(1)).toEqual({ read: [], reached: 1 });
});

test('a store that loses every file gets only as many bases as the budget allows', () => {
  start({ extraBaseBytes: 0 });
  let bases = 0;
  for (let n = 0; n < 50; n++) {
    bases += [...world.store.files.keys()].filter((name) => name.includes('-00000000')).length;
    world.store.files.clear();
    world.run(MINUTE_MS);
  }
  expect(bases).toBe(2);
  expect(world.report).toMatchObject({ isCurrent: false, isDamaged: true });
  world.run(15 * MINUTE_MS);
  expect(restored()).toBe(4);
});

test('unreadable files are named, and block neither the archiver nor the restore of a later series', () => {
  start();
  for (const name of world.store.files.keys()) world.store.unreadable.add(name);
  expect(restored()).toContain('permission denied');
  world.processes.clear();
  world.start();
  writeFor(3);
  expect(world.report).toMatchObject({ isCurrent: true, hasGap: true });
  expect(restored()).toBe(7);
});

test('damage is named, and spares the earlier revisions', () => {
  start();
  flipBit(nameOf(1, 2));
  expect(restored()).toMatch(/00000002.jsonl.*checksum.*reach revision 2 /);
  expect(restored({ kind: 'revision', revision: 2 })).toBe(2);
  const { problems } = world.store.read(null, function* (archive) {
    return yield* verifyLife(archive, (yield* archive.list()).get(LIFE) ?? []);
  });
  expect(problems).toEqual([expect.stringContaining('checksum')]);
});

test.each([
  ['nothing fails', {}, 'current', 5],
  ['all nodes are lost', { clusterDownUntil: Infinity }, 'collected', 5],
  ['the store is away', { storeDownUntil: Infinity }, 'unsaved', 4],
])('a stop ends in time if %s', (_, faults, outcome, revision) => {
  start();
  world.write(['last', 'write']);
  world.run(100);
  Object.assign(world.faults, faults);
  archiver.stop();
  world.run(21_000);
  expect([archiver.outcome, restored()]).toEqual([outcome, revision]);
});

test('a stop before the first file does not count as saved', () => {
  world = new World(new Random(1), {});
  world.faults.storeDownUntil = Infinity;
  archiver = world.start();
  world.run(1_000);
  archiver.stop();
  world.run(21_000);
  expect(archiver.outcome).toBe('unsaved');
});

test('a restored cluster is saved as a new life, and the old one never expires', () => {
  start({ retentionMs: 0 });
  world.history = world.history.fork(2, 3);
  writeFor(7);
  expect(restored()).toContain('has 2 lives');
  expect([restored(NEWEST, LIFE), restored(NEWEST, 'life-c-2')]).toEqual([4, 10]);
});

test.each([
  ["Relevo's nodes", false, /^5$/],
  ['etcd', true, /did not know the time/],
])('a time at which no archiver ran is exact or refused, with %s', (_, isEtcd, later) => {
  start({ isEtcd });
  world.processes.clear();
  writeFor(1);
  const timeMs = world.now;
  expect(restoredAt(timeMs)).toContain('it ends at revision 4');
  world.start();
  world.run(10 * MINUTE_MS);
  expect(String(restoredAt(timeMs - 1_000))).toMatch(later);
  expect(restoredAt(timeMs + MINUTE_MS)).toBe(5);
});

test.each([
  [{}, /^4$/],
  [{ archiverClock: -400 }, /^4$/],
  [{ leaderClock: -3_000 }, /^4$/],
  [{ archiverClock: -3_000 }, /a clock was wrong/],
  [{ archiverClock: 3_000 }, /a clock was wrong/],
  [{ leaderClock: 3_000 }, /a clock was wrong/],
  [{ archiverClock: -3_000, proxyClock: -3_000 }, /a clock was wrong/],
])('with the errors %j, a time just before a deletion gives %s', (errors, expected) => {
  world = new World(new Random(1));
  Object.assign(world.faults, errors);
  world.start();
  world.run(1_000);
  writeFor(3);
  const timeMs = world.now - 100;
  world.write(['key', null]);
  world.run(10 * MINUTE_MS);
  expect(String(restoredAt(timeMs))).toMatch(expected);
  expect(world.report?.clocksDiffer).toBe(typeof restoredAt(timeMs) === 'string');
  expect(restored({ kind: 'revision', revision: 4 })).toBe(4);

  Object.assign(world.faults, { archiverClock: 0, proxyClock: 0, leaderClock: 0 });
  writeFor(4);
  expect(restoredAt(world.now - 1.5 * MINUTE_MS)).toBe(8);
});

test.each([365, -365])(
  'a jump of %d days on the host of archiver and proxy deletes nothing, and gives no wrong state',
  (days) => {
    start({ filesMax: 2 });
    const beforeMs = world.report?.timeMs ?? 0;
    Object.assign(world.faults, { archiverClock: days * DAY_MS, proxyClock: days * DAY_MS });
    writeFor(7);
    const duringMs = world.now - MINUTE_MS / 2;
    Object.assign(world.faults, { archiverClock: 0, proxyClock: 0 });
    writeFor(7);
    expect(restoredAt(beforeMs)).toBe(4);
    expect(restored({ kind: 'revision', revision: 8 })).toBe(8);
    expect(restoredAt(duringMs)).toContain('does not have');
    expect(restoredAt(world.now - 1.5 * MINUTE_MS)).toBe(17);
  },
);

test.each(['never', '2001-01-01T00:00:00.000Z'])(
  'an added base with the time %s deletes nothing',
  (takenAt) => {
    start();
    const names = [...world.store.files.keys()];
    addBase(2, 4, takenAt);
    writeFor(12);
    expect([...world.store.files.keys()]).toEqual(expect.arrayContaining(names));
    expect(restored()).toBe(16);
  },
);

test.each([
  [3, []],
  [4, [1]],
])('an old base of revision %d expires only series without later revisions', (revision, ids) => {
  start();
  addBase(2, revision, '2001-01-01T00:00:00.000Z');
  const expired = world.store.read(LIFE, function* (archive) {
    const allSeries = [...(yield* archive.list()).values()].flat();
    return yield* findExpired(archive, allSeries, world.now + DAY_MS, world.now + 8 * DAY_MS);
  });
  expect(expired.map(({ id }) => id)).toEqual(ids);
});

test('after a deletion, a wrong time in the oldest base is no gap if a later base is old enough', () => {
  world = new World(new Random(1));
  world.faults.archiverClock = world.faults.proxyClock = world.faults.leaderClock = 365 * DAY_MS;
  world.write(['key', 'first']);
  world.start();
  world.run(1_000);
  writeFor(2);
  const writerAt = (revision: number) => {
    const base = { revision, timeMs: world.now - 2 * DAY_MS };
    return { folder: LIFE, base, last: base, sizes: new Map() } as unknown as SeriesWriter;
  };
  const inventory = new Inventory();
  inventory.addVerified(writerAt(1));
  const hasGapSince = (oldestMs: number): boolean =>
    world.store.read(LIFE, function* (archive) {
      const older = [...(yield* archive.list()).values()].flat();
      return yield* inventory.hasGap(archive, older, writerAt(world.history.revision), oldestMs);
    });
  expect(hasGapSince(world.now - DAY_MS)).toBe(false);
  expect(hasGapSince(world.now - 3 * DAY_MS)).toBe(true);
});

test('a stop that comes just before a long pause does not wait for it', () => {
  let isWaiting = false;
  start({ onLog: (_, text) => (isWaiting ||= text.includes('waiting until')) });
  world.start();
  for (let minute = 0; minute < 10 && !world.run(MINUTE_MS, () => isWaiting); minute++)
    world.write(['key', 'value']);
  expect(isWaiting).toBe(true);
  for (const each of world.processes) each.stop();
  expect(world.run(MINUTE_MS, () => world.processes.size === 0)).toBe(true);
});

test('an expired series stays until a newer one is intact', () => {
  start({ filesMax: 3, retentionMs: 0 });
  flipBit(nameOf(2, 0));
  world.write(['later', 'write']);
  expect(world.run(20 * MINUTE_MS, () => !world.store.files.has(nameOf(1, 0)))).toBe(true);
  expect(restored()).toBe(5);
});

test('a full store gets room when a series expires', () => {
  start({ filesMax: 3, retentionMs: 5 * MINUTE_MS });
  world.faults.storeFilesMax = world.store.files.size;
  writeFor(3);
  expect(restored()).toBe(4);
  writeFor(9);
  expect(restored()).toBeGreaterThan(7);
});

test('a second archiver waits, and takes over when the first one dies', () => {
  start();
  world.start();
  writeFor(10);
  const { gets } = world.store.usage;
  writeFor(10);
  expect(world.store.usage.gets - gets).toBeLessThan(5);
  for (const each of world.processes)
    if (each.wakeAt <= world.now + 1_000) world.processes.delete(each);
  expect(world.processes.size).toBe(1);
  writeFor(15);
  expect(restored()).toBe(world.history.revision);
});

test.each([
  [0, 12],
  [1, 60],
])('an hour with %d puts a second takes %d uploads, 12 listings and no download', (rate, puts) => {
  start();
  const { usage } = world.store;
  const before = { ...usage };
  for (let second = 0; second < 3_600; second++) {
    if (rate > 0) world.write(['key', 'value']);
    world.run(1_000);
  }
  expect(Math.abs(usage.puts - before.puts - puts)).toBeLessThanOrEqual(1);
  expect([usage.lists - before.lists, usage.gets - before.gets]).toEqual([12, 0]);
});
