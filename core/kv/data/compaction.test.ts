import fc from 'fast-check';
import { compaction } from '../commands/command-text.js';
import { Keyspace } from './keyspace.js';
import { Driver, EVERYTHING, put, range, remove, txn } from '../testing/driver.js';
import type { Change, Pair, HistoryPosition } from '../types.js';
import { finish } from '../work.js';
import { sized } from '#testing/jest/size.js';

/** All versions that are in memory, visible or not. */
function versionsIn(keyspace: Keyspace): Pair[] {
  const versions: Pair[] = [];
  const items = keyspace.iterate('', null);
  for (let item = items.next(); item !== null; item = items.next()) {
    for (let at = 0; at < item.versionCount; at++) versions.push(item.versionAt(at));
  }
  return versions;
}

/** Deletes the key; whether there was one. */
function removed(keyspace: Keyspace, key: string, revision: number): boolean {
  return finish(keyspace.remove({ key, end: null }, revision)) === 1;
}

describe('compaction', () => {
  test('memory stays bounded: what is compacted and worked off is gone, all the rest is there', () => {
    // Each number is a change: which key, and whether it is deleted, alone or with others.
    fc.assert(
      fc.property(
        fc.array(fc.nat(12), { maxLength: 60, size: 'max' }),
        fc.nat(),
        fc.integer({ min: 1, max: 4 }),
        (changes, upTo, steps) => {
          const keyspace = new Keyspace();
          for (const change of changes) {
            const revision = keyspace.revision + 1;
            const key = `k${change % 5}`;
            if (change < 5) keyspace.put(key, '', 0, revision);
            else if (change < 10) {
              if (!removed(keyspace, key, revision)) continue;
            } else if (finish(keyspace.remove({ key: 'k1', end: key }, revision)) === 0) continue;
            keyspace.completeRevision(revision);
          }
          const all = versionsIn(keyspace);
          const compacted = 1 + (upTo % keyspace.revision);
          keyspace.compact(compacted);
          while (keyspace.freeCompacted(steps, compacted));
          const visible = all.filter((version) => {
            if (version.modRevision >= compacted) return true;
            const next = all.find(
              (v) => v.key === version.key && v.modRevision > version.modRevision,
            );
            return version.version > 0 && (next?.modRevision ?? Infinity) >= compacted;
          });
          expect(versionsIn(keyspace)).toEqual(visible);
        },
      ),
      { numRuns: sized(300) },
    );
  });

  test('a slice does as many steps as it is told, and says whether there is more', () => {
    const keyspace = new Keyspace();
    for (let revision = 2; revision <= 11; revision++) {
      keyspace.put('a', '', 0, revision);
      keyspace.completeRevision(revision);
    }
    expect(keyspace.freeCompacted(5, Infinity)).toBe(false);
    keyspace.compact(11);
    expect(keyspace.freeCompacted(4, 11)).toBe(true);
    expect(versionsIn(keyspace)).toHaveLength(7);
    expect(keyspace.freeCompacted(4, 8)).toBe(false);
    expect(versionsIn(keyspace)).toHaveLength(5);
    expect(keyspace.freeCompacted(3, 11)).toBe(false);
    expect(versionsIn(keyspace)).toHaveLength(2);
  });

  test('the history is small again as soon as it is compacted, before anything is removed', () => {
    const driver = new Driver();
    expect(driver.store.sizes.historyBytes).toBe(0);
    for (let i = 0; i < 100; i++) driver.do(put('a', 'x'.repeat(1000)));
    const bytes = driver.store.sizes.historyBytes;
    expect(bytes).toBeGreaterThan(99_000);
    expect(bytes).toBeLessThan(120_000);
    driver.compact(51);
    expect(driver.store.sizes.historyBytes / bytes).toBeCloseTo(0.5, 1);
    driver.compact(101);
    expect(driver.store.sizes.historyBytes).toBe(0);
    driver.do(put('b', '1'));
    const one = driver.store.sizes.historyBytes;
    expect(one).toBeGreaterThan(0);
    while (driver.store.freeCompacted(7));
    expect(driver.store.sizes.historyBytes).toBe(one);
  });

  test('many overwrites and re-creations, compacted as they go, leave nothing behind', () => {
    const keyspace = new Keyspace();
    for (let i = 0; i < sized(200_000); i++) {
      const revision = keyspace.revision + 1;
      const key = `k${i % 7}`;
      if (i % 3 === 2 && removed(keyspace, key, revision)) {
        keyspace.completeRevision(revision);
      } else {
        keyspace.put(key, 'x', 0, revision);
        keyspace.completeRevision(revision);
      }
      if (i % 100 === 99) keyspace.compact(keyspace.revision);
      keyspace.freeCompacted(2, Infinity);
    }
    keyspace.compact(keyspace.revision);
    while (keyspace.freeCompacted(1000, Infinity));
    // The change of the compacted revision stays.
    expect(versionsIn(keyspace).length).toBeLessThanOrEqual(keyspace.size + 2);
    expect(keyspace.size).toBeLessThanOrEqual(7);
    expect(keyspace.historyBytes).toBe(0);
  });
});

