/** Copies between bytes and byte strings, which have one character for each byte. */

export interface ByteCopies {
  /** Returns a new string, which does not keep `bytes` in memory. */
  read(bytes: Uint8Array, start: number, end: number): string;
  /** `bytes` has room for the whole text. */
  write(bytes: Uint8Array, start: number, text: string): void;
  /** Below 0 if `one` is before `other`, and 0 if they are equal. */
  compare(one: Uint8Array, other: Uint8Array): number;
  /** The first place of this byte from `start` on; -1: there is none. */
  indexOf(bytes: Uint8Array, byte: number, start: number): number;
}

/** String.fromCharCode gets the codes as arguments, and the number of arguments is limited. */
const CODES_AT_ONCE = 8192;

export const PORTABLE_COPIES: ByteCopies = {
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
  compare(one, other) {
    const common = Math.min(one.length, other.length);
    let at = 0;
    while (at < common && one[at] === other[at]) at++;
    return at < common ? (one[at] as number) - (other[at] as number) : one.length - other.length;
  },
  indexOf: (bytes, byte, start) => bytes.indexOf(byte, start),
};

export let copies = PORTABLE_COPIES;

/** Node has native functions with the same results, which are many times as fast. A browser has none. */
export function useCopies(native: ByteCopies): void {
  copies = native;
}
