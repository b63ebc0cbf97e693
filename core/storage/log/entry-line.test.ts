import fc from 'fast-check';
import {
  commandBody,
  commandBytes,
  logIndex,
  nodeId,
  term,
  type Entry,
  type EntryBody,
} from '../../raft/index.js';
import { LogCache } from './log-cache.js';
import { BEGINNING } from './notes-and-headers.js';
import { decodeLines, encodeEntries, LinesMalformed } from './entry-line.js';
import { StoredEntry } from './stored-entry.js';
import { upTo } from '#testing/jest/size.js';

const NO_CHAIN = '00000000';
const decoder = new TextDecoder();
const command = (text: string): EntryBody => commandBody(text, Buffer.byteLength(text));

const body: fc.Arbitrary<EntryBody> = fc.oneof(
  fc.constant<EntryBody>({ kind: 'no-op' }),
  fc.constant<EntryBody>({ kind: 'snapshot' }),
  fc.uniqueArray(fc.integer({ min: 1, max: 2 ** 40 }), { maxLength: 5 }).map((ids): EntryBody => {
    const voters = ids.slice(0, 3).map(nodeId);
    return { kind: 'membership', membership: { voters, learners: ids.slice(3).map(nodeId) } };
  }),
  fc
    .string({ unit: 'grapheme', maxLength: 60 })
    .map((value): EntryBody => command(`"put":${JSON.stringify(value)}`)),
);

const entries = (maxLength: number): fc.Arbitrary<Entry[]> =>
  fc
    .tuple(fc.integer({ min: 1, max: 2 ** 50 }), fc.array(fc.tuple(body, fc.nat(3)), { maxLength }))
    .map(([first, bodies]) =>
      bodies.map(([one, at], number) => ({
        index: logIndex(first + number),
        term: term(1 + at),
        body: one,
      })),
    );

test('the lines of every kind of entry (golden)', () => {
  const bodies: EntryBody[] = [
    { kind: 'no-op' },
    { kind: 'command', text: '"put":{"key":"k","value":"é\\n"}' },
    { kind: 'membership', membership: { voters: [nodeId(1), nodeId(2)], learners: [nodeId(3)] } },
    { kind: 'snapshot' },
  ];
  const { bytes } = encodeEntries(
    NO_CHAIN,
    bodies.map((one, at) => ({ index: logIndex(at + 1), term: term(2), body: one })),
  );

  expect(decoder.decode(bytes)).toMatchInlineSnapshot(`
   "{"index":1,"term":2,"no-op":{},"crc":"6fadac4d"}
   {"index":2,"term":2,"put":{"key":"k","value":"é\\n"},"crc":"6c797c57"}
   {"index":3,"term":2,"membership":{"voters":[1,2],"learners":[3]},"crc":"461b4f96"}
   {"index":4,"term":2,"snapshot":{},"crc":"e11c4381"}
   "
  `);
});

test('entries survive encoding and decoding, and are written again as the same bytes', () => {
  fc.assert(
    fc.property(entries(20), (list) => {
      const { bytes } = encodeEntries('deadbeef', list);
      const decoded = decodeLines('deadbeef', bytes);

      expect(JSON.stringify(decoded)).toBe(JSON.stringify(list));
      expect(encodeEntries('deadbeef', decoded).bytes).toEqual(bytes);
    }),
  );
});

test('the lines do not depend on how the entries were batched, or where they were encoded', () => {
  const fromOne = entries(30).map((list) =>
    list.map((entry, at) => ({ ...entry, index: logIndex(at + 1) })),
  );
  fc.assert(
    fc.property(fromOne, fc.array(fc.nat(5)), fc.array(fc.nat(7)), (list, mine, others) => {
      const leader = new LogCache({ base: BEGINNING, pieces: [] });
      const follower = new LogCache({ base: BEGINNING, pieces: [] });
      for (const batch of batches(list, mine)) leader.append(batch);
      for (const [at, batch] of batches(list, others).entries()) {
        const first = batch[0]?.index ?? 1;
        const chain = leader
          .position(first - 1)
          .chain.toString(16)
          .padStart(8, '0');
        const received = decodeLines(chain, leader.lines(first, first + batch.length - 1).slice());
        // A follower may hold copies that do not know their lines.
        follower.append(
          at % 3 === 0
            ? received.map(({ index, term: of, body: what }) => ({ index, term: of, body: what }))
            : received,
        );
      }

      expect(follower.lines(1, list.length)).toEqual(leader.lines(1, list.length));
      expect(follower.last).toEqual(leader.last);
    }),
  );
});

