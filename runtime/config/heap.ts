/** How much data fits into the memory that Node.js may use. All sizes are in bytes. */
import { getHeapStatistics } from 'node:v8';

const MIB = 1024 * 1024;
/** For the program itself. */
const HEAP_FOR_OTHERS = 64 * MIB;

/**
 * The default of MAX_DATA_BYTES. The other half of the heap is for the entries of the log that no snapshot covers yet, which take
 * up to half as much as the data, and for garbage.
 */
export function capacityOfHeap(): number {
  const share = getHeapStatistics().heap_size_limit / 2 - HEAP_FOR_OTHERS;
  return Math.max(MIB, Math.floor(share));
}

/** The heap that gives this capacity. */
export function heapFor(capacity: number): number {
  return 2 * (capacity + HEAP_FOR_OTHERS);
}
