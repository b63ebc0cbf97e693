import zlib from 'node:zlib';
import fc from 'fast-check';
import { crc32, fromHex, hex, readHex, useNativeCrc32, writeHex } from './crc32.js';

/** One bit after another, as the definition says. */
function slow(bytes: Uint8Array, before = 0): number {
  let crc = ~before >>> 0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  }
  return ~crc >>> 0;
}

test.each([
  ['the empty string', new Uint8Array(0), '00000000'],
  ['123456789 (the check value)', new TextEncoder().encode('123456789'), 'cbf43926'],
  ['32 zeros', new Uint8Array(32), '190a55ad'],
  ['32 ones', new Uint8Array(32).fill(0xff), 'ff6cab0b'],
])('the checksum of %s', (_name, bytes, expected) => {
  expect(hex(crc32(bytes))).toBe(expected);
});

afterEach(() => useNativeCrc32(undefined));

test.each([
  ['our code', undefined],
  ['zlib', zlib.crc32],
])(
  '%s gives the same as the slow one, for any bytes, at any place, in any parts',
  (_name, native) => {
    useNativeCrc32(native);
    const anyBytes = fc.oneof(
      fc.uint8Array({ maxLength: 100 }),
      fc.uint8Array({ minLength: 1_100 }),
    );
    fc.assert(
      fc.property(anyBytes, fc.nat(100), fc.nat(9), (bytes, cut, shift) => {
        const at = Math.min(cut, bytes.length);
        const shifted = new Uint8Array(shift + bytes.length);
        shifted.set(bytes, shift);
        const first = crc32(shifted, shift, shift + at);

        expect(crc32(bytes)).toBe(slow(bytes));
        expect(crc32(shifted, shift + at, shift + bytes.length, first)).toBe(slow(bytes));
      }),
    );
  },
);

test('eight digits and back', () => {
  fc.assert(
    fc.property(fc.nat(0xffffffff), (value) => {
      const bytes = new Uint8Array(8);
      writeHex(bytes, 0, value);

      expect(new TextDecoder().decode(bytes)).toBe(hex(value));
      expect(readHex(bytes, 0)).toBe(value);
      expect(fromHex(hex(value))).toBe(value);
    }),
  );
  expect(readHex(new TextEncoder().encode('0A1b2c3d'), 0)).toBe(-1);
  expect(fromHex('0a1b2c3')).toBe(-1);
});