function batches(list: readonly Entry[], sizes: readonly number[]): Entry[][] {
  const out: Entry[][] = [];
  for (let at = 0, turn = 0; at < list.length; turn++) {
    const size = 1 + (sizes[turn % Math.max(1, sizes.length)] ?? 3);
    out.push(list.slice(at, at + size));
    at += size;
  }
  return out;
}

describe('what is no line is refused', () => {
  const good = decoder.decode(
    encodeEntries(NO_CHAIN, [
      { index: logIndex(1), term: term(1), body: { kind: 'no-op' } },
      { index: logIndex(2), term: term(1), body: { kind: 'command', text: '"put":{"key":"k"}' } },
      { index: logIndex(3), term: term(1), body: { kind: 'snapshot' } },
    ]).bytes,
  );
  const lines = good.split('\n');
  const reason = (text: string, chain = NO_CHAIN): string => {
    try {
      decodeLines(chain, new TextEncoder().encode(text));
    } catch (error) {
      if (error instanceof LinesMalformed) return `${error.line}: ${error.reason}`;
      throw error;
    }
    return 'taken';
  };

  test.each([
    ['another chain', good, '00000001', /^1: its checksum/],
    ['no chain', good, 'xyz', /^1: the chain value/],
    [
      'no line feed at the end',
      good.slice(0, -1),
      NO_CHAIN,
      /^3: it does not end with a line feed/,
    ],
    ['a line dropped', `${lines[0]}\n${lines[2]}\n`, NO_CHAIN, /^2: its checksum/],
    ['lines swapped', `${lines[0]}\n${lines[2]}\n${lines[1]}\n`, NO_CHAIN, /^2: its checksum/],
    [
      'a line that is no entry',
      `${lines[0]}\n{}\n`,
      NO_CHAIN,
      /^2: it does not end with a checksum/,
    ],
    [
      'a carriage return',
      good.replace('\n', '\r\n'),
      NO_CHAIN,
      /^1: it does not end with a checksum/,
    ],
  ])('%s', (_name, text, chain, expected) => {
    expect(reason(text, chain)).toMatch(expected);
  });

  test('bytes that are no UTF-8', () => {
    const bytes = new TextEncoder().encode(good);
    bytes[good.indexOf('"k"') + 1] = 0xff;
    expect(() => decodeLines(NO_CHAIN, bytes)).toThrow('UTF-8');
  });

  test('any byte changed', () => {
    const bytes = new TextEncoder().encode(good);
    for (let at = 0; at < bytes.length; at++) {
      const changed = bytes.slice();
      changed[at] = (changed[at] ?? 0) ^ 1;
      expect(() => decodeLines(NO_CHAIN, changed)).toThrow(LinesMalformed);
    }
  });

  test.each([
    ['an index with a leading zero', '{"index":01,"term":1,"no-op":{}', /whole number/],
    ['an index of 0', '{"index":0,"term":1,"no-op":{}', /whole number/],
    ['an index beyond 2^53', '{"index":9007199254740993,"term":1,"no-op":{}', /whole number/],
    ['no term', '{"index":1,"no-op":{}', /no term/],
    ['nothing to do', '{"index":1,"term":1', /has no content/],
    [
      'a membership in other words',
      '{"index":1,"term":1,"membership":{"voters":[ 1],"learners":[]}',
      /invalid format/,
    ],
  ])('%s, under a checksum that holds', (_name, start, expected) => {
    expect(reason(`${sealedAs(start)}\n`)).toMatch(expected);
  });
});

