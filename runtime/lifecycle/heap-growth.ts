/** Tunes V8's garbage collector for large heaps. By default a heap may grow to four times its live size, which wastes memory. */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** The heap may grow by this much between full collections, clamped to the following percentages of its live size. */
const GARBAGE_BYTES = 128 * 1024 * 1024;
const PERCENT_MIN = 30;
const PERCENT_MAX = 300;
/**
 * Above this heap size, V8's incremental marking task is turned off. V8 plans half a second for the task. When marking is late,
 * allocations must do its work, which stalls the process for seconds. Without the task, the work is spread evenly.
 */
const MARKING_TASK_BYTES_MAX = 512 * 1024 * 1024;

/** Calls back with the size of the heap after each full collection, in bytes. */
export function afterFullCollections(collected: (liveBytes: number) => void): void {
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) collected(getHeapStatistics().used_heap_size);
  }).observe({ entryTypes: ['gc'] });
}

/** Adjusts the flags of the whole process now, and after each full collection. V8 reads them again for the next one. */
export function limitHeapGrowth(): void {
  const adjust = (liveBytes: number): void => {
    const percent = Math.min(PERCENT_MAX, Math.max(PERCENT_MIN, (100 * GARBAGE_BYTES) / liveBytes));
    setFlagsFromString(`--heap-growing-percent=${Math.round(percent)}`);
    const negation = liveBytes > MARKING_TASK_BYTES_MAX ? 'no-' : '';
    setFlagsFromString(`--${negation}incremental-marking-task`);
  };
  adjust(getHeapStatistics().used_heap_size);
  afterFullCollections(adjust);
}

const isFullCollection = (entry: object): boolean =>
  (entry as { detail?: { kind?: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
