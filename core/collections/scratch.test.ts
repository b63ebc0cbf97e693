import fc from 'fast-check';
import { borrowBytes, borrowUtf8 } from './scratch.js';

const MIB = 1024 * 1024;

test('texts of any length have the bytes that Buffer gives them', () => {
  const texts = fc
    .tuple(fc.constantFrom('a', 'é', '日', '😀', '\ud83d'), fc.constantFrom(0, 1, 70_000, MIB))
    .map(([character, count]) => character.repeat(count));
  fc.assert(
    fc.property(fc.array(texts, { maxLength: 3 }), (list) => {
      const plain = Buffer.concat(list.map((text) => Buffer.from(text)));
      expect(plain.equals(borrowUtf8(list))).toBe(true);
    }),
    { numRuns: 20, examples: [[['a', '日'.repeat(3 * MIB)]]] },
  );
});

test('a very large buffer does not stay in memory', () => {
  expect(borrowBytes(9 * MIB).length).toBe(9 * MIB);
  expect(borrowBytes(1).buffer.byteLength).toBeLessThan(9 * MIB);
});
