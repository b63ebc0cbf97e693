import { utf8Length } from './utf8-length.js';

test.each(['', 'a', 'é', '中', '😀', '\ud800'])(
  'it counts the bytes of many %j, as Node does',
  (unit) => {
    for (const text of [unit, `a${unit.repeat(100_000)}`])
      expect(utf8Length(text)).toBe(Buffer.byteLength(text));
  },
);
