/**
 * HPACK, the header compression of HTTP/2 (RFC 7541), for both sides of our own connections. The decoder is complete.
 * The encoder uses no dynamic table, so a block that was encoded once can be sent again on any connection.
 */
import { ConnectionError, ErrorCode, NO_BYTES } from './frames.js';
import { CODE_BITS, STATIC_TABLE, type Field } from './hpack-tables.js';

export type { Field };

/** The default size of the dynamic table, which this side never changes. */
const TABLE_BYTES_MAX = 4_096;
/** Headers of more than this multiple of their limit end the connection, and not only the call. */
const EXCESS_FACTOR_MAX = 16;
const CACHED_BLOCKS_MAX = 4;
const CACHED_BYTES_MAX = 512;

/**
 * The high bits of an entry's first byte give the type of that entry in a block (section 6).
 * The remaining bits begin an integer.
 */
const INDEXED_FIELD = 0b1000_0000;
const LITERAL_WITH_INDEXING = 0b0100_0000;
const TABLE_SIZE_UPDATE = 0b0010_0000;
/** This bit in the first byte of a string says that the string is Huffman-coded (section 5.2). */
const HUFFMAN_CODED = 0b1000_0000;

/**
 * Sets the size of the other side's table to 0. The first header block after that side has changed its limit must begin
 * with these bytes.
 */
export const EMPTY_TABLE = Buffer.of(TABLE_SIZE_UPDATE);

/** Returns the size of a field in bytes, with the fixed overhead of section 4.1. */
export const sizeOf = ([name, value]: Field): number => name.length + value.length + 32;
const malformedError = (reason: string): ConnectionError =>
  new ConnectionError(ErrorCode.compression, `a header block is malformed: ${reason}`);

/** Decodes the header blocks of one connection, which must all pass through it, in order. */
export class HeaderDecoder<Result> {
  readonly #listBytesMax: number;
  readonly #interpret: (fields: readonly Field[]) => Result;
  /** The dynamic table, with the newest field last. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  /**
   * Recent blocks and their results, because most calls repeat the bytes of an earlier call. Each change of the dynamic
   * table replaces this list by an empty list.
   */
  #cache: { readonly block: Uint8Array; readonly result: Result }[] = [];
  #bytes: Buffer = NO_BYTES;
  #offset = 0;
  #end = 0;

  /**
   * `interpret` converts the fields of a block to the result of `decode`. Results are cached,
   * so callers must not modify them.
   */
  constructor(listBytesMax: number, interpret: (fields: readonly Field[]) => Result) {
    this.#listBytesMax = listBytesMax;
    this.#interpret = interpret;
  }

  /** Returns null if the fields are larger than `listBytesMax`. Throws a ConnectionError if the block is malformed. */
  decode(bytes: Buffer, start: number, end: number): Result | null {
    const cache = this.#cache;
    for (const { block, result } of cache) if (equalsRange(block, bytes, start, end)) return result;
    [this.#bytes, this.#offset, this.#end] = [bytes, start, end];
    const fields = this.#readFields();
    this.#bytes = NO_BYTES;
    if (fields === null) return null;
    const result = this.#interpret(fields);
    // A block that changed the dynamic table has replaced `#cache`. Such a block must be decoded again each time.
    if (cache === this.#cache && end - start <= CACHED_BYTES_MAX) {
      if (cache.length === CACHED_BLOCKS_MAX) cache.shift();
      cache.push({ block: new Uint8Array(bytes.subarray(start, end)), result });
    }
    return result;
  }

  #readFields(): Field[] | null {
    const fields: Field[] = [];
    let listBytes = 0;
    while (this.#offset < this.#end) {
      const firstByte = this.#bytes[this.#offset] ?? 0;
      if (firstByte >= TABLE_SIZE_UPDATE && firstByte < LITERAL_WITH_INDEXING) {
        if (listBytes > 0) throw malformedError('the size of the table changes after a field');
        this.#evictToFit(this.#readInteger(5));
        continue;
      }
      const field =
        firstByte >= INDEXED_FIELD
          ? this.#lookUp(this.#readInteger(7))
          : this.#readLiteral(firstByte >= LITERAL_WITH_INDEXING);
      listBytes += sizeOf(field);
      // Fields above the limit are dropped, but still decoded, because they may change the dynamic table.
      if (listBytes <= this.#listBytesMax) fields.push(field);
      else if (listBytes > EXCESS_FACTOR_MAX * this.#listBytesMax) {
        throw new ConnectionError(
          ErrorCode.enhanceYourCalm,
          `the headers are far larger than ${this.#listBytesMax} bytes`,
        );
      }
    }
    return listBytes <= this.#listBytesMax ? fields : null;
  }

  #lookUp(index: number): Field {
    // Indexes begin at 1 in the static table, and continue with the newest field of the dynamic table.
    const age = index - STATIC_TABLE.length;
    const field = age > 0 ? this.#table.at(-age) : STATIC_TABLE[index - 1];
    if (field === undefined) throw malformedError(`no field has the index ${index}`);
    return field;
  }

