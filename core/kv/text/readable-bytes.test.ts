import fc from 'fast-check';
import { fromBytes, fromText } from './conversions.js';
import { readableKey, readableValue } from './readable-bytes.js';
import { sized } from '#testing/jest/size.js';
import { anyCharacter } from '#testing/jest/any-character.js';

/** What `printf %b` does. */
function unescaped(text: string): string {
  const short: Record<string, string> = { n: '\n', r: '\r', t: '\t', '\\': '\\' };
  return fromText(text).replace(
    /\\(x..|.)/g,
    (_, escape: string) => short[escape] ?? String.fromCharCode(parseInt(escape.slice(1), 16)),
  );
}

test.each([
  'hello, world',
  '{"name": "Ada", "tags": ["a = b", 1]}',
  '"quoted"',
  'due più',
  'привет 你好 مرحبا',
  'می\u200cخواهم 👩\u200d💻',
])('the value %s stays as it is', (text) => {
  expect(readableValue(fromText(text))).toBe(text);
});

test.each([
  ['line breaks and tabs', 'a\r\n\tb', 'a\\r\\n\\tb'],
  ['a backslash', 'a\\n', 'a\\\\n'],
  ['terminal codes', fromText('\x1b[2J\x7f\x9b'), '\\x1b[2J\\x7f\\xc2\\x9b'],
  ['a change of direction', fromText('é\u202eé'), 'é\\xe2\\x80\\xaeé'],
  ['a byte order mark', fromText('\ufeffa'), '\\xef\\xbb\\xbfa'],
  ['spaces at the ends', ' a b ', '\\x20a b\\x20'],
  ['a form that is too long', '\xe0\x80\x8a', '\\xe0\\x80\\x8a'],
  ['another one', '\xf0\x8f\xbf\xbf', '\\xf0\\x8f\\xbf\\xbf'],
  ['a surrogate', '\xed\xa0\x80', '\\xed\\xa0\\x80'],
  ['a code beyond Unicode', '\xf4\x90\x80\x80', '\\xf4\\x90\\x80\\x80'],
  ['a character without its end', 'a\xe2\x82', 'a\\xe2\\x82'],
  ['a line feed at the end', 'a\n', 'a\\n'],
  ['a space at the end', 'a ', 'a\\x20'],
  ['bytes that are not text', '\0A\xc3\xa9\xff', '\\x00A\\xc3\\xa9\\xff'],
])('%s: escaped', (_, bytes, expected) => {
  expect(readableValue(bytes)).toBe(expected);
});

test('a key never contains the separator', () => {
  expect(readableKey('a = b')).toBe('a \\x3d b');
  expect(readableKey('cn=ada')).toBe('cn=ada');
});

test('any key and value can be read back from their line, which has no control character', () => {
  const tricky = fc.constantFrom(' ', '=', ' = ', '\\', 'x', 'n', '\n', 'é', '\u2028', '\x85');
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 300, size: 'max' }).map(fromBytes),
    fc.string({ unit: anyCharacter }).map(fromText),
    fc.string({ unit: tricky }).map(fromText),
  );
  fc.assert(
    fc.property(bytes, bytes, (key, value) => {
      const line = `${readableKey(key)} = ${readableValue(value)}`;
      const at = line.indexOf(' = ');
      expect([unescaped(line.slice(0, at)), unescaped(line.slice(at + 3))]).toEqual([key, value]);
      expect(line).not.toMatch(/[\p{Cc}\u2028\u2029]/u);
    }),
    { numRuns: sized(200) },
  );
});
