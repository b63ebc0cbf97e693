import fc from 'fast-check';
import { lineFile, LineFileReader } from './line-file.js';
import { upTo } from '#testing/jest/size.js';

test('the reader finds the same lines, wherever the parts end, and the caller may reuse its buffer', () => {
  const length = fc.oneof(fc.nat(3), fc.nat(80_000));
  fc.assert(
    fc.property(fc.array(length), fc.array(length), (lineLengths, partLengths) => {
      const lines = lineLengths.map((each) => 'é'.repeat(each));
      const file = Buffer.concat([...lineFile(Buffer.from('header\n'), lines)]);
      const found: string[] = [];
      const reader = new LineFileReader(
        { name: 'test', read: () => 'header' },
        { add: (line) => found.push(line) },
      );
      let at = 0;
      for (const partLength of [...partLengths, file.length]) {
        const part = file.subarray(at, (at += partLength));
        reader.feed(part);
        part.fill(0);
      }
      expect(reader.end()).toMatchObject({ size: file.length });
      expect(found).toEqual(lines);
    }),
    { numRuns: upTo(50) },
  );
});
