import { liveHeapBytes } from '#testing/jest/heap.js';
import fc from 'fast-check';
import { ObjectSplitter } from './object-splitter.js';

test('a stream is cut into its objects, wherever its parts end', () => {
  const objects = fc.array(fc.json().map((json) => `{"}\\"\\\\":${json}}`));
  const space = fc.constantFrom('', ' ', '\r\n');
  fc.assert(
    fc.property(objects, space, fc.integer({ min: 1, max: 40 }), (texts, between, size) => {
      const splitter = new ObjectSplitter();
      const parts = texts.join(between).match(new RegExp(`.{1,${size}}`, 'gs')) ?? [];
      expect(parts.flatMap((part) => [...splitter.add(part)])).toEqual(texts);
    }),
  );
});

test('an object that arrives byte by byte does not fill the heap', () => {
  const bytes = 300_000;
  const splitter = new ObjectSplitter();
  const before = liveHeapBytes();
  for (const part of '{'.padEnd(bytes)) splitter.add(part).next();
  expect(liveHeapBytes() - before).toBeLessThan(10 * bytes);
  expect([...splitter.add('}')]).toEqual([`${'{'.padEnd(bytes)}}`]);
});
