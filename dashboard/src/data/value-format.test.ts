import { fromText } from './bytes.js';
import { formatShortValue } from './value-format.js';

test.each([
  ['has one line', '{\n  "a": 1\r\n}', '{↵"a": 1↵}'],
  ['shows invisible characters', fromText('a\u202eb'), String.raw`a\xe2\x80\xaeb`],
  ['ends with a whole character', fromText(`a${'😀'.repeat(99)}`), `a${'😀'.repeat(79)}…`],
  ['is hexadecimal if it is not text', '\xff'.repeat(17), `${'ff '.repeat(15)}ff…`],
])('a short value %s', (_, value, expected) => {
  expect(formatShortValue(value)).toBe(expected);
});
