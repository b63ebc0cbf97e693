/**
 * Copies between byte arrays, byte strings and base64.
 * A byte string is a JavaScript string with one character for each byte.
 * The store keeps keys and values in this form, because strings can be compared with `<` and used as keys of a Map.
 */

export interface ByteCopies {
  /** Returns a new string, which does not keep `bytes` in memory. */
  read(bytes: Uint8Array, start: number, end: number): string;
  /** Writes the text from `start` on. `bytes` must have room for the whole text. */
  write(bytes: Uint8Array, start: number, text: string): void;
  /** Returns a negative number if `left` sorts before `right`, 0 if they are equal, and otherwise a positive number. */
  compare(left: Uint8Array, right: Uint8Array): number;
  /** Returns the first index of this byte from `start` on, or -1 if there is none. */
  indexOf(bytes: Uint8Array, byte: number, start: number): number;
  toBase64(bytes: string): string;
  /** For a text that is not base64, it may throw, or return any bytes. */
  fromBase64(text: string): string;
}

/** String.fromCharCode gets the codes as arguments, and the number of arguments is limited. */
const CODES_AT_ONCE = 8192;

const PORTABLE_COPIES: ByteCopies = {
  read(bytes, start, end) {
    const parts: string[] = [];
    for (let at = start; at < end; at += CODES_AT_ONCE) {
      const codes = bytes.subarray(at, Math.min(end, at + CODES_AT_ONCE));
      // A spread takes six times as long, because it uses an iterator.
      parts.push(Reflect.apply(String.fromCharCode, null, codes) as string);
    }
    return parts.join('');
  },
  write(bytes, start, text) {
    for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  },
  compare(left, right) {
    const common = Math.min(left.length, right.length);
    let at = 0;
    while (at < common && left[at] === right[at]) at++;
    return at < common ? (left[at] as number) - (right[at] as number) : left.length - right.length;
  },
  indexOf: (bytes, byte, start) => bytes.indexOf(byte, start),
  toBase64: (bytes) => btoa(bytes),
  fromBase64: (text) => atob(text),
};

/** The implementation in use. */
export let copies = PORTABLE_COPIES;

/** Installs Node's native functions, which are much faster. A browser keeps the portable functions. */
export function useCopies(native: ByteCopies): void {
  copies = native;
}
