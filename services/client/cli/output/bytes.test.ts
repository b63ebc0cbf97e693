import fc from 'fast-check';
import { parseBytes, keyAfter, formatBytes } from './bytes.js';

const bytes = (...codes: number[]): Uint8Array => new Uint8Array(codes);
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('formatBytes', () => {
  test.each([
    [encode('plain ä ✓'), 'plain ä ✓'],
    [encode('a\nb\tc\\d'), String.raw`a\nb\tc\\d`],
    [encode('\x1b[31m'), String.raw`\x1b[31m`],
    [encode('\u202Eevil'), String.raw`\u{202e}evil`],
    [bytes(0xff, 0x41, 0x0a), String.raw`\xffA\n`],
    [bytes(), ''],
  ])('%#', (value, text) => {
    expect(formatBytes(value)).toBe(text);
  });

  test('never lets a control character through', () => {
    fc.assert(
      fc.property(fc.uint8Array(), (one) => {
        expect(formatBytes(one)).not.toMatch(/[\p{Cc}\p{Cf}]/u);
      }),
    );
  });

  test('two texts never look alike, also if one spells the escapes of the other', () => {
    const parts = ['', '\\', '\n', 'n', '\x1b', 'x1b', '\u202E', 'u{202e}'];
    const texts = new Set(parts.flatMap((a) => parts.flatMap((b) => parts.map((c) => a + b + c))));
    expect(new Set([...texts].map((text) => formatBytes(encode(text)))).size).toBe(texts.size);
  });
});

describe('arguments', () => {
  test('base64 gives any bytes back', () => {
    fc.assert(
      fc.property(fc.uint8Array(), (value) => {
        const text = Buffer.from(value).toString('base64');
        expect(parseBytes(text, true)).toEqual(value);
      }),
    );
  });

  test('invalid base64 is refused, and the error quotes it', () => {
    expect(() => parseBytes('a%', true)).toThrow('"a%" is not valid base64');
    expect(parseBytes('a%', false)).toEqual(bytes(0x61, 0x25));
  });

  test('keyAfter returns the next possible key', () => {
    expect(keyAfter(bytes(1, 2))).toEqual(bytes(1, 2, 0));
  });
});
