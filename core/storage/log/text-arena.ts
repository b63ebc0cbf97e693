/**
 * Encodes the new lines of `LogCache` as UTF-8. Short batches of lines share one buffer, the arena, to save
 * allocations. A full arena is replaced and never reused, because the cache and the disk may still need its bytes.
 */
import { encodeUtf8 } from '../sealed-line.js';

const ARENA_BYTES = 256 * 1024;
const ARENA_TEXT_MAX = ARENA_BYTES / 8;
const encoder = new TextEncoder();

export class TextArena {
  #bytes = new Uint8Array(0);
  /** The bytes before this offset are in use. */
  #offset = 0;

  /**
   * Returns a buffer that has the text at [start, end). A long text gets its own buffer, and so does a text whose UTF-8
   * overflows the arena.
   */
  encode(blocks: readonly string[]): { bytes: Uint8Array; start: number; end: number } {
    const text = blocks[0] ?? '';
    if (blocks.length === 1 && text.length <= ARENA_TEXT_MAX) {
      if (text.length > this.#bytes.length - this.#offset) {
        this.#bytes = new Uint8Array(ARENA_BYTES);
        this.#offset = 0;
      }

      const start = this.#offset;
      const { read, written } = encoder.encodeInto(text, this.#bytes.subarray(start));
      this.#offset += written;
      if (read === text.length) return { bytes: this.#bytes, start, end: this.#offset };
    }

    const bytes = encodeUtf8(blocks);
    return { bytes, start: 0, end: bytes.length };
  }
}
