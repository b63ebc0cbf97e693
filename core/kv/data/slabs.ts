/**
 * Memory outside the JavaScript heap, for millions of blocks of any size. Blocks are appended to large slabs. When a
 * fifth of a slab is free, `defragment` moves the slab's remaining blocks away, and the slab is dropped. Because blocks
 * move, callers refer to them by stable handles. Source: Rumble, Kejriwal and Ousterhout, "Log-structured Memory for
 * DRAM-based Storage" (FAST 2014).
 *
 * The space of a block is never given to another block. So a view of a block's bytes stays valid after the block is
 * moved or freed.
 */
import { Column } from './column.js';
import { unitsOf } from '../work.js';
import { check, checkEqual, checkSameMembers, sumOf } from '../../invariants/checks.js';

/** Identifies a block. No block has the handle 0. The handle of a freed block is used again. */
export type Handle = number;

const NO_HANDLE: Handle = 0;
const SLAB_BYTES_MIN = 1024;
const SLAB_BYTES_MAX = 1024 * 1024;
/**
 * The size of a new slab, relative to all bytes in use. Also the largest block that starts a new shared slab, relative
 * to that slab. A larger block gets a slab of its own.
 */
const SLAB_FRACTION = 1 / 16;
/** A slab that is less full than this is emptied. So the slabs take at most 1.25 times the memory of their blocks. */
const USED_FRACTION_MIN = 0.8;
/** The header before each block has two 32-bit numbers: the handle (0 if the block is free), and the length. */
const HEADER_BYTES = 8;
const LENGTH_OFFSET = 4;

class Slab {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Blocks were appended up to here. */
  end = 0;
  usedBytes = 0;
  /** No block before this position is in use. */
  emptiedUpTo = 0;

  constructor(
    readonly id: number,
    length: number,
  ) {
    this.bytes = new Uint8Array(length);
    this.view = new DataView(this.bytes.buffer);
  }
}

export class Slabs {
  /** The slabs by id. A dropped slab leaves null. */
  readonly #slabs: (Slab | null)[] = [];
  readonly #freeSlabIds: number[] = [];
  /** For each handle: its slab id times SLAB_BYTES_MAX, plus its offset. For a free handle: the next free handle. */
  readonly #addresses = new Column();
  #firstFreeHandle = NO_HANDLE;
  #current: Slab | null = null;
  /** The slabs with too much free space, which `defragment` empties. */
  readonly #sparse = new Set<Slab>();
  #usedBytes = 0;
  #bytes = 0;

  constructor() {
    this.#addresses.push(0); // Reserves the position of `NO_HANDLE`.
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The size of all blocks with their headers, in bytes. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Returns a new block, which is filled with zeros. */
  allocate(length: number): Handle {
    let handle = this.#firstFreeHandle;
    if (handle !== NO_HANDLE) this.#firstFreeHandle = this.#addresses.get(handle);
    else {
      handle = this.#addresses.length;
      this.#addresses.push(0);
    }
    this.#append(handle, length);
    return handle;
  }

  free(handle: Handle): void {
    this.#release(this.slabOf(handle), this.startOf(handle));
    this.#addresses.set(handle, this.#firstFreeHandle);
    this.#firstFreeHandle = handle;
  }

  swap(a: Handle, b: Handle): void {
    const [slab, start] = [this.slabOf(a), this.startOf(a)];
    this.#assign(a, this.slabOf(b), this.startOf(b));
    this.#assign(b, slab, start);
  }

  /** Returns the slab that has the block now. `defragment` may move the block. */
  slabOf(handle: Handle): Slab {
    return this.#slabs[Math.floor(this.#addresses.get(handle) / SLAB_BYTES_MAX)] as Slab;
  }

  startOf(handle: Handle): number {
    return this.#addresses.get(handle) & (SLAB_BYTES_MAX - 1);
  }

  lengthOf(handle: Handle): number {
    return lengthAt(this.slabOf(handle), this.startOf(handle));
  }

  get isFragmented(): boolean {
    return this.#sparse.size > 0;
  }

  /** Moves blocks out of sparse slabs, until about `units` of work are done. Returns the work, in units. */
  defragment(units: number): number {
    let unitsDone = 0;
    for (const slab of this.#sparse) {
      while (slab.usedBytes > 0) {
        if (unitsDone >= units) return unitsDone;
        const start = slab.emptiedUpTo + HEADER_BYTES;
        const length = lengthAt(slab, start);
        const handle = slab.view.getUint32(slab.emptiedUpTo, true);
        slab.emptiedUpTo = start + length;
        unitsDone += handle === NO_HANDLE ? 1 : unitsOf(length);
        if (handle === NO_HANDLE) continue;
        this.#append(handle, length);
        this.slabOf(handle).bytes.set(
          slab.bytes.subarray(start, start + length),
          this.startOf(handle),
        );
        this.#release(slab, start);
      }
    }
    return unitsDone;
  }

  #append(handle: Handle, length: number): void {
    const bytes = HEADER_BYTES + length;
    const slab = this.#findOrCreateSlab(bytes);
    slab.view.setUint32(slab.end + LENGTH_OFFSET, length, true);
    this.#assign(handle, slab, slab.end + HEADER_BYTES);
    slab.end += bytes;
    slab.usedBytes += bytes;
    this.#usedBytes += bytes;
  }

