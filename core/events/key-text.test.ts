import fc from 'fast-check';
import { formatKey } from './key-text.js';
import { named } from './phrase.js';
import { anyCharacter } from '#testing/jest/any-character.js';

const bytesOf = (text: string): string => String.fromCharCode(...new TextEncoder().encode(text));

test.each([
  [bytesOf('/cities/Medellín'), '/cities/Medellín'],
  [bytesOf('a → bob'), '"a → bob"'],
  ['\x1b[2J\n', '"\\u001b[2J\\n"'],
  ['\xff\x00', '0xff00'],
  [bytesOf(`a${'é'.repeat(5_000)}z`), `a${'é'.repeat(23)}…${'é'.repeat(23)}z`],
])('key %# is readable', (key, text) => {
  expect(formatKey(key)).toBe(text);
});

test('no key is long, controls a terminal, or changes the names in its sentence', () => {
  const unit = fc.oneof(fc.constantFrom('#1', '"', '\\'), fc.string({ unit: anyCharacter }));
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 200, size: 'max' }), (key) => {
      const text = formatKey(bytesOf(key));
      expect(text).toMatch(/^[^\p{Cc}\p{Cf}]{1,300}$/u);
      expect(named(`put ${text} → #1`, new Map([[1, 'ada']]))).toBe(`put ${text} → ada`);
    }),
  );
});
