/** Snapshots: written in slices, sent in parts, installed, and what a crash leaves of all that. */
import fc from 'fast-check';
import { SnapshotRestorer } from '../../kv/index.js';
import { logIndex, nodeId, term, type SnapshotMeta } from '../../raft/index.js';
import {
  BENCH_EXPECTATION,
  commands,
  SimulatedDisk,
  StorageHarness,
} from '#simulator/cluster/index.js';
import { snapshotPath, segmentPath } from '../paths.js';
import { Storage } from '../storage.js';
import type { DiskCompletion, StorageEvent } from '../types.js';
import { sized } from '#testing/jest/size.js';

const MEMBERSHIP = { voters: [nodeId(1), nodeId(2)], learners: [nodeId(9)] };
const FILE = snapshotPath(10);

const chunkOf = (snapshot: SnapshotMeta, offset: number, length: number) =>
  ({ type: 'send-snapshot', to: nodeId(2), term: term(1), snapshot, offset, length }) as const;

const linesUpTo = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `{"key":"k${at}","value":"${'é'.repeat(at % 30)}"}`);

/** A node with entries to 12 and a snapshot of 10. */
function withSnapshot(seed: number, lines = linesUpTo(50), batch = 3): StorageHarness {
  // Small enough that a marker ends a segment.
  const bench = new StorageHarness(seed, { segmentBytes: 8192 });
  bench.start();
  for (let first = 1; first <= 9; first += batch) {
    bench.storage.append(commands(first, Math.min(batch, 10 - first)));
  }
  const marker = { index: logIndex(10), term: term(1), membership: MEMBERSHIP };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }, ...commands(11, 2)]);
  bench.settle();
  bench.storage.noteCommit(logIndex(12));
  let at = 0;
  bench.storage.beginSnapshot(marker, {
    next: (max) => (at >= lines.length ? null : lines.slice(at, (at += Math.min(max, batch)))),
    close: () => undefined,
  });
  bench.settle();
  return bench;
}

const savedIn = (bench: StorageHarness): SnapshotMeta => {
  const event = bench.events.find(({ type }) => type === 'snapshot-saved');
  if (event?.type !== 'snapshot-saved') throw new Error('no snapshot was saved');
  return event.snapshot;
};

const typesOf = (events: readonly StorageEvent[]): string[] => events.map(({ type }) => type);

/** Sends the source's snapshot from `from` on, in parts; returns what the receiver reported. */
function transfer(
  source: StorageHarness,
  target: StorageHarness,
  part: number,
  from = 0,
  to = Infinity,
): StorageEvent[] {
  const meta = savedIn(source);
  target.events = [];
  for (let offset = from; offset < Math.min(to, meta.size); offset += part) {
    source.events = source.events.filter(({ type }) => type !== 'snapshot-read');
    source.storage.readSnapshot(chunkOf(meta, offset, part));
    source.settle();
    const read = source.events.find(({ type }) => type === 'snapshot-read');
    if (read?.type !== 'snapshot-read') throw new Error('nothing was read');
    target.storage.storeSnapshot(meta, offset, read.data);
    target.settle();
  }
  return target.events;
}

test('the same state is the same file, whoever writes it and in whatever slices', () => {
  const files = [1, 2, 3].map((batch) => withSnapshot(batch, undefined, batch).text(FILE));

  expect(files[0]?.split('\n').at(-2)).toMatch(/^\{"end":\{"lines":50,"crc":"[0-9a-f]{8}"\}\}$/);
  expect(files[1]).toBe(files[0]);
  expect(files[2]).toBe(files[0]);
});

test('writes go on while a snapshot is written', () => {
  const bench = new StorageHarness(1);
  bench.start();
  bench.storage.append([{ index: logIndex(1), term: term(1), body: { kind: 'snapshot' } }]);
  bench.settle();
  const lines = linesUpTo(20_000);
  let at = 0;
  let next = 2;
  bench.storage.beginSnapshot(
    { index: logIndex(1), term: term(1), membership: MEMBERSHIP },
    {
      next: (max) => (at >= lines.length ? null : lines.slice(at, (at += max))),
      close: () => undefined,
    },
  );
  let slices = 0;
  while (!typesOf(bench.events).includes('snapshot-saved')) {
    bench.storage.writeSnapshotSlice(500);
    bench.storage.append(commands(next++, 1));
    while (bench.deliver());
    slices++;
  }

  expect(slices).toBeGreaterThan(30);
  expect(savedIn(bench).size).toBe(bench.file(snapshotPath(1)).length);
  bench.settle();
  bench.crash();
  const { stateLines, entries } = bench.start();
  expect(stateLines).toEqual(lines);
  expect(entries).toHaveLength(next - 1);
});

