import fc from 'fast-check';
import { parsePlace, readPart, type Place } from './file-parts.js';

const PIECE_BYTES = 256 * 1024;

const readerOf = (file: Buffer) => (place: Place) =>
  readPart((offset, length) => {
    const data = file.subarray(offset, offset + Math.min(length, PIECE_BYTES));
    return Promise.resolve({ data, bytes: file.length });
  }, place);

test('the parts are whole lines, and give the file in both directions', async () => {
  const length = fc.oneof(fc.nat(3), fc.nat(400_000), fc.constantFrom(131_071, 131_072));
  const check = async (lengths: number[], tail: string, anywhere: number): Promise<void> => {
    const text = lengths.map((each) => `${'é'.repeat(each)}\n`).join('') + tail;
    const file = Buffer.from(text);
    const read = readerOf(file);
    const forwards = [await read({ from: 0 })];
    for (let last = forwards[0]; last && last.end < file.length; last = forwards.at(-1))
      forwards.push(await read({ from: last.end }));
    const backwards = [await read({ before: Infinity })];
    for (let first = backwards[0]; first && first.start > 0; first = backwards[0])
      backwards.unshift(await read({ before: first.start }));

    for (const parts of [forwards, backwards])
      expect(parts.map((part) => part.text).join('') === text).toBe(true);
    const others = [await read({ from: anywhere }), await read({ before: anywhere })];
    for (const { start, end } of [...forwards, ...backwards, ...others]) {
      expect(start === 0 || file[start - 1] === 0x0a).toBe(true);
      expect(end === file.length || file[end - 1] === 0x0a).toBe(true);
      expect(start < end || file.length === 0).toBe(true);
    }
  };
  const lengths = fc.array(length, { maxLength: 6 });
  const property = fc.asyncProperty(lengths, fc.constantFrom('', 'torn'), fc.nat(2_000_000), check);
  await fc.assert(property, { numRuns: 30 });
});

test.each(['from=-1', 'before=x', 'from=1.5'])('%s is refused', (query) => {
  expect(() => parsePlace(new URLSearchParams(query))).toThrow('numbers of bytes');
});
