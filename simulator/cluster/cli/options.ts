/** The command-line options of `npm run simulate`. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { PlanOverrides } from '../plan.js';

export const USAGE = `Usage: npm run simulate -- [options]

Runs whole clusters with random faults, in simulated time.
simulator/README.md explains it.

  --seeds N     the number of seeds (default 300)
  --start S     the first of them (default 1)
  --hours H     the simulated hours to run, instead of a number of seeds
  --minutes M   starts no further seed after M minutes
  --nightly     100,000 seeds
  --nodes K     the number of nodes (default: drawn from the seed)
  --heavy       heavy worlds: longer, with more calls and larger floods; a seed can take minutes
  --workers W   how many run in parallel (default: one for each core)
  --keep-going  after a failure
  --life H      instead: one quiet cluster for H simulated hours, in which nothing may grow
  --detection M instead: a table of failovers on several networks, and of needless elections in M simulated minutes
  --over-etcd   instead: a proxy in front of a model of etcd; with --seeds, --start, --nightly, --seed, --trace
  --archive     instead: the archiver and restores; with the same options
  --rollout     instead: replicas under relevo run; with the same options
one run:
  --seed N      this one
  --plan FILE   a plan that --shrink saved
  --trace       prints every step
  --shrink      if it fails: shrinks it, and prints each step`;

export interface Options {
  readonly seed: number | null;
  readonly plan: string | null;
  readonly start: number;
  readonly seeds: number;
  readonly hours: number | null;
  /** Minutes of real time. */
  readonly minutes: number | null;
  /** The simulated hours of a long life; null: seeds are run. */
  readonly life: number | null;
  /** The simulated minutes for each cell of the table of failure detection; null: no table. */
  readonly detection: number | null;
  readonly overEtcd: boolean;
  readonly archive: boolean;
  readonly rollout: boolean;
  /** What changes the plan of a seed. */
  readonly overrides: PlanOverrides;
  readonly workers: number;
  readonly trace: boolean;
  readonly shrink: boolean;
  readonly keepGoing: boolean;
}

const SEEDS = 300;
const NIGHTLY_SEEDS = 100_000;

/** Throws a TypeError that explains what is wrong. */
export function readOptions(args: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seeds: { type: 'string' },
      start: { type: 'string' },
      seed: { type: 'string' },
      hours: { type: 'string' },
      minutes: { type: 'string' },
      life: { type: 'string' },
      detection: { type: 'string' },
      nodes: { type: 'string' },
      workers: { type: 'string' },
      plan: { type: 'string' },
      nightly: { type: 'boolean' },
      'over-etcd': { type: 'boolean' },
      archive: { type: 'boolean' },
      rollout: { type: 'boolean' },
      heavy: { type: 'boolean' },
      trace: { type: 'boolean' },
      shrink: { type: 'boolean' },
      'keep-going': { type: 'boolean' },
    },
  });
  const whole = (
    name:
      | 'seeds'
      | 'start'
      | 'seed'
      | 'nodes'
      | 'hours'
      | 'minutes'
      | 'workers'
      | 'life'
      | 'detection',
  ): number | undefined => {
    const given = values[name];
    if (given === undefined) return undefined;
    if (/^\d{1,15}$/.test(given)) return Number(given);
    throw new TypeError(`--${name} is ${JSON.stringify(given)}; a whole number is needed`);
  };
  if (whole('life') === 0) throw new TypeError('--life is 0; at least one hour is needed');
  if (whole('detection') === 0)
    throw new TypeError('--detection is 0; at least one minute is needed');
  const nodes = whole('nodes');
  return {
    seed: whole('seed') ?? null,
    plan: values.plan ?? null,
    start: whole('start') ?? 1,
    seeds: whole('seeds') ?? (values.nightly === true ? NIGHTLY_SEEDS : SEEDS),
    hours: whole('hours') ?? null,
    minutes: whole('minutes') ?? null,
    life: whole('life') ?? null,
    detection: whole('detection') ?? null,
    overEtcd: values['over-etcd'] ?? false,
    archive: values.archive ?? false,
    rollout: values.rollout ?? false,
    overrides: { heavy: values.heavy ?? false, ...(nodes !== undefined && { nodes }) },
    workers: Math.max(1, whole('workers') ?? availableParallelism()),
    trace: values.trace ?? false,
    shrink: values.shrink ?? false,
    keepGoing: values['keep-going'] ?? false,
  };
}