test("another cluster's snapshot is not installed", () => {
  const source = withSnapshot(1);
  const target = new StorageHarness(2);
  const node = { format: 1, clusterId: 'ffff', storeId: '77', voters: [], askedToLead: false };
  const identity = { ...BENCH_EXPECTATION, ...node };
  target.disk.runStart(Storage.initialise(identity, { term: term(0), votedFor: null }));
  const found = target.disk.runStart(Storage.recover(identity));
  if ('code' in found) throw new Error(found.message);
  const events: StorageEvent[] = [];
  const waiting: DiskCompletion[] = [];
  const disk = new SimulatedDisk(target.random, {
    now: () => 0,
    complete: (completion) => waiting.push(completion),
  });
  const storage = new Storage(disk, found);
  storage.storeSnapshot(savedIn(source), 0, source.file(FILE));
  for (let one = waiting.shift(); one !== undefined; one = waiting.shift()) {
    events.push(...storage.complete(one, 0));
  }

  expect(typesOf(events)).toEqual(['snapshot-rejected', 'snapshot-stored']);
  expect(events[0]).toMatchObject({
    reason: 'it belongs to cluster a1b2c3d4, and this node belongs to cluster ffff',
  });
});

test('a large snapshot is synced on the way, so that no sync is a long one', () => {
  const bench = new StorageHarness(1);
  bench.start();
  bench.storage.append([{ index: logIndex(1), term: term(1), body: { kind: 'snapshot' } }]);
  bench.settle();
  const { disk } = bench;
  const submit = disk.submit.bind(disk);
  let unsynced = 0;
  let most = 0;
  disk.submit = (request) => {
    if (request.lane === 'snapshot' && request.op === 'append') unsynced += request.data.length;
    if (request.lane === 'snapshot' && request.op === 'sync') unsynced = 0;
    most = Math.max(most, unsynced);
    submit(request);
  };
  const line = `{"key":"k","value":"${'v'.repeat(1000)}"}`;
  let left = 30_000;
  bench.storage.beginSnapshot(
    { index: logIndex(1), term: term(1), membership: MEMBERSHIP },
    {
      next: (max) => {
        const count = Math.min(max, left);
        left -= count;
        return count === 0 ? null : Array.from({ length: count }, () => line);
      },
      close: () => undefined,
    },
  );
  while (!typesOf(bench.events).includes('snapshot-saved')) {
    bench.storage.writeSnapshotSlice(500);
    while (bench.deliver());
  }

  expect(savedIn(bench).size).toBeGreaterThan(30_000_000);
  expect(unsynced).toBe(0);
  expect(most).toBeLessThan(9 * 1024 * 1024);
});

test.each([1, 7, 64, 100_000])('rule 32: a transfer in parts of %i bytes is installed', (part) => {
  const source = withSnapshot(1);
  const target = new StorageHarness(2);
  target.start();
  target.storage.append(commands(1, 4));
  target.settle();

  const events = transfer(source, target, part);

  const installed = events.at(-1);
  expect(installed?.type).toBe('snapshot-installed');
  expect(target.received.lines).toEqual(linesUpTo(50));
  expect(typesOf(events.slice(0, -1)).every((type) => type === 'snapshot-stored')).toBe(true);
  expect(target.text(FILE)).toBe(source.text(FILE));
  expect(target.storage.chainAt(logIndex(10))).toBe(source.storage.chainAt(logIndex(10)));
  target.storage.append(commands(11, 2));
  target.settle();
  target.crash();
  const { base, entries, snapshot } = target.start();
  expect(base).toEqual({ index: 10, term: 1 });
  expect(entries.map(({ index }) => index)).toEqual([11, 12]);
  expect(snapshot).toEqual(savedIn(source));
});

test('a half-received snapshot is removed when the log of another leader has made it useless', () => {
  const target = new StorageHarness(2);
  const paths = (): string[] => target.disk.files().map(([path]) => path);
  target.start();
  transfer(withSnapshot(1), target, 100, 0, 500);
  target.storage.append(commands(1, 10));

  target.storage.noteCommit(logIndex(9));
  target.settle();
  expect(paths()).toContain(`${FILE}.part`);

  target.storage.noteCommit(logIndex(10));
  target.settle();
  expect(paths()).not.toContain(`${FILE}.part`);
});

