import { jest } from '@jest/globals';
import fc from 'fast-check';
import { copies, useCopies } from '#core/protobuf/index.js';
import { fromBase64, toBase64 } from './base64.js';
import { sized } from '#testing/jest/size.js';

const portable = copies;
await import('#runtime/rpc/transport/generated-codecs.js');
const native = copies;

describe.each([
  ['in a browser', portable],
  ['in Node', native],
])('%s', (_place, implementation) => {
  beforeAll(() => useCopies(implementation));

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
    'Zm9\u0176',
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
});

test('Node uses neither atob nor btoa, which are slow in its oldest release', () => {
  useCopies(native);
  const slow = [jest.spyOn(globalThis, 'atob'), jest.spyOn(globalThis, 'btoa')];
  expect(fromBase64(toBase64('\x00\xff'))).toBe('\x00\xff');
  for (const spy of slow) expect(spy).not.toHaveBeenCalled();
});
