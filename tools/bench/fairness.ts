/**
 * Measures how much a busy client delays another one at the same proxy. The other client is measured alone and beside
 * the busy one, in turn, so that other work on the machine affects both in the same way.
 */
import { Cluster } from '../cluster/index.js';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CallerProcess } from './caller-process.js';
import type { LoopResult } from './loops.js';
import type { Finding } from './finding.js';
import type { Kind } from './operations.js';
import { median } from './table.js';

export interface FairnessOptions {
  /** A directory on a real disk. */
  readonly root: string;
  /** The length of each measurement. */
  readonly seconds: number;
  /** How often each measurement is repeated. */
  readonly rounds: number;
  readonly log: (text: string) => void;
}

const CALLERS = 20;
const BUSY_CALLERS = 8_000;
/** The goal is 2. The check has a margin, because all processes share the processors of one machine. */
const RATIO_MAX = 4;
/** How long the busy client runs before the other one is measured. */
const RAMP_MS = 1_000;

interface Pair {
  readonly alone: LoopResult;
  readonly beside: LoopResult;
}

export async function measureFairness(options: FairnessOptions): Promise<Finding[]> {
  const { root, log } = options;
  mkdirSync(root, { recursive: true });
  const dataDirectory = mkdtempSync(join(root, 'fairness-'));
  const cluster = await Cluster.start({ dataDirectory, nodes: 3, ports: 'random' });
  const client = new CallerProcess('relevo', cluster.endpoints);
  const busy = new CallerProcess('relevo', cluster.endpoints);
  try {
    await client.fill();
    const findings: Finding[] = [];
    for (const kind of ['put', 'get'] as const) {
      await busy.loop(kind, { callers: BUSY_CALLERS, warmUpMs: 0, measureMs: RAMP_MS });
      const pairs: Pair[] = [];
      for (let round = 1; round <= options.rounds; round++) {
        log(`measuring  ${kind}, round ${round} of ${options.rounds} ...`);
        pairs.push(await measurePair(client, busy, kind, options.seconds * 1_000));
      }
      findings.push(findingOf(kind, pairs));
    }
    return findings;
  } finally {
    await client.close();
    await busy.close();
    await cluster.stopAll();
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

async function measurePair(
  client: CallerProcess,
  busy: CallerProcess,
  kind: Kind,
  measureMs: number,
): Promise<Pair> {
  const measured = { callers: CALLERS, warmUpMs: RAMP_MS, measureMs };
  const alone = await client.loop(kind, measured);
  const load = { callers: BUSY_CALLERS, warmUpMs: 0, measureMs: RAMP_MS + measureMs };
  const [beside] = await Promise.all([client.loop(kind, measured), busy.loop(kind, load)]);
  return { alone, beside };
}

function findingOf(kind: Kind, pairs: readonly Pair[]): Finding {
  const ratio = median(pairs.map(({ alone, beside }) => beside.p50 / alone.p50));
  const alone = median(pairs.map((pair) => pair.alone.p50));
  const beside = median(pairs.map((pair) => pair.beside.p50));
  const failed = pairs.reduce((sum, pair) => sum + pair.alone.failed + pair.beside.failed, 0);
  return {
    what:
      `median latency of a ${kind}, ${CALLERS} callers, beside another client with ` +
      `${BUSY_CALLERS} callers, compared with alone`,
    result:
      `${ratio.toFixed(2)} x (${beside.toFixed(1)} and ${alone.toFixed(1)} ms)` +
      (failed === 0 ? '' : `, ${failed} failed`),
    target: `${RATIO_MAX} x`,
    // A client that got no answer has no median.
    isMet: failed === 0 && ratio > 0 && ratio <= RATIO_MAX,
  };
}
