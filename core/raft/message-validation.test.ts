import { logIndex, term, type SnapshotMeta, type Entry, type Message } from './index.js';
import { validateMessage } from './message-validation.js';
import { at, command, entriesOf, leaderOfThree, members } from './testing/solo.js';
import { toEnglish } from '../events/phrase.js';

const snapshot: SnapshotMeta = {
  ...at(9, 4),
  membership: members([1, 2], [3]),
  size: 100,
};

const appending = {
  type: 'append-request',
  term: term(4),
  previous: at(3, 2),
  entries: [
    ...entriesOf([2, 3], 4),
    { ...at(6, 4), body: { kind: 'membership', membership: members([1, 2], [3]) } },
  ],
  commitIndex: logIndex(5),
} satisfies Message;

const chunk = {
  type: 'snapshot-chunk',
  term: term(4),
  snapshot,
  offset: 90,
  data: new Uint8Array(10),
} satisfies Message;

/** One of each type, and of each form of it; each number in it is in range. */
const SOUND: readonly Message[] = [
  { type: 'pre-vote-request', term: term(4), last: at(5, 3), hinted: false },
  { type: 'pre-vote-reply', term: term(4), granted: true, proposedTerm: term(5) },
  { type: 'vote-request', term: term(4), last: at(5, 3), transfer: false },
  { type: 'vote-reply', term: term(4), granted: true },
  appending,
  { type: 'append-reply', term: term(4), success: true, matchIndex: logIndex(6) },
  {
    type: 'append-reply',
    term: term(4),
    success: false,
    refusedIndex: logIndex(6),
    hint: at(5, 3),
  },
  { type: 'heartbeat-request', term: term(4), commitIndex: logIndex(5), round: 7 },
  { type: 'heartbeat-reply', term: term(4), round: 7, matchIndex: logIndex(5) },
  { type: 'read-index-request', term: term(4), id: 7 },
  { type: 'read-index-reply', term: term(4), id: 7, index: logIndex(5) },
  chunk,
  {
    type: 'snapshot-reply',
    term: term(4),
    index: logIndex(9),
    offset: 100,
    installed: false,
  },
  { type: 'timeout-now', term: term(4) },
];

type Path = readonly string[];

/** Where numbers stand in it; bytes are no numbers. */
function numbersIn(value: unknown, path: Path = []): Path[] {
  if (typeof value === 'number') return [path];
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([name, inner]) => numbersIn(inner, [...path, name]));
}

function withNumber<Value>(value: Value, [name, ...rest]: Path, number: number): Value {
  if (name === undefined) return number as Value;
  const copy = (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>;
  copy[name] = withNumber(copy[name], rest, number);
  return copy as Value;
}

/** No peer can have meant them; a term that is so late leaves too few after it. */
const outOfRange = (path: Path): number[] => [
  -1,
  0.5,
  2 ** 53,
  NaN,
  Infinity,
  ...(/term$/i.test(path.at(-1) ?? '') ? [2 ** 52 + 1] : []),
];

describe('messages that no peer can have meant', () => {
  test.each(SOUND.map((message) => [message.type, message] as const))(
    '%s: any number in it out of range is named as a flaw',
    (_, message) => {
      expect(validateMessage(message)).toBeNull();
      const paths = numbersIn(message);
      const passed = paths.flatMap((path) =>
        outOfRange(path)
          .filter((number) => validateMessage(withNumber(message, path, number)) === null)
          .map((number) => `${path.join('.')} = ${String(number)}`),
      );
      expect(paths).toContainEqual(['term']);
      expect(passed).toEqual([]);
    },
  );

  test('a read index that is not told is none', () => {
    const answer: Message = { type: 'read-index-reply', term: term(4), id: 7, index: null };
    expect(validateMessage(answer)).toBeNull();
  });

  test.each<[string, Partial<typeof appending> & { entries?: readonly Entry[] }]>([
    ['a previous entry of a later term than its own', { previous: at(3, 5), entries: [] }],
    ['an entry of a later term than its own', { entries: entriesOf([2, 5], 4) }],
    ['terms that fall', { entries: entriesOf([3, 2], 4) }],
    ['a first entry of an earlier term than the one before it', { entries: entriesOf([1], 4) }],
    ['a gap after the previous entry', { entries: entriesOf([2], 5) }],
    ['the previous entry once more', { entries: entriesOf([2], 3) }],
    ['a gap between its entries', { entries: [...entriesOf([2], 4), ...entriesOf([2], 6)] }],
    [
      'entries past the last index that can be counted',
      {
        previous: at(2 ** 53 - 1, 2),
        entries: [{ ...at(2 ** 53, 2), body: command('"a":1') }],
      },
    ],
  ])('append-request: %s', (_, change) => {
    expect(validateMessage({ ...appending, ...change })).not.toBeNull();
  });

  test('append-request: its term may be that of what comes before, and of its last entry', () => {
    expect(validateMessage({ ...appending, previous: at(3, 4), entries: [] })).toBeNull();
    expect(validateMessage({ ...appending, entries: entriesOf([2, 4, 4], 4) })).toBeNull();
  });

  test('snapshot-chunk: one byte past the end, or of a later term than its own', () => {
    expect(validateMessage({ ...chunk, offset: 91 })).not.toBeNull();
    expect(validateMessage({ ...chunk, snapshot: { ...snapshot, term: term(5) } })).not.toBeNull();
  });

  test('a node disregards them, whoever sends them, and what comes from itself; it says why', () => {
    const node = leaderOfThree();
    const before = node.raft.dump();
    const flawed = withNumber<Message>(chunk, ['offset'], -1);
    expect(
      node.from(2, flawed).map((effect) => effect.type === 'decision' && toEnglish(effect.phrase)),
    ).toEqual([expect.stringContaining('out of range')]);
    expect(
      node
        .from(1, { type: 'timeout-now', term: term(4) })
        .map((effect) => effect.type === 'decision' && toEnglish(effect.phrase)),
    ).toEqual([expect.stringContaining('the id of this node as its sender')]);
    expect(node.raft.dump()).toEqual(before);
  });
});
