/** Loaded into each process by work.ts. At each SIGUSR2, it writes what the process has done so far into a file. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { GCProfiler, getHeapStatistics } from 'node:v8';

const profiler = new GCProfiler();
const collected = { bytes: 0, microseconds: 0 };
profiler.start();

process.on('SIGUSR2', () => {
  for (const { beforeGC, afterGC, cost } of profiler.stop().statistics) {
    collected.bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    collected.microseconds += cost;
  }
  profiler.start();
  const { userCPUTime, systemCPUTime, voluntaryContextSwitches } = process.resourceUsage();
  const io = readFileSync('/proc/self/io', 'utf8');
  const counts = {
    'CPU µs': userCPUTime + systemCPUTime,
    'of it in the kernel': systemCPUTime,
    'wake-ups': voluntaryContextSwitches,
    reads: Number(/syscr: (\d+)/.exec(io)?.[1]),
    writes: Number(/syscw: (\d+)/.exec(io)?.[1]),
    'bytes allocated': collected.bytes + getHeapStatistics().used_heap_size,
    'GC pauses, µs': collected.microseconds,
  };
  const file = join(process.env['WORK_REPORTS'] ?? '', String(process.pid));
  writeFileSync(`${file}.tmp`, JSON.stringify(counts));
  renameSync(`${file}.tmp`, file);
});
process.on('exit', () => profiler.stop());
