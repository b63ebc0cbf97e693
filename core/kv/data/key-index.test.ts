import { liveHeapBytes } from '#testing/jest/heap.js';
import fc from 'fast-check';
import { KeyIndex } from './key-index.js';
import { sized, upTo } from '#testing/jest/size.js';

/** The simplest ordered map: it is sorted for each read. */
class SortedOnDemand extends Map<string, number> {
  between(from: string, to: string | null): [string, number][] {
    return [...this]
      .filter(([key]) => key >= from && (to === null || key < to))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }
}

/** An index whose items are numbers. Each gets its key when it is added. */
class NamedIndex extends KeyIndex {
  readonly #names: Map<number, string>;

  constructor(names = new Map<number, string>()) {
    const nameOf = (id: number): string => names.get(id) as string;
    super({
      keyOf: nameOf,
      compare: (id, key) => (nameOf(id) < key ? -1 : Number(nameOf(id) > key)),
    });
    this.#names = names;
  }

  override set(key: string, id: number): void {
    this.#names.set(id, key);
    super.set(key, id);
  }

  override append(key: string, id: number): void {
    this.#names.set(id, key);
    super.append(key, id);
  }
}

function walked(map: KeyIndex, from: string, to: string | null): [string, number][] {
  const found: [string, number][] = [];
  const walk = map.walk(from, to);
  for (let { key, id } = walk; key !== undefined; { key, id } = walk) {
    found.push([key, id ?? NaN]);
    walk.advance();
  }
  return found;
}

/** Separators have at most 128 bytes. So the long keys share them, in groups of 256 or all together. */
describe.each([0, 127, 200])('KeyIndex, for keys with a common start of %i bytes', (common) => {
  const start = 'k'.repeat(common);
  const keyOf = (number: number) => start + String.fromCharCode(number >> 8, number & 255);

  test('is as a sorted list, through growth and decline', () => {
    // Runs of keys set or deleted together, so that nodes split and merge; looked for, so that they are remembered.
    const runs = fc.array(
      fc.record({
        act: fc.constantFrom('set', 'delete', 'look'),
        first: fc.nat(600),
        step: fc.constantFrom(1, 1, 7, -1),
        count: fc.nat(150),
      }),
      { maxLength: 12, size: 'max' },
    );
    fc.assert(
      fc.property(runs, fc.nat(600), fc.nat(600), (script, from, to) => {
        const map = new NamedIndex();
        const dumb = new SortedOnDemand();
        let id = 0;
        for (const { act, first, step, count } of script) {
          for (let i = 0; i < count; i++) {
            const key = keyOf(Math.abs(first + i * step));
            if (act === 'set') {
              map.set(key, ++id);
              dumb.set(key, id);
            } else if (act === 'look') {
              if (map.get(key) !== dumb.get(key)) throw new Error(`look at ${key}`);
            } else if (map.delete(key) !== dumb.delete(key)) throw new Error(`deletion of ${key}`);
          }
        }
        map.checkInvariants();
        expect(map.size).toBe(dumb.size);
        expect(walked(map, '', null)).toEqual(dumb.between('', null));
        for (const end of [keyOf(to), null]) {
          const expected = dumb.between(keyOf(from), end);
          expect(walked(map, keyOf(from), end)).toEqual(expected);
          expect(map.count(keyOf(from), end)).toBe(expected.length);
        }
        expect([...dumb].every(([key, value]) => map.get(key) === value)).toBe(true);
        expect(map.get('nowhere')).toBeUndefined();
      }),
      { numRuns: sized(60) },
    );
  });

  test('nodes are well filled, by keys in order as by others, and merge as keys go', () => {
    // Keys have two bytes.
    const leaves = Math.min(1000, sized(1000, upTo(256)));
    const count = 64 * leaves;
    for (const [stride, nodesMax] of [
      [1, 1.05 * leaves],
      [40_503, 1.7 * leaves],
    ] as const) {
      const map = new NamedIndex();
      for (let i = 0; i < count; i++) map.set(keyOf((i * stride) % count), i);
      map.checkInvariants();
      expect(map.size).toBe(count);
      expect(map.nodeCount).toBeLessThan(nodesMax);
      for (let i = 0; i < count; i++) if (i % 64 !== 0) map.delete(keyOf(i));
      map.checkInvariants();
      expect(map.size).toBe(leaves);
      expect(map.nodeCount).toBeLessThan(0.08 * leaves);
    }
  });

  test('ranges are cut out as maps of their own, and entries are taken from the rest', () => {
    const act = fc.record({
      first: fc.nat(1_200),
      last: fc.option(fc.nat(1_200)),
      limit: fc.nat(70),
      added: fc.array(fc.nat(1_200), { maxLength: 5 }),
    });
    const acts = fc.array(act, { maxLength: 12, size: 'max' });
    fc.assert(
      fc.property(acts, fc.constantFrom(1, 7, 1_201), (script, step) => {
        const map = new NamedIndex();
        const dumb = new SortedOnDemand();
        const add = (number: number) => {
          map.set(keyOf(number), number);
          dumb.set(keyOf(number), number);
        };
        for (let number = 0; number < 1_200; number++) add((number * step) % 1_200);
        for (const { first, last, limit, added } of script) {
          const [from, to] = [keyOf(first), last === null ? null : keyOf(last)];
          const all = dumb.between(from, to);
          const cut = limit === 0 ? map.cut(from, to) : null;
          const taken =
            cut === null ? map.take(from, to, limit) : walked(cut, '', null).map(([, id]) => id);
          if (cut === null) {
            expect(taken.length).toBeLessThanOrEqual(limit);
            expect(taken.length === 0).toBe(all.length === 0);
          } else {
            cut.checkInvariants();
            expect(walked(cut, '', null)).toEqual(all);
            expect([cut.size, cut.count('', null)]).toEqual([all.length, all.length]);
          }
          expect(taken).toEqual(all.slice(0, taken.length).map(([, value]) => value));
          for (const [key] of all.slice(0, taken.length)) dumb.delete(key);
          added.forEach(add);
        }
        expect(walked(map, '', null)).toEqual(dumb.between('', null));
        expect(map.size).toBe(dumb.size);
        map.checkInvariants();
        expect(map.count(keyOf(99), keyOf(433))).toBe(dumb.between(keyOf(99), keyOf(433)).length);
        expect([...dumb].every(([key, value]) => map.get(key) === value)).toBe(true);
      }),
      { numRuns: sized(40) },
    );
  });

  test('after many cuts, the nodes are still filled', () => {
    const map = new NamedIndex();
    const cuts = Math.min(2_000, sized(2_000, upTo(400)));
    for (let number = 0; number < 30 * cuts; number++) map.set(keyOf(number), number);
    for (let first = 0; first < 30 * cuts; first += 30) map.cut(keyOf(first), keyOf(first + 29));
    const left = Array.from({ length: cuts }, (_, at) => at * 30 + 29);
    expect(walked(map, '', null)).toEqual(left.map((number) => [keyOf(number), number]));
    map.checkInvariants();
    expect(map.size).toBe(cuts);
    expect(map.nodeCount).toBeLessThan(0.15 * cuts);
  });

  test('a range that ends before it begins is empty', () => {
    const map = new NamedIndex();
    for (let i = 0; i < 500; i++) map.set(keyOf(i), i);
    expect(map.count(keyOf(400), keyOf(100))).toBe(0);
    expect(walked(map, keyOf(400), keyOf(100))).toEqual([]);
  });
});

