/** `npm run bench -- steady`: half puts and half gets at 70 % of the capacity. Nothing may grow with time. */
import { CallerProcess } from './caller-process.js';
import type { Finding } from './finding.js';
import { sumOfMetric } from './metrics.js';
import { startRelevo } from './subject.js';
import { formatNumber, median } from './table.js';

const SHARE = 0.7;
const PERIODS = 20;
/** The sum over all nodes and the proxy, and how much larger it may be in the last quarter than in the second. */
const WATCHED = [
  {
    what: 'resident memory, MB',
    metric: 'process_resident_memory_bytes',
    unit: 1e6,
    growthMax: 1.2,
  },
  { what: 'open files', metric: 'process_open_fds', unit: 1, growthMax: 1.2 },
  {
    what: 'garbage collection in a period, ms',
    metric: 'nodejs_gc_duration_seconds_sum',
    unit: 1e-3,
    growthMax: 1.5,
  },
] as const;
const LATENCY = { what: 'p99.9, ms', growthMax: 1.5 } as const;

export async function measureSteadiness(
  root: string,
  minutes: number,
  log: (text: string) => void,
): Promise<Finding[]> {
  // By default the history grows for a long time.
  const subject = await startRelevo(root, { HISTORY_REVISIONS: '10000' });
  const callers = new CallerProcess('relevo', subject.endpoints);
  const processes = [...subject.cluster.nodes, ...subject.cluster.proxies];
  const sample = (): Promise<number[]> =>
    Promise.all(
      WATCHED.map(async ({ metric, unit }) => (await sumOfMetric(processes, metric)) / unit),
    );
  try {
    await callers.fill();
    const capacity = await callers.loop('mix50', {
      callers: 1_000,
      warmUpMs: 10_000,
      measureMs: 20_000,
    });
    const load = {
      perSecond: SHARE * capacity.rate,
      warmUpMs: 0,
      measureMs: (60_000 * minutes) / PERIODS,
    };
    const periods: number[][] = [];
    let [operations, failed] = [0, 0];
    while (periods.length < PERIODS) {
      const [, , collectedBefore = 0] = await sample();
      const result = await callers.loop('mix50', load);
      const [memory = 0, files = 0, collected = 0] = await sample();
      periods.push([memory, files, collected - collectedBefore, result.p999]);
      operations += result.operations;
      failed += result.failed;
      log(
        `period     ${periods.length} of ${PERIODS}: p99.9 ${formatNumber(result.p999)} ms, ${formatNumber(memory)} MB`,
      );
    }
    return [
      {
        what: `${minutes} minutes at ${formatNumber(load.perSecond)} requests a second`,
        result: `${formatNumber(operations)} answered, ${failed} failed`,
        target: '0 failed',
        isMet: failed === 0,
      },
      ...[...WATCHED, LATENCY].map(({ what, growthMax }, at) =>
        trend(
          what,
          periods.map((period) => period[at] ?? NaN),
          growthMax,
        ),
      ),
    ];
  } finally {
    await callers.close();
    await subject.stop();
  }
}

/** The first quarter does not count, because history and caches fill in it. */
export function trend(what: string, values: readonly number[], growthMax: number): Finding {
  const size = values.length / 4;
  const quarters = [0, 1, 2, 3].map((n) => median(values.slice(n * size, (n + 1) * size)));
  const growth = (quarters[3] ?? NaN) / (quarters[1] ?? NaN);
  return {
    what: `${what}: median of each quarter, and the last compared with the second`,
    result: `${quarters.map(formatNumber).join('; ')}: ${growth.toFixed(2)} x`,
    target: `<= ${growthMax} x`,
    isMet: growth <= growthMax,
  };
}