test('another leader goes on where one stopped; what does not fit is answered with what does', () => {
  const first = withSnapshot(1);
  const second = withSnapshot(2, undefined, 1);
  const target = new StorageHarness(3);
  target.start();
  transfer(first, target, 100, 0, 500);
  target.events = [];
  target.storage.storeSnapshot(savedIn(second), 900, new Uint8Array(5));
  target.settle();
  expect(target.events).toEqual([{ type: 'snapshot-stored', index: 10, offset: 500 }]);

  const events = transfer(second, target, 100, 500);

  expect(events.at(-1)).toMatchObject({ type: 'snapshot-installed' });
});

test('any byte of a received snapshot changed: it is rejected, and starts over', () => {
  const source = withSnapshot(1, linesUpTo(3));
  const meta = savedIn(source);
  const file = source.file(FILE);
  const target = new StorageHarness(2);
  target.start();
  for (let at = 0; at < file.length; at++) {
    const changed = file.slice();
    changed[at] = (changed[at] ?? 0) ^ 1;
    target.events = [];
    target.storage.storeSnapshot(meta, 0, changed);
    target.settle();
    expect(target.events).toMatchObject([
      { type: 'snapshot-rejected', index: 10 },
      { type: 'snapshot-stored', index: 10, offset: 0 },
    ]);
  }
  expect(target.disk.files().some(([name]) => name.startsWith('snapshots/'))).toBe(false);
  expect(transfer(source, target, 64).at(-1)).toMatchObject({ type: 'snapshot-installed' });
});

test('a received snapshot whose state cannot be restored replaces nothing', () => {
  const source = withSnapshot(1, ['{"key":"no head"}']);
  const target = new StorageHarness(2, { reader: new SnapshotRestorer() });
  target.start();
  target.storage.append(commands(1, 3));
  target.settle();

  const events = transfer(source, target, 1_000);

  expect(typesOf(events)).toEqual(['snapshot-rejected', 'snapshot-stored']);
  expect(target.start()).toMatchObject({ snapshot: null, entries: { length: 3 } });
});

test('rule 35: a snapshot that is not newer than what is committed is not taken', () => {
  const source = withSnapshot(1);
  const target = new StorageHarness(2);
  target.start();
  target.storage.append(commands(1, 11));
  target.settle();
  target.storage.noteCommit(logIndex(10));
  target.events = [];

  target.storage.storeSnapshot(savedIn(source), 0, source.file(FILE));
  target.settle();

  expect(typesOf(target.events)).toEqual(['snapshot-rejected', 'snapshot-stored']);
});

test('rules 32, 34: whatever a crash leaves of an installation is the old state or the new one', () => {
  let installed = 0;
  let before = 0;
  fc.assert(
    fc.property(fc.nat(), fc.nat(80), fc.integer({ min: 1, max: 14 }), (seed, steps, entries) => {
      const source = withSnapshot(1);
      const target = new StorageHarness(seed, { segmentBytes: 300 });
      target.start();
      // Entries of another term: a suffix that conflicts with the snapshot, where it is long enough.
      for (let first = 1; first <= entries; first++) {
        target.storage.append(commands(first, 1, 7));
        target.settle();
      }
      target.events = [];
      target.storage.storeSnapshot(savedIn(source), 0, source.file(FILE));
      for (let step = 0; step < steps; step++) if (!target.deliver()) target.wait(0);
      const isInstalled = typesOf(target.events).includes('snapshot-installed');
      target.crash();

      const recovered = target.start();

      if (isInstalled) expect(recovered.snapshot?.index).toBe(10);
      if (recovered.snapshot === null) {
        before++;
        expect(recovered.entries).toHaveLength(entries);
      } else {
        installed++;
        expect(recovered).toMatchObject({ base: { index: 10, term: 1 }, entries: [] });
        expect(recovered.stateLines).toEqual(linesUpTo(50));
      }
      target.storage.append(commands(recovered.snapshot === null ? entries + 1 : 11, 1, 8));
      target.settle();
      target.crash();
      expect(target.start().entries.at(-1)?.term).toBe(8);
    }),
    { numRuns: sized(300, 100) },
  );
  // Both ends came up. The rarer one takes about a tenth of the runs.
  expect(Math.min(installed, before)).toBeGreaterThan(0);
});

