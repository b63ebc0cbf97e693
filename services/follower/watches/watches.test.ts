import fc from 'fast-check';
import { inRange } from '#core/kv/data/key-range.js';
import type { Change, HistoryPosition, Store, Watch } from '#core/kv/index.js';
import { Driver, put, remove, txn } from '#core/kv/testing/driver.js';
import type { WatchMessage, WatchRead } from './watch-feed.js';
import { PROGRESS_EVERY_MS, Watches } from './watches.js';
import { sized } from '#testing/jest/size.js';

const CREDIT = 2;

const wanting = (wants: Partial<Watch> = {}): Watch => ({
  kind: 'watch',
  key: '\0',
  end: '\0',
  from: null,
  isResumed: false,
  puts: true,
  deletes: true,
  previous: false,
  ...wants,
});

function read(id: number, operation: Watch, credit = 0, connection = 1): WatchRead {
  const rest = { caller: {}, linearizable: true, minRevision: 0, dueAt: Infinity };
  return { ...rest, connection, id, operation, credit };
}

const shown = ({ pair: { key, modRevision, version } }: Change): string =>
  `${version === 0 ? '-' : '+'}${key}@${modRevision}`;

/** As a node does it in each event. */
function removeCompacted(watches: Watches, store: Store, now: number): void {
  watches.hold(store, now);
  while (store.history.hasWork) store.freeCompacted(100);
}

/** What the client of one watch sees, over several nodes. */
class Client {
  readonly seen: string[] = [];
  position: Watch;
  isOver = false;
  /** The last message said that more of its revision follows. */
  isPartial = false;
  #revision = 0;

  constructor(readonly wants: Watch) {
    this.position = wants;
  }