describe('the history as a watch wants it', () => {
  const from = (revision: number, key = ''): HistoryPosition => ({ revision, sub: 0, key });

  test('changes from a place on, in the order of the operations, with the pair before', () => {
    const driver = new Driver();
    driver.do(put('a', '1'));
    driver.do(txn([], [put('c', '3'), put('b', '2'), remove('a')]));
    driver.do(put('a', '4'));
    expect(driver.store.history.changesFrom(from(2), 100)).toMatchObject({
      changes: [
        { pair: { key: 'a', value: '1', modRevision: 2 }, previous: null },
        { pair: { key: 'c', modRevision: 3 } },
        { pair: { key: 'b', modRevision: 3 } },
        { pair: { key: 'a', modRevision: 3, version: 0 }, previous: { value: '1' } },
        { pair: { key: 'a', value: '4', modRevision: 4, version: 1 }, previous: null },
      ],
      next: from(5),
    });
    expect(driver.store.history.changesFrom(from(5), 10)).toEqual({ changes: [], next: from(5) });
  });

  test('in pieces of any size it is the same, also within the revision of a large deletion', () => {
    const driver = new Driver();
    for (let at = 0; at < 200; at += 1) driver.do(put(`k${at}`, 'v'.repeat(at)));
    driver.do(txn([], [put('a', '1'), put('k5', '2'), remove('k6', 'l'), put('z', '3')]));
    const { store } = driver;
    const whole = store.history.changesFrom(from(2), Infinity);
    if ('kind' in whole) throw new Error(whole.message);
    expect(whole.changes.length).toBeGreaterThan(230);

    for (const units of [0, 3, 50]) {
      const pieces: Change[] = [];
      for (let place = from(2); place.revision <= store.revision;) {
        const piece = store.history.changesFrom(place, units);
        if ('kind' in piece) throw new Error(piece.message);
        pieces.push(...piece.changes);
        place = piece.next;
      }
      expect(pieces).toEqual(whole.changes);
    }
  });

  test('is refused before the compacted revision; after the newest there is nothing yet', () => {
    const driver = new Driver();
    for (const value of ['1', '2', '3']) driver.do(put('a', value));
    driver.compact(3);
    expect(driver.store.history.changesFrom(from(2), 10)).toMatchObject({
      code: 'revision-compacted',
    });
    expect(driver.store.history.changesFrom(from(3), 10)).toMatchObject({
      changes: [
        { pair: { value: '2' }, previous: null },
        { pair: { value: '3' }, previous: { value: '2' } },
      ],
    });
    expect(driver.store.history.changesFrom(from(9), 10)).toMatchObject({ changes: [] });
    expect(driver.read(range(EVERYTHING.key, EVERYTHING.end))).toMatchObject({ count: 1 });
  });
});

test('a client can compact each revision once, also one that the cluster has compacted by itself', () => {
  const driver = new Driver();
  for (const value of ['1', '2', '3', '4']) driver.do(put('a', value));
  const kinds = (...revisions: number[]) => revisions.map((each) => driver.compact(each).kind);
  expect(kinds(-1, 0, 0)).toEqual(['refused', 'compact', 'refused']);
  driver.apply(compaction(4));
  expect(driver.lines()[0]).toContain('"compacted":4,"nextCompact":1,');
  expect(kinds(3, 3, 2)).toEqual(['compact', 'refused', 'refused']);
  expect(driver.store.compactedRevision).toBe(4);
});

test.each([
  ['some MiB without a quota', 0, [true, false, false]],
  ['what is free of the quota', 50 * 1024 * 1024, [true, true, false]],
])('compacted changes are held for watches, but only up to %s', (_, capacity, expected) => {
  const driver = new Driver();
  driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity });
  const { store } = driver;
  const value = 'x'.repeat(1024 * 1024);
  store.history.holdChanges(2);
  const isHeldAfter = (puts: number): boolean => {
    for (let left = puts; left > 0; left--) {
      const operation = put('a', value);
      store.apply(store.appliedIndex + 1, '', {
        kind: 'write',
        session: 0,
        sequence: 0,
        lowestAwaited: 0,
        operation,
      });
    }
    store.apply(store.appliedIndex + 1, '', compaction(store.revision));
    while (store.freeCompacted(100));
    return 'changes' in store.history.heldChangesFrom({ revision: 2, sub: 0, key: '' }, 1);
  };
  expect([20, 20, 20].map(isHeldAfter)).toEqual(expected);
});
