/** Processor time and memory of a process, from /proc; null without /proc (Windows, macOS). */
import { readFileSync } from 'node:fs';

export interface Usage {
  /** Processor time since the process started, with that of its ended children, ms. */
  readonly cpuMs: number;
  readonly memoryMiB: number;
}

/** Linux always reports processor time in hundredths of a second here, independent of the kernel's tick rate. */
const MS_PER_TICK = 10;

export function usageOf(pid: number): Usage | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The command name is in parentheses, and may contain spaces.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const cpuMs = fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) * MS_PER_TICK;
    const resident = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
    return { cpuMs, memoryMiB: Number(resident ?? 0) / 1024 };
  } catch {
    return null;
  }
}
