/**
 * Keeps garbage within the part `runtime` of the memory budget. By default V8 lets a heap grow to four times its live
 * size, and V8 does not know how much memory is left for buffers, which are outside the heap.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import process from 'node:process';
import { runInNewContext } from 'node:vm';
import type { MemoryBudget } from '#core/memory/budget.js';

/**
 * Garbage may grow by this much between full collections, or by LARGE_HEAP_GARBAGE_FRACTION of the live heap if that is
 * more, but at most by PERCENT_MAX.
 */
const GARBAGE_BYTES = 96 * 1024 * 1024;
const LARGE_HEAP_GARBAGE_FRACTION = 0.3;
const PERCENT_MAX = 300;
/**
 * Above this heap size, V8's incremental marking task is turned off. V8 plans half a second for the task.
 * When marking is late, allocations must do the marking, which stalls the process for seconds.
 * Without the task, the work is spread evenly. This has no effect on Node 24, which reads the flag only at its start.
 */
const MARKING_TASK_BYTES_MAX = 512 * 1024 * 1024;

/**
 * Node 24 starts a full collection for every few dozen MiB of buffers, even if they die young.
 * With large values that takes up to a third of the processor. With these flags, young collections free such buffers,
 * and surviving buffers count like the heap.
 */
const BUFFER_FLAGS_OF_NODE_24 = [
  '--scavenger-max-new-space-capacity-mb=8',
  '--external-memory-accounted-in-global-limit',
];

/**
 * Memory is scarce when less than this fraction of the part `runtime` is free. Then garbage may take
 * SCARCE_GARBAGE_FRACTION of that part.
 */
const SCARCE_FRACTION = 1 / 3;
const SCARCE_GARBAGE_FRACTION = 1 / 10;
/** The time between two checks, while the process allocates and while it does not. */
const CHECK_MS_MIN = 10;
const CHECK_MS_MAX = 320;

/** Calls back with the size of the heap after each full collection, in bytes. */
export function afterFullCollections(collected: (liveBytes: number) => void): void {
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) collected(getHeapStatistics().used_heap_size);
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Adjusts the flags of the whole process now, and after each full collection. V8 reads the flags again for the next
 * collection.
 */
export function limitHeapGrowth(): void {
  const countsBuffers = parseInt(process.versions.node) === 24;
  if (countsBuffers) BUFFER_FLAGS_OF_NODE_24.forEach((flag) => setFlagsFromString(flag));
  const adjust = (liveBytes: number): void => {
    const garbageBytes = Math.max(GARBAGE_BYTES, LARGE_HEAP_GARBAGE_FRACTION * liveBytes);
    const bufferBytes = countsBuffers ? getHeapStatistics().external_memory : 0;
    const percent = Math.min(PERCENT_MAX, (100 * garbageBytes) / (liveBytes + bufferBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.ceil(percent)}`);
    const negation = liveBytes > MARKING_TASK_BYTES_MAX ? 'no-' : '';
    setFlagsFromString(`--${negation}incremental-marking-task`);
  };
  adjust(getHeapStatistics().used_heap_size);
  afterFullCollections(adjust);
}

/**
 * Forces full collections while the process is near the end of its memory. A forced collection pauses the process,
 * so at all other times V8 decides when to collect.
 */
export function collectWhenScarce({ runtime, clients, data, snapshots, log }: MemoryBudget): void {
  const residentBytesMax = clients + data + snapshots + log + runtime * (1 - SCARCE_FRACTION);
  const garbageBytesMax = runtime * SCARCE_GARBAGE_FRACTION;
  let [previousBytes, lowestBytes] = [0, Infinity];
  const check = (waitedMs: number): void => {
    const { total_physical_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    const bytes = heapBytes + bufferBytes;
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes > garbageBytesMax && process.memoryUsage.rss() > residentBytesMax) {
      collectGarbage();
      // Buffers are freed in the background, so only the next checks see the result.
      lowestBytes = bytes;
    }
    const isBusy = Math.abs(bytes - previousBytes) > garbageBytesMax / 16;
    const nextMs = isBusy ? CHECK_MS_MIN : Math.min(CHECK_MS_MAX, 2 * waitedMs);
    previousBytes = bytes;
    setTimeout(check, nextMs, nextMs).unref();
  };
  check(CHECK_MS_MIN);
}

let exposedCollector: (() => void) | undefined;

/** Runs a full collection now. */
export function collectGarbage(): void {
  if (exposedCollector === undefined) {
    // The flag adds the function `gc` only to contexts that are created after it.
    setFlagsFromString('--expose-gc');
    exposedCollector = runInNewContext('gc') as () => void;
  }
  exposedCollector();
}

const isFullCollection = (entry: object): boolean =>
  (entry as { detail?: { kind?: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
