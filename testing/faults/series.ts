/**
 * The same fault over and over, under load from 100 callers: what did the clients notice? Each run has
 * fresh keys; after it, every replica is held against what the callers were told.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Cluster } from '../../tools/cluster/index.js';
import { Load } from '../../tools/cluster/load.js';
import { judgeReplicas, type Verdict } from '../../tools/cluster/verdict.js';
import { KINDS, type Fault } from './kinds.js';
import { stageOf } from './stage.js';

export interface RunResult {
  readonly fault: Fault;
  readonly victim: string;
  /** Before the fault. */
  readonly writesPerSecond: number;
  readonly writesPerSecondMin: number;
  readonly acknowledged: number;
  /** The longest time without an acknowledged write that ended after the fault. */
  readonly outageMs: number;
  /** Writes. */
  readonly failed: number;
  readonly reads: number;
  readonly failedReads: number;
  /** The slowest read that was answered after the fault. */
  readonly slowestReadMs: number;
  readonly firstFailure: string | null;
  readonly staleReads: number;
  readonly verdict: Verdict;
}

/** 1.5 times the largest election timeout: no failure of a node makes writes wait longer. */
export const GAP_MS_MAX = 3_000;

const CALLERS = 100;
const CONNECTIONS = 4;
/** The fault comes after a whole second with this share of the wanted rate, or after `SECONDS_BEFORE_MAX`. */
const RATE_SHARE_MIN = 2 / 3;
const SECONDS_BEFORE_MAX = 10;
const BEFORE_MS = 1_000;
const AFTER_MS = 1_500;

export function passed(run: RunResult): boolean {
  const { lost, doubled, unasked } = run.verdict;
  const wrong = lost.length + doubled.length + unasked.length + run.failed + run.staleReads;
  return (
    wrong + run.failedReads === 0 &&
    run.writesPerSecond >= run.writesPerSecondMin &&
    run.outageMs <= GAP_MS_MAX
  );
}

/** `rate`: the wanted writes per second. */
export async function runFault(
  cluster: Cluster,
  fault: Fault,
  run: number,
  rate: number,
): Promise<RunResult> {
  const writesPerSecondMin = rate * RATE_SHARE_MIN;
  const clients = await Promise.all(
    Array.from({ length: CONNECTIONS }, () => cluster.connect({ name: 'load' })),
  );
  const load = new Load({
    clients,
    callers: CALLERS,
    writesPerSecond: rate,
    prefix: `series/${fault}/${run}/${Date.now().toString(36)}/`,
  });
  try {
    load.start();
    const writesPerSecond = await underLoad(load, writesPerSecondMin);
    const stage = await stageOf(cluster);
    const faultMs = performance.now();
    const victim = await KINDS[fault].strike(stage);
    await pause(AFTER_MS);
    const record = await load.stop();
    await revive(cluster, victim);
    const verdict = await judgeReplicas(cluster, record);
    return {
      fault,
      victim,
      writesPerSecond,
      writesPerSecondMin,
      acknowledged: record.writesAcknowledged,
      outageMs: record.longestGap(faultMs).lengthMs,
      failed: record.failures.filter(({ isRead }) => !isRead).length,
      reads: record.reads,
      failedReads: record.failures.filter(({ isRead }) => isRead).length,
      slowestReadMs: record.slowestReadMs(faultMs),
      firstFailure: record.failures[0]?.message ?? null,
      staleReads: record.staleReads.length,
      verdict,
    };
  } finally {
    await load.stop();
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** Resolves to the rate of the last second. A process that has just begun is slower than it will be. */
async function underLoad(load: Load, rateMin: number): Promise<number> {
  let rate = 0;
  for (let second = 0; second < SECONDS_BEFORE_MAX && rate < rateMin; second += 1) {
    const startedMs = performance.now();
    await pause(BEFORE_MS);
    rate = load.record.rate(startedMs, performance.now());
  }
  return rate;
}

async function revive(cluster: Cluster, victim: string): Promise<void> {
  if (cluster.process(victim).state === 'stopped') await cluster.start(victim);
  await cluster.waitUntilReady();
}
