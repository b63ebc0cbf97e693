/**
 * What a file must contain: its size, its CRC-32, and a copy of its bytes while the file is small enough. `GuardedFile`
 * uses this content to detect and repair a change by another program. The copy is kept in blocks, so that appending
 * never moves the earlier bytes.
 */
import { crc32 } from '#core/storage/index.js';

const BLOCK_BYTES = 64 * 1024;
/** Enough for one segment of the log. */
const SPARE_BLOCKS_MAX = 256;
/**
 * The blocks of dropped copies. Each segment of the log reuses the blocks of the previous segment. Otherwise every byte
 * of the log would become garbage that only a full collection frees.
 */
const spareBlocks: Uint8Array[] = [];

export class FileContent {
  #size = 0;
  #crc = 0;
  #blocks: Uint8Array[] = [];
  #copyBytesMax: number;

  /** The copy is dropped when the content grows beyond `copyBytesMax`. */
  constructor(copyBytesMax: number) {
    this.#copyBytesMax = copyBytesMax;
  }

  get size(): number {
    return this.#size;
  }

  get crc(): number {
    return this.#crc;
  }

  get hasCopy(): boolean {
    return this.#size <= this.#copyBytesMax;
  }

  add(data: Uint8Array): void {
    const start = this.#size;
    this.#size += data.length;
    this.#crc = crc32(data, 0, data.length, this.#crc);
    if (!this.hasCopy) this.#recycleBlocks();
    for (let copiedBytes = 0; this.hasCopy && copiedBytes < data.length;) {
      const offset = (start + copiedBytes) % BLOCK_BYTES;
      if (offset === 0) this.#blocks.push(spareBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES));
      const part = data.subarray(copiedBytes, copiedBytes + BLOCK_BYTES - offset);
      this.#blocks.at(-1)?.set(part, offset);
      copiedBytes += part.length;
    }
  }

  /** Changes the limit. A copy that was dropped does not come back. */
  limitCopy(bytesMax: number): void {
    if (this.hasCopy) this.#copyBytesMax = bytesMax;
    if (!this.hasCopy) this.#recycleBlocks();
  }

  /** The first `size` bytes in parts, or null if there is no copy. The parts are valid until the copy is dropped. */
  copy(size: number): Uint8Array[] | null {
    if (!this.hasCopy) return null;
    const blocks = this.#blocks.slice(0, Math.ceil(size / BLOCK_BYTES));
    return blocks.map((block, blockIndex) => block.subarray(0, size - blockIndex * BLOCK_BYTES));
  }

  #recycleBlocks(): void {
    spareBlocks.push(...this.#blocks.slice(0, SPARE_BLOCKS_MAX - spareBlocks.length));
    this.#blocks = [];
  }
}