/** A line whose checksum holds, whatever it says. */
function sealedAs(start: string): string {
  const stand = {
    index: logIndex(1),
    term: term(1),
    body: { kind: 'command', text: '"x":1' },
  } as const;
  const line = decoder.decode(encodeEntries(NO_CHAIN, [stand]).bytes);
  const bytes = new TextEncoder().encode(`00000000${start}`);
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  }
  const digits = (~crc >>> 0).toString(16).padStart(8, '0');
  return start + line.slice(-19, -1).replace(/[0-9a-f]{8}/, digits);
}

test('a command that looks like an entry of another kind is a mistake of the caller', () => {
  const wrong: Entry = {
    index: logIndex(1),
    term: term(1),
    body: { kind: 'command', text: '"no-op":{}' },
  };
  expect(() => encodeEntries(NO_CHAIN, [wrong])).toThrow('another kind');
  const feed: Entry = { ...wrong, body: { kind: 'command', text: '"put":"a\nb"' } };
  expect(() => encodeEntries(NO_CHAIN, [feed])).toThrow('line feed');
});

test('an entry that knows its line looks like any other', () => {
  const { bytes } = encodeEntries(NO_CHAIN, [
    { index: logIndex(1), term: term(1), body: { kind: 'no-op' } },
  ]);
  const [entry] = decodeLines(NO_CHAIN, bytes);

  expect(StoredEntry.pieceOf(entry)).not.toBeNull();
  expect(Object.keys(entry ?? {})).toEqual(['index', 'term', 'body']);
});

test('lines that fill several blocks of text survive, also if only a late one is not ASCII', () => {
  const value = fc.tuple(fc.nat(90_000), fc.constantFrom('', '', 'é'));
  fc.assert(
    fc.property(fc.array(value, { minLength: 1, maxLength: 6 }), (values) => {
      const list = values.map(([length, last], at): Entry => ({
        index: logIndex(at + 1),
        term: term(1),
        body: command(`"put":"${'x'.repeat(length)}${last}"`),
      }));
      const cache = new LogCache({ base: BEGINNING, pieces: [] });
      cache.append(list);
      const decoded = decodeLines(NO_CHAIN, cache.lines(1, list.length));
      expect(decoded).toEqual(list);
      expect(StoredEntry.pieceOf(decoded[0])?.starts).toEqual(encodeEntries(NO_CHAIN, list).starts);
    }),
    { numRuns: upTo(20) },
  );
});

test('long and short commands in one batch have the same bytes as single lines', () => {
  const texts = fc
    .tuple(fc.constantFrom('a', 'é', '日', '😀'), fc.constantFrom(1, 40_000, 70_000))
    .map(([character, count]) => `"put":"${character.repeat(count)}"`);
  fc.assert(
    fc.property(fc.array(texts, { maxLength: 4 }), (commands) => {
      const batch = commands.map((text, at): Entry => {
        return { index: logIndex(at + 1), term: term(2), body: command(text) };
      });
      const { bytes } = encodeEntries(NO_CHAIN, batch);
      // The bytes must not depend on a buffer that the next batch uses.
      encodeEntries(NO_CHAIN, batch.toReversed());

      const plain = commands.map((text, at) => `{"index":${at + 1},"term":2,${text}}\n`).join('');
      expect(decoder.decode(bytes).replaceAll(/,"crc":"\w{8}"/g, '') === plain).toBe(true);
      expect(decodeLines(NO_CHAIN, bytes)).toHaveLength(batch.length);
    }),
    { numRuns: 20 },
  );
});

test('a received entry knows the size of its text in bytes', () => {
  const texts = ['"a":"中文"', '"a":"b"', '"a":"😀é"'];
  const entries = texts.map((text, at) => ({
    index: logIndex(at + 1),
    term: term(1),
    body: command(text),
  }));
  const received = decodeLines('00000000', encodeEntries('00000000', entries).bytes);
  expect(received.map(({ body }) => commandBytes(body))).toEqual([12, 7, 12]);
});

test.each([0, 1, 2, 3])('reads an index and a term exactly, %i below the highest', (below) => {
  const number = Number.MAX_SAFE_INTEGER - below;
  const entry: Entry = { index: logIndex(number), term: term(number), body: { kind: 'no-op' } };
  const { bytes } = encodeEntries(NO_CHAIN, [entry]);
  expect(decodeLines(NO_CHAIN, bytes)).toMatchObject([{ index: number, term: number }]);
});