  #readLiteral(addsToTable: boolean): Field {
    const index = this.#readInteger(addsToTable ? 6 : 4);
    const field: Field = [
      // Index 0 means that the name follows as a string.
      index === 0 ? this.#readString() : this.#lookUp(index)[0],
      this.#readString(),
    ];
    if (addsToTable) {
      this.#table.push(field);
      this.#tableBytes += sizeOf(field);
      this.#evictToFit(this.#tableBytesMax);
    }
    return field;
  }

  #evictToFit(bytesMax: number): void {
    if (bytesMax > TABLE_BYTES_MAX)
      throw malformedError(`it asks for a table of ${bytesMax} bytes`);
    this.#tableBytesMax = bytesMax;
    while (this.#tableBytes > bytesMax) this.#tableBytes -= sizeOf(this.#table.shift() as Field);
    this.#cache = [];
  }

  /**
   * Reads an integer from the last `bits` of a byte, and from further bytes if the integer does not fit (section 5.1).
   */
  #readInteger(bits: number): number {
    const max = (1 << bits) - 1;
    let value = this.#readByte() & max;
    if (value < max) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#readByte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformedError('a number is too large');
  }

  #readByte(): number {
    if (this.#offset >= this.#end) throw malformedError('it ends within a field');
    return this.#bytes[this.#offset++] ?? 0;
  }

  #readString(): string {
    const isHuffman = (this.#bytes[this.#offset] ?? 0) >= HUFFMAN_CODED;
    const length = this.#readInteger(7);
    const start = this.#offset;
    this.#offset += length;
    if (this.#offset > this.#end) throw malformedError('it ends within a text');
    if (isHuffman) return decodeHuffman(this.#bytes, start, this.#offset);
    return this.#bytes.toString('latin1', start, this.#offset);
  }
}

/** For short blocks this is faster than `Buffer.compare`. */
function equalsRange(block: Uint8Array, bytes: Buffer, start: number, end: number): boolean {
  if (block.length !== end - start) return false;
  for (let at = 0; at < block.length; at += 1) if (block[at] !== bytes[start + at]) return false;
  return true;
}

const EOS_SYMBOL = 256;
/** Each list has its symbols in the order of their codes. */
const SYMBOLS_BY_CODE_LENGTH = Array.from({ length: Math.max(...CODE_BITS) + 1 }, (_, bits) =>
  CODE_BITS.flatMap((length, symbol) => (length === bits ? [symbol] : [])),
);

/** The code is canonical: the codes of one length are consecutive numbers, and follow the shorter ones. */
function decodeHuffman(bytes: Buffer, start: number, end: number): string {
  // The shortest code has 5 bits, so the text is less than twice as long as the input.
  const text = Buffer.allocUnsafe(2 * (end - start));
  let length = 0;
  let bits = 0;
  // This is the value of the bits so far, minus the first code of their length.
  let rank = 0;
  for (let at = 8 * start; at < 8 * end; at += 1) {
    rank = 2 * rank + (((bytes[at >> 3] ?? 0) >> (7 - (at & 7))) & 1);
    const symbols = SYMBOLS_BY_CODE_LENGTH[++bits] as number[];
    if (rank >= symbols.length) rank -= symbols.length;
    else {
      if (symbols[rank] === EOS_SYMBOL) throw malformedError('a text contains the end mark');
      text[length++] = symbols[rank] as number;
      bits = rank = 0;
    }
  }
  // The unused bits at the end must be fewer than eight, and all 1.
  const padding = (1 << bits) - 1;
  if (bits > 7 || ((bytes[end - 1] ?? 0) & padding) !== padding)
    throw malformedError('wrong padding');
  return text.toString('latin1', 0, length);
}

/** Encodes fields with the static table only. Names must be in lower case, and values in Latin-1. */
export function encodeFields(fields: readonly Field[]): Buffer {
  return Buffer.from(fields.map(encodeField).join(''), 'latin1');
}

/** The first index of each name. Entries with one name follow each other. */
const STATIC_INDEXES = new Map(STATIC_TABLE.map(([name], at) => [name, at + 1] as const).reverse());

function encodeField([name, value]: Field): string {
  const index = STATIC_INDEXES.get(name) ?? 0;
  for (let at = index; at > 0 && STATIC_TABLE[at - 1]?.[0] === name; at += 1)
    if (STATIC_TABLE[at - 1]?.[1] === value) return String.fromCharCode(INDEXED_FIELD + at);
  return encodeInteger(index, 4) + (index === 0 ? encodeString(name) : '') + encodeString(value);
}

const encodeString = (text: string): string => encodeInteger(text.length, 7) + text;

function encodeInteger(value: number, bits: number): string {
  const max = (1 << bits) - 1;
  if (value < max) return String.fromCharCode(value);
  const bytes = [max];
  let rest = value - max;
  for (; rest >= 0x80; rest >>= 7) bytes.push((rest & 0x7f) | 0x80);
  return String.fromCharCode(...bytes, rest);
}
