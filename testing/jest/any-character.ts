import fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 };

/**
 * Any code point but a surrogate, as the `unit` of `fc.string`. It replaces the unit `'binary'`, for which fast-check
 * fills a table with a million characters. That takes almost two seconds in each test file.
 */
export const anyCharacter = fc.nat(0x10ffff - SURROGATES.count).map(
  (number) => String.fromCodePoint(number < SURROGATES.first ? number : number + SURROGATES.count),
  // With the reverse function, fast-check also tries its dangerous strings, such as `__proto__`.
  (character) => {
    const code = String(character).codePointAt(0) ?? 0;
    if (character !== String.fromCodePoint(code)) throw new RangeError('not one character');
    return code < SURROGATES.first ? code : code - SURROGATES.count;
  },
);