test('appending keys in order builds the same map as setting them', () => {
  const [appended, set] = [new NamedIndex(), new NamedIndex()];
  const keys = Array.from({ length: 10_000 }, (_, n) => String(n).padStart(5, '0'));
  for (const [n, key] of keys.entries()) {
    appended.append(key, n);
    set.set(key, n);
  }
  const factsOf = (index: KeyIndex) =>
    keys.map((key) => `${index.get(key)} ${index.count(key, null)}`);
  expect(factsOf(appended)).toEqual(factsOf(set));
  expect(appended.nodeCount).toBe(set.nodeCount);
});

test('holds many keys in any order of arrival, and none after their deletion', () => {
  const count = 10_000 * sized(10, 2);
  for (const stride of [1, 99_991, 7919]) {
    const map = new NamedIndex();
    const keys = Array.from({ length: count }, (_, i) =>
      String((i * stride) % count).padStart(6, '0'),
    );
    keys.forEach((key, i) => map.set(key, i));
    expect(map.size).toBe(count);
    expect(map.count('', null)).toBe(count);
    expect(map.count('005000', '015000')).toBe(10_000);
    expect(walked(map, '', null).map(([key]) => key)).toEqual([...keys].sort());
    expect(keys.every((key) => map.delete(key))).toBe(true);
    expect(map.size).toBe(0);
    expect(walked(map, '', null)).toEqual([]);
  }
});

test('the index keeps no copy of long keys', () => {
  const keyOf = (id: number): string =>
    `${String(id).padStart(6, '0')}${id % 64 === 0 ? Buffer.alloc(500_000).toString('latin1') : ''}`;
  const index = new KeyIndex({ keyOf, compare: (id, key) => id - Number(key.slice(0, 6)) });
  const before = liveHeapBytes();
  for (let id = 0; id < 6_400; id++) index.set(keyOf(id), id);
  // The long keys have 50 MB, and each is the first of its leaf.
  expect(liveHeapBytes() - before).toBeLessThan(10e6);
  expect(index.get(keyOf(640))).toBe(640);
});
