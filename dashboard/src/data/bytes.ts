/**
 * Keys and values as people read and type them. They are hostile: nothing here lets a character hide, or change the order
 * of the text around it.
 */

/** A string with one character for each byte. */
export type Bytes = string;

const STRICT = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Controls, format characters such as those for the direction of text, and characters that look like nothing or a space. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]|[^\P{Zs} ]/gu;
const HEX_ROW = 16;

export function arrayOf(bytes: Bytes): Uint8Array<ArrayBuffer> {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at += 1) array[at] = bytes.charCodeAt(at);
  return array;
}

export function fromArray(array: Uint8Array): Bytes {
  let bytes = '';
  for (let at = 0; at < array.length; at += 8_192) {
    bytes += String.fromCharCode(...array.subarray(at, at + 8_192));
  }
  return bytes;
}

export const fromText = (text: string): Bytes => fromArray(new TextEncoder().encode(text));

/** Null: the bytes are not UTF-8. */
export function textOf(bytes: Bytes): string | null {
  try {
    return STRICT.decode(arrayOf(bytes));
  } catch {
    return null;
  }
}

const hexOfByte = (byte: string): string => byte.charCodeAt(0).toString(16).padStart(2, '0');
const escaped = (bytes: Bytes): string => bytes.replace(/./gs, (byte) => `\\x${hexOfByte(byte)}`);

/** Shows the invisible characters of a text as `\xNN`. Tabs and line ends stay. */
export const visibleText = (text: string): string =>
  text.replace(INVISIBLE, (found) => (/[\t\n]/.test(found) ? found : escaped(fromText(found))));

/** One line that `parseKey` reads back. Different keys never give the same text. */
export function keyText(key: Bytes): string {
  const plain = key.replaceAll('\\', '\\\\');
  const text = textOf(plain) ?? plain.replace(/[\x80-\xff]/g, escaped);
  return text.replace(INVISIBLE, (found) => escaped(fromText(found))).replace(/^ | $/g, escaped);
}

/** `keyText` of at most about `most` bytes of a key. The middle is left out. */
export function shortKeyText(key: Bytes, most = 200): string {
  if (key.length <= most) return keyText(key);
  const startOfCharacter = (from: number): number => {
    let at = from;
    while (at > from - 3 && (key.charCodeAt(at) & 0xc0) === 0x80) at -= 1;
    return at;
  };
  const [head, tail] = [most / 2, key.length - most / 2].map(startOfCharacter);
  return `${keyText(key.slice(0, head))} … ${keyText(key.slice(tail))}`;
}

/** `\xNN` is one byte, and `\\` a backslash. */
export function parseKey(text: string): Bytes {
  return fromText(text).replace(/\\(?:\\|x([0-9a-f]{2}))/gi, (_, hex?: string) =>
    hex === undefined ? '\\' : String.fromCharCode(parseInt(hex, 16)),
  );
}

/** Pairs of digits, 16 in a line. */
export function hexOf(bytes: Bytes): string {
  const lines = Array.from({ length: Math.ceil(bytes.length / HEX_ROW) }, (_, row) =>
    Array.from(bytes.slice(row * HEX_ROW, (row + 1) * HEX_ROW), hexOfByte).join(' '),
  );
  return lines.join('\n');
}

/** Null: the text has something else than pairs of hexadecimal digits and white space. */
export function parseHex(text: string): Bytes | null {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/** A line of a hex dump: the offset, `width` bytes, and those of them that are printable. */
export function dumpLine(bytes: Bytes, row: number, width: number): string {
  const part = bytes.slice(row * width, (row + 1) * width);
  const offset = (row * width).toString(16).padStart(6, '0');
  const digits = Array.from(part, hexOfByte).join(' ');
  return `${offset}  ${digits.padEnd(3 * width)} ${part.replace(/[^ -~]/g, '·')}`;
}

/** The first key after all keys with this prefix; null: there is none. */
export function endOfPrefix(prefix: Bytes): Bytes | null {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xff') last -= 1;
  return last < 0 ? null : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
