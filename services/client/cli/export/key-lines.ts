/** Writes whole keys in the format of keys.txt, which can hold any bytes. `formats/key-text.ts` reads it. */
import { NO_LEASE, ReadableBytes } from '#core/kv/index.js';
import type { Pair } from '#library/index.js';
import { EXPORT_END, EXPORT_HEADER } from '../formats/key-text.js';

type Pages = AsyncIterable<{ pairs: readonly Pair[] }> | Iterable<{ pairs: readonly Pair[] }>;

/** Calls `write` for each page, and for the last line. Returns the number of keys that are only comments. */
export async function writeKeyLines(
  pages: Pages,
  write: (lines: Buffer) => unknown,
): Promise<number> {
  const text = new ReadableBytes();
  text.addAscii(`${EXPORT_HEADER}\n`);
  let leased = 0;
  for await (const { pairs } of pages) {
    for (const { key, value, lease } of pairs) text.addLine(key, value, lease);
    leased += pairs.filter(({ lease }) => lease !== NO_LEASE).length;
    await write(Buffer.from(text.take()));
  }
  await write(Buffer.from(`${EXPORT_END}\n`));
  return leased;
}

export function escapeNonAscii(lines: Buffer): Buffer {
  const escape = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16)}`;
  return Buffer.from(lines.toString('latin1').replace(/[\x80-\xff]/g, escape));
}
