/** Replaces everything of Node.js that would make two runs of the library differ. So the library needs no switch. */
import { hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';

export interface Timer {
  clear(): void;
  unref(): Timer;
}

/** What a simulated host gives its program. Times are in milliseconds. */
export interface Platform {
  readonly clock: number;
  readonly wallClock: number;
  draw(): number;
  startTimer(ms: number, run: () => void): Timer;
}

/** A lock's value has the host name and the process id. Its length must be fixed, because it moves a torn write. */
const PADDED_PID = '1'.padStart(65 - hostname().length, '0');

/** Returns the function that restores the globals. */
export function replaceGlobals(platform: Platform): () => void {
  const setTimeout = (run: (...values: unknown[]) => void, ms: number, ...values: unknown[]) => {
    // As in Node.js, a delay that is out of range becomes 1 ms.
    const delayMs = ms >= 1 && ms <= TIMER_MS_MAX ? Math.trunc(ms) : 1;
    return platform.startTimer(delayMs, () => run(...values));
  };
  const timeout = (ms: number): AbortSignal => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(new DOMException('timed out', 'TimeoutError')), ms).unref();
    return controller.signal;
  };

  const restorers = [
    replace(globalThis, 'setTimeout', setTimeout),
    replace(globalThis, 'clearTimeout', (timer?: Timer) => timer?.clear()),
    replace(globalThis, 'setImmediate', (run: () => void) => platform.startTimer(0, run).unref()),
    replace(AbortSignal, 'timeout', timeout),
    replace(performance, 'now', () => platform.clock),
    replace(Date, 'now', () => platform.wallClock),
    replace(Math, 'random', () => platform.draw()),
    replace(process, 'pid', PADDED_PID),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}

function replace(owner: object, name: string, value: unknown): () => void {
  const original: unknown = Reflect.get(owner, name);
  Object.defineProperty(owner, name, { value, writable: true, configurable: true });
  return () => void Object.defineProperty(owner, name, { value: original });
}
