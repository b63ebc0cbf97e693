import fc from 'fast-check';
import { METHODS } from '../../api/methods.js';
import { decode } from '../../protobuf/index.js';
import type { WriteOperation } from '../operations/index.js';
import type { Store } from '../store.js';
import { Driver, put, remove, storeFrom } from '../testing/driver.js';

const MINUTE = 60_000;
const CONTEXT = { user: undefined, deadlines: null, audit: () => undefined };

function write(
  driver: Driver,
  minute: number,
  operation: WriteOperation = put('a', ''),
  user = 'ada',
): void {
  driver.apply({
    kind: 'write',
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    operation,
    timeMs: minute * MINUTE,
    user,
  });
}

function writtenAt(minutes: readonly number[]): Driver {
  const driver = new Driver();
  for (const minute of minutes) write(driver, minute);
  return driver;
}

/** Describes all revisions from 2 on. */
function stampsOf(store: Store, key = 'a') {
  const revisions = Array.from({ length: store.revision - 1 }, (_, at) => ({
    revision: at + 2,
    key,
  }));
  const response = store.answer({ kind: 'describe-revisions', revisions }, CONTEXT);
  return decode(METHODS.DescribeRevisions.response, response as Uint8Array).stamps;
}

const minutesOf = (store: Store): number[] => stampsOf(store).map(({ timeMs }) => timeMs / MINUTE);

function revisionAt(store: Store, minute: number): number | string | undefined {
  const response = store.answer({ kind: 'find-revision', timeMs: minute * MINUTE }, CONTEXT);
  if (response === null || 'kind' in response) return response?.message;
  return decode(METHODS.FindRevision.response, response).revision;
}

test.each([
  ['ahead', 1e6],
  ['behind', 1],
])('a leader whose clock is far %s spoils only its own times', (_, wrong) => {
  const { store } = writtenAt([100, 101, wrong, wrong + 1, 104, 105]);
  expect(minutesOf(store)).toEqual([100, 101, 101, 101, 104, 105]);
  expect([99, 100, 104, 200].map((minute) => revisionAt(store, minute))).toEqual([1, 2, 6, 7]);
});

test('with any clocks, times never decrease, and a replica from a snapshot has the same', () => {
  const clocks = fc.array(
    fc.nat(200).map((step) => step / 16),
    { minLength: 1, maxLength: 30, size: 'max' },
  );
  fc.assert(
    fc.property(clocks, clocks, fc.nat(), (before, after, compacted) => {
      const driver = writtenAt(before);
      driver.compact(compacted % (driver.store.revision + 1));
      driver.store.freeCompacted(1_000);
      const replica = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
      for (const each of [driver, replica]) for (const minute of after) write(each, minute);
      const minutes = minutesOf(driver.store);
      expect(minutes).toEqual([...minutes].sort((a, b) => a - b));
      expect(minutesOf(replica.store)).toEqual(minutes);
      expect([replica.lines(), replica.store.memory]).toEqual([
        driver.lines(),
        driver.store.memory,
      ]);
    }),
  );
});

test('the user is named only with a key that the revision has changed', () => {
  const driver = writtenAt([1]);
  write(driver, 1, put('b', ''), 'bob');
  write(driver, 2, remove('missing'), 'eve');
  write(driver, 3, remove('a'), 'cy');
  write(driver, 4, { kind: 'grant', lease: 7, ttl: 5 });
  const granted = driver.store.appliedIndex;
  write(driver, 4, put('a', '', { lease: 7 }));
  driver.apply({ kind: 'expire-lease', lease: 7, granted, timeMs: 5 * MINUTE });
  const store = storeFrom(driver.lines(), 9);
  const users = (key: string) =>
    stampsOf(store, key)
      .map(({ user }) => user)
      .join();
  expect(['a', 'b', ''].map(users)).toEqual(['ada,,cy,ada,', ',bob,,,', ',,,,']);
  expect(minutesOf(store)).toEqual([1, 1, 3, 4, 5]);
});

test('a time before the history is refused, and says how far back it goes', () => {
  const driver = writtenAt([1, 2, 2, 3]);
  driver.compact(4);
  expect(revisionAt(driver.store, 2)).toBe(4);
  expect(revisionAt(driver.store, 1)).toContain(
    'only to 1970-01-01T00:02:00.000Z; give a revision from 4',
  );
});

test('an open snapshot keeps its stamps through a compaction', () => {
  const driver = writtenAt(Array.from({ length: 9_000 }, (_, at) => at + 1));
  const expected = driver.lines();
  const cursor = driver.store.beginSnapshot();
  write(driver, 10_000);
  driver.compact(driver.store.revision);
  while (driver.store.freeCompacted(1_000));
  const lines = [];
  for (let next = cursor.next(500); next !== null; next = cursor.next(500)) lines.push(...next);
  expect(lines).toEqual(expected);
  expect(driver.lines().filter((line) => line.startsWith('{"stamp"'))).toHaveLength(1);
});