  #assign(handle: Handle, slab: Slab, start: number): void {
    slab.view.setUint32(start - HEADER_BYTES, handle, true);
    this.#addresses.set(handle, slab.id * SLAB_BYTES_MAX + start);
  }

  #findOrCreateSlab(bytes: number): Slab {
    const current = this.#current;
    if (current !== null && current.end + bytes < current.bytes.length) return current;
    const length = Math.min(
      SLAB_BYTES_MAX,
      Math.max(SLAB_BYTES_MIN, Math.floor(this.#usedBytes * SLAB_FRACTION)),
    );
    if (bytes > length * SLAB_FRACTION) return this.#newSlab(bytes);
    this.#current = this.#newSlab(length);
    if (current !== null) this.#reclaimIfSparse(current);
    return this.#current;
  }

  #newSlab(length: number): Slab {
    const slab = new Slab(this.#freeSlabIds.pop() ?? this.#slabs.length, length);
    this.#slabs[slab.id] = slab;
    this.#bytes += length;
    return slab;
  }

  #release(slab: Slab, start: number): void {
    const bytes = HEADER_BYTES + lengthAt(slab, start);
    slab.view.setUint32(start - HEADER_BYTES, NO_HANDLE, true);
    slab.usedBytes -= bytes;
    this.#usedBytes -= bytes;
    if (slab !== this.#current) this.#reclaimIfSparse(slab);
  }

  /** Drops the slab if it is empty, and queues it for `defragment` if it is sparse. */
  #reclaimIfSparse(slab: Slab): void {
    if (slab.usedBytes === 0) {
      this.#sparse.delete(slab);
      this.#slabs[slab.id] = null;
      this.#freeSlabIds.push(slab.id);
      this.#bytes -= slab.bytes.length;
    } else if (slab.usedBytes < slab.bytes.length * USED_FRACTION_MIN) this.#sparse.add(slab);
  }

  /** `owned` are the blocks that the callers still refer to. */
  checkInvariants(owned: Iterable<Handle>): void {
    const slabs = this.#slabs.filter((slab) => slab !== null);
    checkEqual(
      'the allocated bytes are the sum of the slabs',
      this.#bytes,
      sumOf(slabs, (slab) => slab.bytes.length),
    );
    checkEqual(
      'the used bytes are the sum of the slabs',
      this.#usedBytes,
      sumOf(slabs, (slab) => slab.usedBytes),
    );
    checkEqual(
      'a slab id is used or free',
      slabs.length + this.#freeSlabIds.length,
      this.#slabs.length,
    );

    const sparse = slabs.filter(
      (slab) => slab !== this.#current && slab.usedBytes < slab.bytes.length * USED_FRACTION_MIN,
    );
    checkSameMembers('the sparse slabs wait to be emptied', this.#sparse, sparse);

    const used = slabs.flatMap((slab) => this.#checkBlocks(slab));
    checkSameMembers('each block has one owner', owned, used);

    const freeCount = this.#addresses.length - 1 - used.length;
    let handle = this.#firstFreeHandle;
    for (let count = 0; count < freeCount; count++) {
      check('each unused handle is in the free list', handle !== NO_HANDLE);
      handle = this.#addresses.get(handle);
    }
    checkEqual('the free list has only unused handles', handle, NO_HANDLE);
  }

  /** Returns the blocks of the slab that are in use. */
  #checkBlocks(slab: Slab): Handle[] {
    const handles: Handle[] = [];
    let usedBytes = 0;
    for (let at = slab.emptiedUpTo; at < slab.end;) {
      const handle = slab.view.getUint32(at, true);
      const start = at + HEADER_BYTES;
      const end = start + lengthAt(slab, start);
      if (handle !== NO_HANDLE) {
        check(
          'a handle leads to its block',
          this.slabOf(handle) === slab && this.startOf(handle) === start,
        );
        handles.push(handle);
        usedBytes += end - at;
      }
      at = end;
    }

    checkEqual('the used bytes of a slab are the sum of its blocks', slab.usedBytes, usedBytes);
    check('an empty slab is dropped', usedBytes > 0 || slab === this.#current);
    return handles;
  }
}

export function lengthAt({ view }: Slab, start: number): number {
  return view.getUint32(start - HEADER_BYTES + LENGTH_OFFSET, true);
}
