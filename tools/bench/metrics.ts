/** Reads values from the metrics of running processes. */

type Processes = readonly { readonly httpPort: number }[];

const MAX = /^nodejs_eventloop_lag_max_seconds(?:\{[^}]*\})? (\S+)$/m;
const P99 = /^nodejs_eventloop_lag_p99_seconds(?:\{[^}]*\})? (\S+)$/m;

/** The interval at which Node measures the delay. The metrics include it. */
const SAMPLE_INTERVAL_MS = 100;

export interface LoopDelay {
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Returns the longest delays of the event loops. Each call starts a new period. */
export async function loopDelay(nodes: Processes): Promise<LoopDelay> {
  const texts = await scrape(nodes);
  return { p99Ms: worst(texts, P99), maxMs: worst(texts, MAX) };
}

function worst(texts: readonly string[], line: RegExp): number {
  const delays = texts.map((text) => Number(line.exec(text)?.[1] ?? NaN) * 1000);
  return Math.max(0, Math.max(...delays) - SAMPLE_INTERVAL_MS);
}

/** The sum over all processes and labels. Throws if no process has the metric. */
export async function sumOfMetric(processes: Processes, name: string): Promise<number> {
  const lines = (await scrape(processes))
    .join('\n')
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`));
  if (lines.length === 0) throw new Error(`no process has the metric ${name}`);
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

function scrape(processes: Processes): Promise<string[]> {
  return Promise.all(
    processes.map(async ({ httpPort }) =>
      (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text(),
    ),
  );
}
