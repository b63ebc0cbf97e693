import type { AnyOperation, Range, Watch } from '#core/kv/index.js';
import {
  encodePosition,
  isFromOtherHistory,
  positionOfWatch,
  resume,
  seenAt,
  type Position,
} from './positions.js';
import { Driver, put } from '#core/kv/testing/driver.js';

const KEYS = { key: 'pub/', end: 'pub0' };
const RANGE: Range = {
  kind: 'range',
  ...KEYS,
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
};
const WATCH: Watch = {
  kind: 'watch',
  ...KEYS,
  from: null,
  isResumed: false,
  puts: true,
  deletes: true,
  previous: false,
};
const HONEST: Position = {
  revision: 7,
  nextKey: 'pub/b',
  messages: 1,
  sent: 5,
  counted: 5,
  count: 9,
};

const seen = { seenRevision: 7, seenEpoch: 3 };
const resumed = (operation: AnyOperation, position: Position): unknown =>
  resume(operation, encodePosition(position, seen));

test('a range and a watch continue at their position', () => {
  expect(resumed(RANGE, HONEST)).toEqual({ ...RANGE, progress: HONEST, seen });
  for (const count of [null, 0]) {
    const progress = { ...HONEST, nextKey: 'pub/\xff', count };
    expect(resumed(RANGE, progress)).toEqual({ ...RANGE, progress, seen });
  }
  const from = { revision: 7, sub: 3, key: 'pub/b' };
  expect(resumed(WATCH, positionOfWatch(from))).toEqual({ ...WATCH, from, isResumed: true, seen });
});

const HUGE = Number.MAX_SAFE_INTEGER;

test.each<[string, AnyOperation, Partial<Position>]>([
  ['a count that the node could not count on from', RANGE, { counted: HUGE }],
  ['a number of messages that no reply can hold', RANGE, { messages: 2 ** 32 - 1 }],
  ['a total that no store has', RANGE, { count: HUGE }],
  ['more pairs than keys', RANGE, { sent: HUGE }],
  ['no revision', RANGE, { revision: 0 }],
  ['no message before it', RANGE, { messages: 0 }],
  ['a key before the range', RANGE, { nextKey: 'a' }],
  ['a key after the range', RANGE, { nextKey: 'secret/' }],
  ['a key that the watch does not cover', WATCH, { nextKey: 'secret/' }],
  ['a request that has no parts', { kind: 'txn', compares: [], success: [], failure: [] }, {}],
])('a position is refused: %s', (_, operation, change) => {
  expect(resumed(operation, { ...HONEST, ...change })).toMatchObject({ code: 'invalid' });
});

test('bytes that are no position are refused', () => {
  expect(resume(RANGE, Uint8Array.of(8))).toMatchObject({ code: 'malformed' });
});

/** Each digit begins the epoch with that id, and each `w` is a write. */
function storeAfter(entries: string) {
  const driver = new Driver();
  for (const entry of entries) {
    if (entry === 'w') driver.do(put('a', 'v'));
    else driver.apply({ kind: 'begin-epoch', id: Number(entry), clockUs: 0 });
  }
  return driver.store;
}

test.each([
  ['the same state', '1ww2w', '1ww2w', false],
  ['a later leader', '1ww2w', '1ww2w34ww', false],
  ['a node that lacks only an epoch without writes', '1ww2', '1ww', false],
  ['more leaders than the state remembers', '1w', `1w${'2w3w'.repeat(20)}`, false],
  ['a wiped cluster that is behind', '1www', '2w', true],
  ['a wiped cluster that is ahead', '1w', '2www', true],
  ['a wiped cluster without writes', '1', '2', true],
  ['older disks', '1www', '1w2', true],
  ['older disks before their first election', '1www', '1w', true],
  ['older disks that are ahead again', '1www', '1w2www', true],
])('a watch or a range moves to %s: from %s to %s, it ends: %s', (_, before, after, ends) => {
  const old = storeAfter(before);
  const position = encodePosition(HONEST, seenAt(old, old.revision));
  for (const operation of [RANGE, WATCH]) {
    const moved = resume(operation, position) as AnyOperation;
    expect(isFromOtherHistory(storeAfter(after), moved)).toBe(ends);
  }
});
