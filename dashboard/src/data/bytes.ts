/**
 * Converts keys and values between bytes and the text that the data browser shows and accepts. Any client may have
 * written them. So these functions escape each character that is invisible, or that would reorder the text around it.
 */

/** A string with one character for each byte. */
export type Bytes = string;

const STRICT_UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Matches control characters, format characters (such as those for text direction), and unusual spaces. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]|[^\P{Zs} ]/gu;
/** One emoji with the invisible characters that belong to it: a picture or several joined ones, a key cap or a flag. */
const PICTURE = String.raw`\p{Extended_Pictographic}[\ufe0e\ufe0f\p{Emoji_Modifier}]?`;
export const EMOJI = [
  String.raw`\u{1f3f4}\u{e0067}\u{e0062}(?:\u{e0065}\u{e006e}\u{e0067}|\u{e0073}\u{e0063}\u{e0074}|\u{e0077}\u{e006c}\u{e0073})\u{e007f}`,
  String.raw`${PICTURE}(?:\u200d${PICTURE})*`,
  String.raw`[\d#*]\ufe0f\u20e3`,
].join('|');
/** The spelling of these scripts needs joiners between letters. */
const JOINING = `[${['Arab', 'Beng', 'Deva', 'Knda', 'Mlym', 'Sinh', 'Taml', 'Telu'].map((script) => `\\p{sc=${script}}`).join('')}]`;
/** Captures what is part of ordinary text, and hides nothing: also tabs, line ends, and spaces that have a width. */
const ORDINARY_OR_INVISIBLE = new RegExp(
  String.raw`(${EMOJI}|(?<=${JOINING})[\u200c\u200d](?=${JOINING})|[\t\n\u00a0\u2002-\u2009\u202f\u3000])|${INVISIBLE.source}`,
  'gu',
);
const HEX_ROW_BYTES = 16;
/** How much of a long key is shown in a list, and in a heading. */
const SHORT_KEY_BYTES = 200;
export const TITLE_KEY_BYTES = 1_000;
/** The chunk size for `String.fromCharCode`, because too many arguments overflow the stack. */
const ARGUMENTS_MAX = 8_192;

export function toArray(bytes: Bytes): Uint8Array<ArrayBuffer> {
  const array = new Uint8Array(bytes.length);
  for (let index = 0; index < bytes.length; index += 1) array[index] = bytes.charCodeAt(index);
  return array;
}

export function fromArray(array: Uint8Array): Bytes {
  let bytes = '';
  for (let index = 0; index < array.length; index += ARGUMENTS_MAX) {
    bytes += String.fromCharCode(...array.subarray(index, index + ARGUMENTS_MAX));
  }
  return bytes;
}

export const fromText = (text: string): Bytes => fromArray(new TextEncoder().encode(text));

/** Returns null if the bytes are not valid UTF-8. */
export function toText(bytes: Bytes): string | null {
  try {
    return STRICT_UTF8.decode(toArray(bytes));
  } catch {
    return null;
  }
}

const byteToHex = (byte: string): string => byte.charCodeAt(0).toString(16).padStart(2, '0');
const escapeBytes = (bytes: Bytes): string =>
  bytes.replace(/./gs, (byte) => `\\x${byteToHex(byte)}`);

/** Shows the invisible characters of a text as `\xNN`. Tabs and line ends stay. */
export const escapeInvisible = (text: string): string =>
  text.replace(INVISIBLE, (character) =>
    /[\t\n]/.test(character) ? character : escapeBytes(fromText(character)),
  );

/** Like `escapeInvisible`, but leaves ordinary text alone. Two texts may then look alike, so it is not for names. */
export const escapeHidden = (text: string): string =>
  text.replace(
    ORDINARY_OR_INVISIBLE,
    (match, ordinary?: string) => ordinary ?? escapeBytes(fromText(match)),
  );

/** Formats a key as one line, which `parseKey` reads back. Different keys never give the same text. */
export function formatKey(key: Bytes): string {
  const withEscapedBackslashes = key.replaceAll('\\', '\\\\');
  const text =
    toText(withEscapedBackslashes) ?? withEscapedBackslashes.replace(/[\x80-\xff]/g, escapeBytes);
  return text
    .replace(INVISIBLE, (character) => escapeBytes(fromText(character)))
    .replace(/^ | $/g, escapeBytes);
}

/** Formats about `lengthMax` bytes of a key, and leaves out the middle of a longer one. */
export function formatShortKey(key: Bytes, lengthMax = SHORT_KEY_BYTES): string {
  if (key.length <= lengthMax) return formatKey(key);
  const startOfCharacter = (from: number): number => {
    let index = from;
    // A UTF-8 character has up to three continuation bytes, of the form 10xxxxxx.
    while (index > from - 3 && (key.charCodeAt(index) & 0xc0) === 0x80) index -= 1;
    return index;
  };
  const [headEnd, tailStart] = [lengthMax / 2, key.length - lengthMax / 2].map(startOfCharacter);
  return `${formatKey(key.slice(0, headEnd))} … ${formatKey(key.slice(tailStart))}`;
}

/** Parses a key that the user has typed. `\xNN` is one byte, and `\\` a backslash. */
export function parseKey(text: string): Bytes {
  return fromText(text).replace(/\\(?:\\|x([0-9a-f]{2}))/gi, (_, hex?: string) =>
    hex === undefined ? '\\' : String.fromCharCode(parseInt(hex, 16)),
  );
}

/** Formats bytes as pairs of hexadecimal digits, 16 in a line. */
export function toHex(bytes: Bytes): string {
  const lines = Array.from({ length: Math.ceil(bytes.length / HEX_ROW_BYTES) }, (_, row) =>
    Array.from(bytes.slice(row * HEX_ROW_BYTES, (row + 1) * HEX_ROW_BYTES), byteToHex).join(' '),
  );
  return lines.join('\n');
}

/** Returns null unless the text consists of pairs of hexadecimal digits and white space. */
export function parseHex(text: string): Bytes | null {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/** Formats one row of a hex dump: the offset, `width` bytes in hex, and the same bytes as ASCII. */
export function dumpLine(bytes: Bytes, row: number, width: number): string {
  const part = bytes.slice(row * width, (row + 1) * width);
  const offset = (row * width).toString(16).padStart(6, '0');
  const digits = Array.from(part, byteToHex).join(' ');
  return `${offset}  ${digits.padEnd(3 * width)} ${part.replace(/[^ -~]/g, '·')}`;
}

export { endOfPrefix } from '#core/api/prefix.js';
