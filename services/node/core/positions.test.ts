import type { AnyOperation, Range, Watch } from '../../../core/kv/index.js';
import { encodePosition, positionOfWatch, resume, type Position } from './positions.js';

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

const resumed = (operation: AnyOperation, position: Position): unknown =>
  resume(operation, encodePosition(position));

test('a range and a watch continue at their position', () => {
  expect(resumed(RANGE, HONEST)).toEqual({ ...RANGE, progress: HONEST });
  for (const count of [null, 0]) {
    const progress = { ...HONEST, nextKey: 'pub/\xff', count };
    expect(resumed(RANGE, progress)).toEqual({ ...RANGE, progress });
  }
  const from = { revision: 7, sub: 3, key: 'pub/b' };
  expect(resumed(WATCH, positionOfWatch(from))).toEqual({ ...WATCH, from, isResumed: true });
});

const HUGE = Number.MAX_SAFE_INTEGER;

test.each<[string, AnyOperation, Partial<Position>]>([
  ['a count that the node could not count on from', RANGE, { counted: HUGE }],
  ['a number of messages that no reply can hold', RANGE, { messages: 2 ** 32 - 1 }],
  ['a total that no store has', RANGE, { count: HUGE }],
  ['more pairs than keys', RANGE, { sent: HUGE }],
  ['no revision', RANGE, { revision: 0 }],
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
