/**
 * Reads the header fields of HTTP/2 that have a literal name, such as `grpc-status`. The server must have been told that
 * there is no dynamic table. RFC 7541.
 */

/** The lengths of the Huffman codes of ASCII, in bits. The codes follow from them (RFC 7541, appendix B). */
const CODE_BITS = [
  [13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28],
  [28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28],
  [6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6],
  [5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10],
  [13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7],
  [7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6],
  [15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5],
  [6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28],
].flat();
/** Only these codes are shorter than all codes of other bytes. */
const BITS_MAX = 15;

/** From a code, after a 1 bit that marks its start, to its character. */
const CHARACTERS = charactersOfCodes();

function charactersOfCodes(): ReadonlyMap<number, string> {
  const characters = new Map<number, string>();
  let code = 0;
  for (let bits = 5; bits <= BITS_MAX; bits += 1) {
    for (const [character, length] of CODE_BITS.entries()) {
      if (length !== bits) continue;
      characters.set((1 << bits) | code, String.fromCharCode(character));
      code += 1;
    }
    code <<= 1;
  }
  return characters;
}

export function literalFields(block: Buffer): ReadonlyMap<string, string> {
  return new Reader(block).fields();
}

class Reader {
  readonly #block: Buffer;
  #at = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  fields(): ReadonlyMap<string, string> {
    const fields = new Map<string, string>();
    while (this.#at < this.#block.length) {
      const first = this.#block[this.#at] ?? 0;
      if (first >= 0x80) {
        this.#number(7);
        continue;
      }
      if (first >= 0x20 && first < 0x40) {
        this.#number(5);
        continue;
      }
      const isNameKnown = this.#number(first >= 0x40 ? 6 : 4) > 0;
      const name = isNameKnown ? '' : this.#text();
      fields.set(name, this.#text());
    }
    return fields;
  }

  /** An integer in the last `bits` of this byte, and in further bytes if it does not fit. */
  #number(bits: number): number {
    const max = (1 << bits) - 1;
    let value = (this.#block[this.#at++] ?? 0) & max;
    if (value < max) return value;
    for (let shift = 0; ; shift += 7) {
      const next = this.#block[this.#at++] ?? 0;
      value += (next & 0x7f) << shift;
      if (next < 0x80) return value;
    }
  }

  #text(): string {
    const isHuffman = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#number(7);
    const bytes = this.#block.subarray(this.#at, this.#at + length);
    this.#at += length;
    return isHuffman ? decoded(bytes) : bytes.toString('latin1');
  }
}

function decoded(bytes: Buffer): string {
  let text = '';
  let code = 1;
  for (const byte of bytes) {
    for (let bit = 7; bit >= 0; bit -= 1) {
      code = (code << 1) | ((byte >> bit) & 1);
      const character = CHARACTERS.get(code);
      if (character === undefined) continue;
      text += character;
      code = 1;
    }
  }
  return text;
}
