import fc from 'fast-check';
import { fromBase64, toBase64 } from './base64.js';
import { sized } from '#testing/jest/size.js';

test.each([
  ['', ''],
  ['f', 'Zg=='],
  ['fo', 'Zm8='],
  ['foo', 'Zm9v'],
  ['foob', 'Zm9vYg=='],
  ['\x00\xff\xfe', 'AP/+'],
])('%j is %j (RFC 4648, section 10)', (bytes, text) => {
  expect(toBase64(bytes)).toBe(text);
  expect(fromBase64(text)).toBe(bytes);
});

test.each([
  'Zg',
  'Zg=',
  'Zh==',
  'Zm9=',
  'Zg==\n\n\n\n',
  ' Zm9vYg=',
  'Zm 9',
  'Zg==Zg==',
  '====',
  'A===',
  'Zm9-',
  'é===',
])('no base64 of ours: %j', (text) => {
  expect(fromBase64(text)).toBeNull();
});

test('each text stands for one byte-string, and each byte-string has one text', () => {
  const alphabet = fc.constantFrom(
    'A',
    'B',
    'g',
    'w',
    'Q',
    '0',
    '9',
    '+',
    '/',
    '=',
    '=',
    '-',
    ' ',
    '\n',
    'é',
  );
  fc.assert(
    fc.property(fc.array(alphabet, { maxLength: 12 }), (characters) => {
      const text = characters.join('');
      const bytes = fromBase64(text);
      // Node reads any text, but writes only the canonical one.
      const lenient = Buffer.from(text, 'base64');
      expect(bytes).toBe(lenient.toString('base64') === text ? lenient.toString('latin1') : null);
    }),
    { numRuns: sized(5_000) },
  );
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (codes) => {
      const bytes = String.fromCharCode(...codes);
      expect(toBase64(bytes)).toBe(Buffer.from(codes).toString('base64'));
      expect(fromBase64(toBase64(bytes))).toBe(bytes);
    }),
  );
});

test('a large value takes about as much processor time as with btoa', () => {
  const bytes = '\x00\xff\xfe\x80'.repeat(256 * 1024);
  const costMs = (encode: (bytes: string) => string): number => {
    const before = process.cpuUsage();
    encode(bytes);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  };
  // The minimum leaves out garbage collection and compilation.
  const leastMs = (encode: (bytes: string) => string): number =>
    Math.min(...Array.from({ length: 7 }, () => costMs(encode)));
  expect(leastMs(toBase64)).toBeLessThan(3 * leastMs(btoa) + 3);
});
