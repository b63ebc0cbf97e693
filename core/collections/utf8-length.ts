const encoder = new TextEncoder();
const buffer = new Uint8Array(64 * 1024);

/**
 * Returns the size of the text in bytes of UTF-8. `text.length` counts UTF-16 code units, which take up to three bytes.
 * The encoder is faster than a regular expression that looks for other characters than ASCII.
 */
export function utf8Length(text: string): number {
  let bytes = 0;
  for (let rest = text; ;) {
    const { read, written } = encoder.encodeInto(rest, buffer);
    bytes += written;
    if (read === rest.length) return bytes;
    rest = rest.slice(read);
  }
}
