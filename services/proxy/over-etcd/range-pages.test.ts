import fc from 'fast-check';
import { decode, decodeViews, encode, type Encodable } from '#core/protobuf/index.js';
import { RangeRequest, RangeResponse, SortOrder, SortTarget } from '#proto/generated/messages.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { RangePages, splitPage } from './range-pages.js';

const REVISION = 7;
const toRange = (fields: Encodable<RangeRequest>): RangeRequest =>
  decode(RangeRequest, encode(RangeRequest, { key: '\0', rangeEnd: '\0', ...fields }));
const nextOf = (pages: RangePages): RangeRequest => decode(RangeRequest, pages.request);

/** Answers like etcd. Only `REVISION` has the keys. */
function answer(keys: readonly string[], range: RangeRequest, newest = REVISION, value = NO_BYTES) {
  const found = ((range.revision > 0 ? range.revision : newest) === REVISION ? keys : []).filter(
    (key) => key >= range.key && (range.rangeEnd === '\0' || key < range.rangeEnd),
  );
  const kvs = found
    .slice(0, range.limit > 0 ? range.limit : Infinity)
    .map((key) => ({ key, value }));
  return {
    header: { revision: newest },
    kvs,
    more: kvs.length < found.length,
    count: found.length,
  };
}

/** Reads all pages, while etcd's revision rises. A page with more than `pairsMax` pairs does not fit. */
function readAll(keys: readonly string[], range: RangeRequest, pairsMax: number, value = NO_BYTES) {
  const pages = new RangePages(range, 1);
  const received: string[] = [];
  for (let calls = 0, counted = 0; ; calls++) {
    const next = nextOf(pages);
    const response = answer(keys, next, REVISION + calls, value);
    counted += response.count;
    if (response.kvs.length > pairsMax && pages.retryAfter('response-too-large')) continue;
    for (const { pairs, summary, isLast } of splitPage(
      pages.receive(encode(RangeResponse, response)),
    )) {
      received.push(
        ...decodeViews(RangeResponse, pairs).kvs.map(({ key }) => String.fromCharCode(...key)),
      );
      if (isLast) return { received, summary: decode(RangeResponse, summary), calls, counted };
    }
  }
}

test('the pages together equal one range at the revision of the first', () => {
  const key = fc.string({
    unit: fc.constantFrom('\0', 'a', 'b', '\xff'),
    minLength: 1,
    maxLength: 6,
  });
  const ranges = fc.record(
    {
      key,
      rangeEnd: key,
      limit: fc.integer({ min: -1, max: 500 }),
      revision: fc.constantFrom(-1, REVISION),
    },
    { requiredKeys: [] },
  );
  const keySets = fc.uniqueArray(key, { maxLength: 500, size: 'max' });
  fc.assert(
    fc.property(keySets, ranges, fc.integer({ min: 1, max: 40 }), (keys, fields, pairsMax) => {
      const { kvs, ...summary } = answer(keys.sort(), toRange(fields));
      const received = kvs.map((pair) => pair.key);
      expect(readAll(keys, toRange(fields), pairsMax)).toMatchObject({ received, summary });
    }),
  );
});

test('etcd does not count the whole rest of the range for each page', () => {
  const keys = Array.from({ length: 1_000 }, (_, at) => `k/${String(at).padStart(3, '0')}`);
  // 100 pages of 10 pairs would count 50,000 keys.
  const { received, calls, counted } = readAll(keys, toRange({}), 10, new Uint8Array(210_000));
  expect(received).toEqual(keys);
  expect(counted).toBeLessThan(20_000);
  expect(calls).toBeLessThan(150);
});

test('large values after many small ones make only a few pages too large', () => {
  const keys = Array.from({ length: 4_000 }, (_, at) => String(at).padStart(4, '0'));
  const pages = new RangePages(toRange({}), 10);
  let refusals = 0;
  while (nextOf(pages).key < '2000') {
    const response = answer(keys, nextOf(pages));
    const isTooLarge = response.kvs.filter(({ key }) => key >= '2000').length > 10;
    if (isTooLarge && pages.retryAfter('too-large')) refusals += 1;
    else pages.receive(encode(RangeResponse, response));
  }
  expect(refusals).toBeLessThanOrEqual(3);
});

test('the expected size of a page covers pairs like those before', () => {
  const keys = ['a', 'b', 'c', 'd'];
  const pages = new RangePages(toRange({ rangeEnd: 'z' }), 1);
  const read = () =>
    encode(RangeResponse, answer(keys, nextOf(pages), REVISION, new Uint8Array(1_000)));
  pages.receive(read());
  expect(pages.options.expectedBytes / read().length).toBeCloseTo(1.1, 1);
});

test.each([
  { sortOrder: SortOrder.DESCEND },
  { sortTarget: SortTarget.MOD },
  { minModRevision: 2 },
  { countOnly: true },
  { rangeEnd: '' },
])('a range with %j passes unchanged', (fields) => {
  const range = toRange({ ...fields, limit: 2 });
  const pages = new RangePages(range, 1);
  expect(pages.retryAfter('response-too-large')).toBe(false);
  expect(nextOf(pages)).toEqual(range);
  expect(pages.receive(encode(RangeResponse, { more: true, count: 3 })).isLast).toBe(true);
});

describe('after the first page', () => {
  function begin(): RangePages {
    const pages = new RangePages(toRange({ rangeEnd: 'z', serializable: true }), 1);
    pages.receive(encode(RangeResponse, answer(['a', 'b'], nextOf(pages))));
    return pages;
  }

  test('a page for the leader is linearizable, because the leader may be behind too', () => {
    const pages = begin();
    expect(nextOf(pages)).toMatchObject({ serializable: true, revision: REVISION });
    while (!pages.options.isForLeader) expect(pages.retryAfter('login-expired')).toBe(true);
    expect(nextOf(pages)).toMatchObject({ serializable: false, revision: REVISION });
  });

  test('an unknown token is retried a limited number of times, and a missing right is not', () => {
    const pages = begin();
    expect(pages.retryAfter('permission-denied')).toBe(false);
    const retries = Array.from({ length: 100 }, () => pages.retryAfter('login-expired'));
    expect([retries[0], retries[99]]).toEqual([true, false]);
  });

  test('a range that ends too early is an error', () => {
    expect(() => begin().receive(encode(RangeResponse, {}))).toThrow('1 more keys');
  });
});

test('a page names no order, because older releases would load the whole range to sort it', () => {
  const pages = new RangePages(toRange({ sortOrder: SortOrder.ASCEND }), 10);
  expect(nextOf(pages)).toMatchObject({ sortOrder: SortOrder.NONE, limit: 10 });
});
