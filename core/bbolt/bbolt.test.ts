/**
 * Files of a real etcd are read in core/kv/etcd-snapshot. `npm run test:long -- etcd-move` lets etcd
 * check the written ones.
 */
import fc from 'fast-check';
import { computeChecksum, Meta, PageType, viewOf } from './format.js';
import { DatabaseDamaged, PAGE_BYTES } from './index.js';
import { contentsOf, written, type Contents } from './testing/files.js';
import { upTo } from '#testing/jest/size.js';

/** Long keys make a deep tree of few entries. */
const entries = (count: number, keyBytes: number, valueBytes: number): Contents[string] =>
  Array.from({ length: count }, (_, at) => [
    String(at).padStart(keyBytes, '0'),
    String(at % 10).repeat(valueBytes),
  ]);

function nodesIn(file: Uint8Array): { offset: number; type: number; count: number }[] {
  const [view, nodes] = [viewOf(file), []] as [DataView, ReturnType<typeof nodesIn>];
  for (let offset = 0; offset < file.length;) {
    const [type, count] = [view.getUint16(offset + 8, true), view.getUint16(offset + 10, true)];
    nodes.push({ offset, type, count });
    offset += (1 + view.getUint32(offset + 12, true)) * PAGE_BYTES;
  }
  return nodes;
}

const branchesIn = (file: Uint8Array) =>
  nodesIn(file).filter(({ type }) => type === PageType.branch);

test('what is written is read again, and each branch has at least two children', () => {
  const bucket = fc
    .tuple(fc.nat(40), fc.constantFrom(2, 17, 900, 5_000), fc.constantFrom(0, 30, 2_100))
    .map((sizes) => entries(...sizes));
  fc.assert(
    fc.property(fc.dictionary(fc.constantFrom('a', 'ab', '\xff'), bucket), (contents) => {
      const file = written(contents);
      expect(contentsOf(file)).toEqual({ ...contents });
      expect(branchesIn(file).filter(({ count }) => count < 2)).toEqual([]);
    }),
    { numRuns: upTo(25) },
  );
});

test.each([100, 2_100, 4_100, 70_000])('values of %i bytes waste at most a fifth', (bytes) => {
  const count = Math.ceil(400_000 / bytes);
  const file = written({ a: entries(count, 17, bytes) });
  expect(file.length).toBeLessThan(1.2 * count * (16 + 17 + bytes) + 5 * PAGE_BYTES);
});

describe('a damaged file is refused', () => {
  const whole = written({ a: entries(20, 3, 1_000) });
  const leaf = 3 * PAGE_BYTES;
  const branch = branchesIn(whole)[0]?.offset ?? NaN;
  const firstChild = branch + 16 + 8;

  test.each([
    ['a branch that is its own child', firstChild, branch / PAGE_BYTES, /used twice/],
    ['two references to one leaf', firstChild + 16, 3, /used twice/],
    ['a child beyond the file', firstChild + 4, 2 ** 32 - 1, /has no page/],
    ['a meta page as a child', firstChild, 1, /has no page/],
    ['the list of free pages as a child', firstChild, 2, /neither a branch nor a leaf/],
    ['a branch without children', branch + 8, PageType.branch, /has no children/],
    ['a page at the wrong place', leaf, 4, /another id/],
    ['a page without an end', leaf + 12, 2 ** 32 - 1, /longer than the file/],
    ['too many entries', leaf + 8, 0xffff0000 + PageType.leaf, /too short/],
    ['a value longer than its page', leaf + 16 + 12, 5_000, /too short/],
    ['a value of 4 GB', leaf + 16 + 12, 2 ** 32 - 1, /with a value of/],
    ['a value that contains the next one', leaf + 16 + 12, 2_000, /overlap/],
    ['a key out of order', leaf + 16 + 4 * 16, 0x39393939, /out of order/],
    ['the older meta page', Meta.root, 3, /meta page at byte 0/],
    ['the newer meta page', PAGE_BYTES + Meta.root, 3, /meta page at byte 4096/],
  ])('%s', (_, offset, value, message) => {
    const file = whole.slice();
    viewOf(file).setUint32(offset, value, true);
    expect(() => contentsOf(file)).toThrow(DatabaseDamaged);
    expect(() => contentsOf(file)).toThrow(message);
  });

  test.each([0, 100, PAGE_BYTES + 50, whole.length - 1])('cut after %i bytes', (length) => {
    expect(() => contentsOf(whole.subarray(0, length))).toThrow(DatabaseDamaged);
  });

  test('a huge number of pages, with a valid checksum', () => {
    const file = whole.slice();
    const meta = file.subarray(PAGE_BYTES);
    viewOf(meta).setBigUint64(Meta.pages, 2n ** 60n, true);
    viewOf(meta).setBigUint64(Meta.checksum, computeChecksum(meta), true);
    expect(() => contentsOf(file)).toThrow(/it has \d+ of/);
  });
});
