/** The two ways to put load on a system: a fixed number of callers, or a fixed rate. */
import { createHistogram, performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';

export interface LoopResult {
  /** The number of successful operations, including those of the warm-up. */
  readonly operations: number;
  readonly failed: number;
  /** Operations per second that ended after the warm-up. */
  readonly rate: number;
  /** Percentiles of the latency, in milliseconds. */
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

/** A closed loop, in which each caller waits for its answer, or an open loop. */
export type Load = { readonly callers: number } | { readonly perSecond: number };

export type LoopOptions = Load & { readonly warmUpMs: number; readonly measureMs: number };

/** Sends one request. `n` counts the calls from 0, so that each can choose another key. */
export type Operation = (n: number) => Promise<unknown>;

const NS_PER_MS = 1e6;
/** In an open loop, further operations start late. That counts as their latency. */
const IN_FLIGHT_MAX = 5_000;

export async function runLoop(options: LoopOptions, operation: Operation): Promise<LoopResult> {
  const tally = new Tally(options);
  if ('callers' in options) await closedLoop(options.callers, operation, tally);
  else await openLoop(options.perSecond, operation, tally);
  return tally.result();
}

async function closedLoop(callers: number, operation: Operation, tally: Tally): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    for (let start = performance.now(); start < tally.end;) {
      try {
        await operation(next++);
        start = tally.add(start);
      } catch {
        tally.failed += 1;
        start = performance.now();
      }
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

/**
 * The latency counts from the time when an operation was due, so a stall delays all that were due in it (no
 * "coordinated omission"). Timers tick each millisecond, which adds about 0.6 ms for every system.
 */
async function openLoop(perSecond: number, operation: Operation, tally: Tally): Promise<void> {
  const first = performance.now();
  let started = 0;
  const inFlight = (): number => started - tally.operations - tally.failed;
  for (let due = first; due < tally.end; due = first + (1_000 * started) / perSecond) {
    while (performance.now() < due || inFlight() >= IN_FLIGHT_MAX) await pause(1);
    operation(started++).then(
      () => tally.add(due),
      () => (tally.failed += 1),
    );
  }
  while (inFlight() > 0) await pause(1);
}

class Tally {
  readonly end: number;
  operations = 0;
  failed = 0;
  readonly #begin: number;
  readonly #latencies = createHistogram();
  #inTime = 0;

  constructor({ warmUpMs, measureMs }: LoopOptions) {
    this.#begin = performance.now() + warmUpMs;
    this.end = this.#begin + measureMs;
  }

  /** Counts a successful operation that began at `start`. Returns the current time in ms. */
  add(start: number): number {
    const now = performance.now();
    this.operations += 1;
    if (now < this.#begin) return now;
    if (now <= this.end) this.#inTime += 1;
    this.#latencies.record(Math.max(1, Math.round((now - start) * NS_PER_MS)));
    return now;
  }

  result(): LoopResult {
    const { operations, failed } = this;
    const at = (percent: number): number => this.#latencies.percentile(percent) / NS_PER_MS;
    const rate = (1_000 * this.#inTime) / (this.end - this.#begin);
    return { operations, failed, rate, p50: at(50), p99: at(99), p999: at(99.9) };
  }
}