test('the notes of a replaced log confirm no entry of the new one', () => {
  const target = new StorageHarness(2, { segmentBytes: 8192 });
  target.start();
  target.storage.append(commands(1, 14, 7));
  target.settle();
  const replaced = target.file(segmentPath(1)).slice();
  transfer(withSnapshot(1), target, 100_000);
  target.kill();
  // The power has failed before the removal of the old segment was synced.
  target.disk.setFile(segmentPath(1), replaced);

  expect(target.start()).toMatchObject({ base: { index: 10 }, entries: [] });
  target.storage.append(commands(11, 2, 8));
  target.settle();
  target.kill();

  // Only a note of its own shows that a later fault in entry 11 is damage, and not a torn write.
  const damaged = target.text(segmentPath(11)).replace('v8.11', 'v8.00');
  target.disk.setFile(segmentPath(11), new TextEncoder().encode(damaged));
  expect(target.recover()).toMatchObject({ code: 'damaged' });
});

test('a newer snapshot removes the older one, but not while it is being read', () => {
  const bench = withSnapshot(1);
  const marker = { index: logIndex(13), term: term(1), membership: MEMBERSHIP };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }]);
  bench.settle();
  bench.storage.noteCommit(logIndex(13));
  const chunk = chunkOf({ index: logIndex(10) } as SnapshotMeta, 0, 10);
  bench.storage.readSnapshot(chunk);
  const names = (): string[] =>
    bench.disk.files().flatMap(([name]) => (name.startsWith('snapshots/') ? [name] : []));
  bench.events = [];

  bench.storage.beginSnapshot(marker, { next: () => null, close: () => undefined });
  while (bench.storage.writeSnapshotSlice(10) || bench.deliver());

  expect(typesOf(bench.events)).toContain('snapshot-saved');
  expect(names()).toEqual([FILE, snapshotPath(13)]);
  bench.settle();
  expect(names()).toEqual([snapshotPath(13)]);
  bench.storage.readSnapshot(chunk);
  bench.settle();
  expect(bench.events.at(-1)).toMatchObject({
    type: 'snapshot-read',
    chunk,
    data: new Uint8Array(0),
  });
});

test('a replaced snapshot stays for as long as it is being sent, and no longer', () => {
  const bench = withSnapshot(1);
  const marker = { index: logIndex(13), term: term(1), membership: MEMBERSHIP };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }]);
  bench.settle();
  bench.storage.noteCommit(logIndex(13));
  const names = (): string[] =>
    bench.disk.files().flatMap(([name]) => (name.startsWith('snapshots/') ? [name] : []));
  bench.storage.keepSnapshots([logIndex(10)]);
  bench.storage.beginSnapshot(marker, { next: () => null, close: () => undefined });
  bench.settle();
  expect(names()).toEqual([FILE, snapshotPath(13)]);
  expect(bench.storage.deadline()).toBe(Infinity);
  bench.storage.keepSnapshots([]);
  bench.settle();
  expect(names()).toEqual([snapshotPath(13)]);
});

test('a damaged newest snapshot with an older one and the whole log is set aside', () => {
  const bench = withSnapshot(1);
  const older = bench.file(FILE);
  const marker = { index: logIndex(13), term: term(1), membership: MEMBERSHIP };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }]);
  bench.settle();
  bench.storage.noteCommit(logIndex(13));
  bench.storage.beginSnapshot(marker, { next: () => null, close: () => undefined });
  bench.settle();
  bench.kill();
  bench.disk.setFile(FILE, older);
  bench.disk.setFile(snapshotPath(13), new TextEncoder().encode('{"snapshot":'));

  const recovered = bench.start();

  expect(recovered.snapshot?.index).toBe(10);
  expect(recovered.entries.at(-1)?.index).toBe(13);
  expect(bench.text('quarantine/0001-snapshots-00000000000000000013.jsonl')).toBe('{"snapshot":');
});

test('a log that begins behind a missing snapshot is refused', () => {
  const bench = withSnapshot(1);
  bench.storage.releaseLog(logIndex(10));
  bench.settle();
  bench.kill();
  expect(bench.disk.files().map(([name]) => name)).not.toContain(segmentPath(1));
  bench.disk.setFile(FILE, null);

  expect(bench.recover()).toMatchObject({
    code: 'damaged',
    message: expect.stringContaining('there is no snapshot') as unknown,
  });
});
