/** V8 lets a heap grow to four times its live size before it collects it. With much data, that wastes most of the memory. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** How much garbage is allowed, but no less and no more than these shares of the live heap. */
const GARBAGE_BYTES = 128 * 1024 * 1024;
const PERCENT_MIN = 30;
const PERCENT_MAX = 300;
/**
 * V8's marking task plans to mark any heap in half a second. If that takes longer, each allocation has to help, and the
 * process almost stands still: for seconds, with five million keys. Without the task, marking keeps pace with allocation.
 */
const MARKING_TASK_BYTES_MAX = 512 * 1024 * 1024;

/** Calls back with the size of the heap after each full collection, in bytes. */
export function afterFullCollections(collected: (liveBytes: number) => void): void {
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) collected(getHeapStatistics().used_heap_size);
  }).observe({ entryTypes: ['gc'] });
}

/** For the whole process. V8 reads these flags anew for each full collection. */
export function limitHeapGrowth(): void {
  const adjust = (liveBytes: number): void => {
    const percent = Math.min(PERCENT_MAX, Math.max(PERCENT_MIN, (100 * GARBAGE_BYTES) / liveBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.round(percent)}`);
    const no = liveBytes > MARKING_TASK_BYTES_MAX ? 'no-' : '';
    setFlagsFromString(`--${no}incremental-marking-task`);
  };
  adjust(getHeapStatistics().used_heap_size);
  afterFullCollections(adjust);
}

const isFullCollection = (entry: object): boolean =>
  (entry as { detail?: { kind?: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