  take({ result, position }: WatchMessage): void {
    const { revision, changes, isPartial, oldest } = result;
    if (oldest > 0) this.isOver = true;
    else {
      // A revision comes in one message, unless the one before said that there is more.
      const [first] = changes;
      if (first !== undefined && !this.isPartial) {
        expect(first.pair.modRevision).toBeGreaterThan(this.#revision);
      }
      expect(revision).toBeGreaterThanOrEqual(this.#revision);
      this.#revision = revision;
      this.isPartial = isPartial;
    }
    this.seen.push(...changes.map(shown));
    if (position === null) return;
    // The name of a key is a secret for those who may not read it.
    expect(position.key === '' || inRange(position.key, this.wants)).toBe(true);
    this.position = { ...this.wants, from: position, isResumed: true };
  }
}

/** The changes that a watch must get, from its first place on. */
function expected(store: Store, wants: Watch, from: HistoryPosition): string[] {
  const history = store.history.changesFrom(from, Infinity);
  if ('kind' in history) throw new Error(history.message);
  return history.changes
    .filter(({ pair }) => inRange(pair.key, wants))
    .filter(({ pair }) => (pair.version === 0 ? wants.deletes : wants.puts))
    .map(shown);
}

/** It is read in four parts, if each has this many units. */
const largeRevision = (units: number) =>
  txn(
    [],
    ['a', 'a/1', 'a/2', 'b', 'c'].map((key) => put(key, 'v'.repeat(key === 'a' ? 1 : 256 * units))),
  );
const LARGE_REVISION = largeRevision(500);
const SMALL_READ_UNITS = 30;

const key = fc.constantFrom('a', 'a/1', 'a/2', 'b');
const range = fc.constantFrom<Partial<Watch>>(
  { key: 'a', end: null },
  { key: 'a', end: 'b' },
  { key: 'a/2', end: 'b\0' },
  { key: '\0', end: '\0' },
  { key: 'a', end: 'b', puts: false },
  { key: 'a', end: 'b', deletes: false },
);
const step = fc.oneof(
  { weight: 5, arbitrary: fc.record({ do: fc.constant('put' as const), key }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('clear' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('many' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('crowd' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('large' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('ask' as const), who: fc.nat(9) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('pause' as const) }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('event' as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('grant' as const), who: fc.nat(9) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('fail-over' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('fill' as const), bytes: fc.nat(1) }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant('watch' as const), range, back: fc.nat(20) }),
  },
);

test('each watch gets each change once and in order, over slow clients, full connections and lost nodes', () => {
  let resumed = 0;
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      const driver = new Driver();
      const { store } = driver;
      let unread = 0;
      let watches = new Watches(() => unread, SMALL_READ_UNITS);
      const clients: Client[] = [];
      const first: HistoryPosition[] = [];
      let now = 0;
      const deliver = (messages: readonly WatchMessage[]): void => {
        for (const message of messages) {
          for (const { id } of message.reads) clients[id]?.take(message);
        }
      };
      const event = (): void => {
        const messages = watches.next(store, (now += 1));
        expect(unread > 1 && messages.some(({ result }) => result.changes.length > 0)).toBe(false);
        deliver(messages);
      };
      for (const each of steps) {
        switch (each.do) {
          case 'put':
            driver.do(put(each.key, 'v'));
            break;
          case 'clear':
            driver.do(txn([], [put('b', '1'), remove('a', 'b')]));
            break;
          case 'many':
            for (let at = 0; at < 40; at += 1) driver.do(put(`a/${at}`, 'v'.repeat(100)));
            break;
          case 'large':
            driver.do(largeRevision(SMALL_READ_UNITS));
            break;
          case 'ask':
            watches.grant(1, each.who, 0);
            break;
          case 'crowd':
            // So that changes are gathered. Nobody reads these.
            for (let at = watches.sizeOf(2); at < 100; at += 1) {
              watches.add(read(1_000 + at, wanting({ key: 'b', end: null }), 0, 2), store, now);
            }
            break;
          case 'event':
            event();
            break;
          case 'pause':
            now += PROGRESS_EVERY_MS;
            break;
          case 'grant':
            watches.grant(1, each.who, 1);
            break;
          case 'fill':
            unread = each.bytes * 1.25;
            break;
          case 'fail-over':
            watches = new Watches(() => unread, SMALL_READ_UNITS);
            clients.forEach(({ position }, id) => {
              deliver([watches.add(read(id, position, CREDIT), store, now)]);
              resumed += 1;
            });
            break;
          case 'watch': {
            const from = { revision: Math.max(1, store.revision + 1 - each.back), sub: 0, key: '' };
            const wants = wanting({ ...each.range, from: each.back === 0 ? null : from });
            first.push(from);
            clients.push(new Client(wants));
            const id = clients.length - 1;
            deliver([watches.add(read(id, wants, CREDIT), store, now)]);
          }
        }
      }
      unread = 0;
      event();
      for (let more = 0; more < 200; more += 1) {
        // Too short for the periodic message about progress.
        now += 10;
        // Without writes, a node wakes only at the deadline.
        if (now >= watches.deadline) event();
        clients.forEach((_, id) => watches.grant(1, id, 1));
      }
      expect(watches.deadline).toBeGreaterThan(now);
      clients.forEach(({ seen, wants, isPartial }, id) => {
        expect(isPartial).toBe(false);
        expect(seen).toEqual(expected(store, wants, first[id] as HistoryPosition));
      });
    }),
    { numRuns: sized(150, 50) },
  );
  expect(resumed).toBeGreaterThan(100);
});

describe('watches', () => {
  const driver = new Driver();
  const { store } = driver;

  test('the same message goes to all that want the same, a thousand at a time', () => {
    const watches = new Watches(() => 0);
    for (let id = 0; id < 1_200; id += 1)
      watches.add(read(id, wanting({ key: 'x', end: null })), store, 0);
    watches.add(read(5_000, wanting({ key: 'y', end: null })), store, 0);
    driver.do(put('x', '1'));

    const events = [1, 2, 3, 4].map((now) => watches.next(store, now));

    expect(events.map((each) => each.map(({ reads }) => reads.length))).toEqual([
      [500],
      [500],
      [200],
      [],
    ]);
    expect(watches.deadline).toBe(PROGRESS_EVERY_MS);
  });

  test('an idle watch hears how far the history is, and can go on from there', () => {
    const watches = new Watches(() => 0);
    watches.add(read(1, wanting({ key: 'idle', end: null })), store, 0);
    driver.do(put('x', '2'));
    expect(watches.next(store, 1)).toEqual([]);

    const [told] = watches.next(store, PROGRESS_EVERY_MS);

    expect(told).toMatchObject({
      result: { revision: store.revision, changes: [] },
      position: { revision: store.revision + 1 },
    });
    expect(watches.next(store, 2 * PROGRESS_EVERY_MS)).toEqual([]);
  });

  test('an idle watch hears it also if each event has a change for another watch', () => {
    const watches = new Watches(() => 0);
    watches.add(read(1, wanting({ key: 'idle', end: null })), store, 0);
    watches.add(read(2, wanting({ key: 'x', end: null })), store, 0);
    const messages = [-1, 0, 1].flatMap((ms) => {
      driver.do(put('x', 'busy'));
      return watches.next(store, PROGRESS_EVERY_MS + ms);
    });
    expect(messages.map(({ reads }) => reads[0]?.id)).toEqual([2, 1, 2]);
  });

  test('ends, with the oldest revision, if its next change is compacted', () => {
    const watches = new Watches(() => 0);
    const slow = read(1, wanting(), 1);
    watches.add(slow, store, 0);
    watches.add(
      read(2, wanting({ from: { revision: store.revision + 3, sub: 0, key: '' } })),
      store,
      0,
    );
    for (const value of ['3', '4', '5']) driver.do(put('x', value));
    watches.next(store, 1);
    driver.compact(store.revision - 1);
    removeCompacted(watches, store, 1);
    watches.grant(1, 1, 5);

    const messages = [2, 3, 4].flatMap((now) => watches.next(store, now));

    expect(messages).toMatchObject([
      { reads: [slow], result: { oldest: store.revision - 1, changes: [] }, position: null },
    ]);
    expect(watches.size).toBe(1);
  });

  test('a watch that keeps up gets changes that are compacted at once, and a new one does not', () => {
    const watches = new Watches(() => 0);
    const from = { revision: store.revision + 1, sub: 0, key: '' };
    watches.add(read(1, wanting({ previous: true })), store, 0);
    for (const value of ['6', '7', '8']) driver.do(put('y', value));
    driver.compact(store.revision);
    removeCompacted(watches, store, 0);
    watches.add(read(2, wanting({ from })), store, 1);

    const changes = [
      { previous: null },
      { previous: { value: '6' } },
      { previous: { value: '7' } },
    ];
    expect(watches.next(store, 1)).toMatchObject([
      { reads: [{ id: 1 }], result: { changes, oldest: 0 } },
      { reads: [{ id: 2 }], result: { changes: [], oldest: store.revision } },
    ]);
    removeCompacted(watches, store, 1);
    expect(store.history.heldChangesFrom(from, 9)).toMatchObject({ code: 'revision-compacted' });
  });

  test('nothing is left of the watches of a closed connection', () => {
    const watches = new Watches(() => 0);
    watches.add(read(1, wanting()), store, 0);
    watches.add(
      read(2, wanting({ from: { revision: store.revision, sub: 0, key: '' } })),
      store,
      0,
    );
    watches.add(read(3, wanting(), 0, 2), store, 0);
    watches.forget(1);
    expect([watches.size, watches.sizeOf(1), watches.sizeOf(2)]).toEqual([1, 0, 1]);
    expect(watches.cancel(2, 3)).toBe(true);
    expect(watches.deadline).toBe(Infinity);
  });
});

test('a watch catches up although a compaction ends an older one beside it', () => {
  const driver = new Driver();
  const { store } = driver;
  const watches = new Watches(() => 0);
  for (const value of ['2', '3', '4', '5']) driver.do(put('x', value));
  const from = (revision: number) => wanting({ from: { revision, sub: 0, key: '' } });
  watches.add(read(1, from(2)), store, 0);
  watches.add(read(2, from(5)), store, 0);
  driver.compact(4);
  removeCompacted(watches, store, 0);

  const results = [1, 2, 3].flatMap((now) => watches.next(store, now)).map(({ result }) => result);

  expect(results.map(({ oldest }) => oldest)).toEqual([4, 0]);
  expect(results.flatMap(({ changes }) => changes.map(shown))).toEqual(['+x@5']);
});

describe('after a compaction at the newest revision, a node that had no watches', () => {
  const HELD_MS = 10_000;
  const from = { revision: 3, sub: 0, key: '' };

  function resultsAt(now: number, wants: Partial<Watch>): WatchMessage['result'][] {
    const driver = new Driver();
    const { store } = driver;
    const watches = new Watches(() => 0, undefined, HELD_MS);
    driver.do(put('a', '1'));
    removeCompacted(watches, store, 0);
    driver.do(put('a', '2'));
    driver.do(remove('a', 'b'));
    driver.compact(store.revision);
    for (const time of [PROGRESS_EVERY_MS, now]) removeCompacted(watches, store, time);
    watches.add(read(1, wanting({ previous: true, from, ...wants })), store, 0);
    return resultsOf(watches, store);
  }

  test('continues the watch of a lost node, with the previous pairs', () => {
    const changes = [{ previous: { value: '1' } }, { previous: { value: '2' } }];
    expect(resultsAt(HELD_MS, { isResumed: true })[0]).toMatchObject({ changes, oldest: 0 });
  });

  test('gives such a watch its new position at once, also if it is idle', () => {
    const idle = { key: 'idle', end: null, isResumed: true };
    expect(resultsAt(HELD_MS, idle)).toMatchObject([{ revision: 4, changes: [], oldest: 0 }]);
  });

  test('does so only for a while', () => {
    expect(resultsAt(2 * HELD_MS, { isResumed: true })).toMatchObject([{ oldest: 4 }]);
  });

  test('shows a new watch nothing of what it holds', () => {
    expect(resultsAt(HELD_MS, {})).toMatchObject([{ changes: [], oldest: 4 }]);
    expect(resultsAt(HELD_MS, { from: { ...from, revision: 4 } })).toMatchObject([
      { changes: [{ previous: null }] },
    ]);
  });
});

describe('many watches on one key', () => {
  function crowd(size: number, from: HistoryPosition | null = null) {
    const driver = new Driver();
    const watches = new Watches(() => 0);
    for (let id = 0; id < size; id += 1) watches.add(read(id, wanting({ from })), driver.store, 0);
    /** For each message: the number of its watches, and of its changes. */
    const sent = (now: number): number[][] =>
      watches
        .next(driver.store, now)
        .map(({ reads, result }) => [reads.length, result.changes.length]);
    return { driver, watches, sent };
  }

  test('get a large value a few at a time', () => {
    const { driver, sent } = crowd(20);
    driver.do(put('x', 'v'.repeat(1 << 20)));
    expect([1, 2, 3, 4].flatMap(sent).map(([watches]) => watches)).toEqual([8, 8, 4]);
  });

  test('get the first change at once, and those right after it together', () => {
    const { driver, watches, sent } = crowd(200);
    const afterPuts = [0, 1, 2].map((now) => {
      driver.do(put('x', 'v'));
      return sent(now);
    });
    expect(afterPuts).toEqual([[[200, 1]], [], []]);
    expect(watches.deadline).toBe(12);
    expect(sent(12)).toEqual([[200, 2]]);
  });

  test('lose nothing if the changes that wait are compacted', () => {
    const { driver, sent } = crowd(200);
    for (const now of [0, 1, 2]) {
      driver.do(put('x', 'v'));
      sent(now);
    }
    driver.compact(driver.store.revision);
    expect(sent(12)).toEqual([[200, 2]]);
  });

  test('get no change twice if they have no credit when progress is due', () => {
    const driver = new Driver();
    const watches = new Watches(() => 0);
    const add = (id: number) =>
      watches.add(read(id, wanting({ key: 'x', end: null }), 2), driver.store, 0);
    for (let id = 0; id < 100; id += 1) add(id);
    driver.do(put('x', 'v'));
    add(100);
    driver.do(put('y', 'v'));
    const seenAt = (ms: number): string[] =>
      watches
        .next(driver.store, PROGRESS_EVERY_MS + ms)
        .flatMap(({ result }) => result.changes.map(shown));
    expect([-1, 0].flatMap(seenAt)).toEqual(['+x@2']);
    watches.grant(1, 0, 2);
    expect([1, 20, 21].flatMap(seenAt)).toEqual([]);
  });

  test('share their message also if they begin at another revision', () => {
    const { driver, sent } = crowd(20, { revision: 3, sub: 0, key: '' });
    for (const value of ['2', '3']) driver.do(put('x', value));
    expect(sent(0)).toEqual([[20, 1]]);
  });
});

/** The results of all events that are due at once. */
function resultsOf(watches: Watches, store: Store): WatchMessage['result'][] {
  const messages = watches.next(store, 0);
  while (watches.deadline <= 0) messages.push(...watches.next(store, 0));
  return messages.map(({ result }) => result);
}

describe('a revision that is read in parts', () => {
  test.each([
    ['the first key', 'a', null],
    ['a key in the middle', 'a/2', null],
    ['the last key', 'c', null],
    ['the first key, from the past', 'a', { revision: 2, sub: 0, key: '' }],
  ])('ends at once for a watch of %s', (_, key, from) => {
    const driver = new Driver();
    const watches = new Watches(() => 0);
    const add = () => watches.add(read(1, wanting({ key, end: null, from })), driver.store, 0);
    if (from === null) add();
    driver.do(LARGE_REVISION);
    if (from !== null) add();
    const results = resultsOf(watches, driver.store);
    expect(results.flatMap(({ changes }) => changes.map(shown))).toEqual([`+${key}@2`]);
    expect(results.at(-1)).toMatchObject({ revision: 2, isPartial: false });
  });

  test.each(['a', 'b', 'c', 'd', 'e'])(
    'reaches a watch of %s once, wherever it moves to another node',
    (key) => {
      const driver = new Driver();
      for (const each of 'abcde') driver.do(put(each, 'v'));
      const client = new Client(
        wanting({ key, end: null, from: { revision: 7, sub: 0, key: '' } }),
      );
      driver.do(remove('a', 'z'));
      for (let moves = 0; moves < 3; moves++) {
        const watches = new Watches(() => 0, 1);
        // The credit allows one message after the first.
        watches.add(read(1, client.position, 2), driver.store, 0);
        for (let now = 0; now < 10; now++)
          for (const message of watches.next(driver.store, now)) client.take(message);
      }
      expect([client.seen, client.isPartial]).toEqual([[`-${key}@7`], false]);
    },
  );

  test('ends at once for a watch that has moved here after its last change', () => {
    const driver = new Driver();
    driver.do(LARGE_REVISION);
    const watches = new Watches(() => 0);
    const moved = wanting({
      key: 'a',
      end: null,
      from: { revision: 2, sub: 1, key: '' },
      isResumed: true,
    });
    watches.add(read(1, moved), driver.store, 0);
    // The second message is the progress that each moved watch gets.
    const ended = { isPartial: false, changes: [] };
    expect(resultsOf(watches, driver.store)).toMatchObject([ended, ended]);
  });
});

describe('a request for progress is answered later', () => {
  test('if the watch reads the past, and finds no change there', () => {
    const driver = new Driver();
    for (let at = 0; at < 3; at += 1) driver.do(LARGE_REVISION);
    const watches = new Watches(() => 0);
    const from = { revision: 2, sub: 0, key: '' };
    watches.add(read(1, wanting({ key: 'idle', end: null, from })), driver.store, 0);
    watches.grant(1, 1, 0);
    expect(resultsOf(watches, driver.store)).toMatchObject([{ revision: 4, isPartial: false }]);
  });

  test('if the watch has no credit', () => {
    const { store } = new Driver();
    const watches = new Watches(() => 0);
    watches.add(read(1, wanting(), 1), store, 0);
    watches.grant(1, 1, 0);
    expect(resultsOf(watches, store)).toEqual([]);
    watches.grant(1, 1, 5);
    expect(resultsOf(watches, store)).toHaveLength(1);
  });
});

test('a long key in the position counts for the size of the messages of one event', () => {
  const driver = new Driver();
  const watches = new Watches(() => 0, 1);
  for (let id = 0; id < 200; id++) watches.add(read(id, wanting()), driver.store, 0);
  driver.do(txn([], [put('a', '1'), put('b'.repeat(2 ** 20), '2')]));
  let sent = 0;
  for (let now = 0; now < 100; now++) {
    for (let id = 0; id < 200; id++) watches.grant(1, id, 0);
    const long = watches.next(driver.store, now).filter(({ position }) => position?.key !== '');
    const count = long.flatMap(({ reads }) => reads).length;
    expect(count).toBeLessThan(10);
    sent += count;
  }
  expect(sent).toBe(200);
});

test.each([0, 1])(
  'a watch that catches up without a change gets its position, beside %i equal ones',
  (others) => {
    const driver = new Driver();
    const { store } = driver;
    for (const value of ['1', '2', '3']) driver.do(put('other', value));
    const watches = new Watches(() => 0);
    const wants = wanting({ key: 'quiet', end: null });
    if (others > 0) watches.add(read(1, wants), store, 0);
    watches.add(read(2, { ...wants, from: { revision: 2, sub: 0, key: '' } }), store, 0);
    while (watches.deadline <= 0) expect(watches.next(store, 0)).toEqual([]);

    const [progress] = watches.next(store, PROGRESS_EVERY_MS);

    expect(progress?.reads.map(({ id }) => id)).toContain(2);
    expect(progress?.result.revision).toBe(store.revision);
  },
);
