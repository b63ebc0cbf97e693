/** The command-line options of `npm run proof -- mutants`. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';

export const USAGE = `npm run proof -- mutants [options]
  --only A,B      only these bugs
  --start S       the first seed of the fresh ones (default: drawn from the newest commit)
  --seconds N     a bug that is not found within N seconds is missed (default 10)
  --minutes M     starts no attempt after M minutes (default: no limit; with --ci 4)
  --workers W     how many attempts run in parallel (default: one for each core)
  --ci            prints one summary line; the limits follow from the medians
  --nightly       each bug from several fresh starts, with medians
  --starts N      the number of fresh starts (default 20)
  --note          with --nightly: notes the medians in testing/mutants/medians.json
  --trace NAME    prints its kept counter-example
  --keep          replaces the kept counter-examples that no longer reproduce their bug
  --again         with --keep: replaces the others too
  --runs N        with --keep: the maximum number of runs to shrink one (default 300)`;

export interface Options {
  readonly only: string | null;
  readonly trace: string | null;
  readonly start: number | null;
  readonly seconds: number;
  /** Infinity: no limit. */
  readonly minutes: number;
  readonly workers: number;
  readonly ci: boolean;
  /** The number of fresh hunts for each bug whose checker makes many attempts. */
  readonly starts: number;
  readonly note: boolean;
  readonly keep: boolean;
  readonly again: boolean;
  readonly runs: number;
}

const SECONDS = 10;
const MINUTES_OF_CI = 4;
const STARTS = 9;
const RUNS = 300;

/** Throws a TypeError that says what is wrong. */
export function readOptions(args: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: text,
      trace: text,
      start: text,
      seconds: text,
      minutes: text,
      workers: text,
      starts: text,
      runs: text,
      ci: flag,
      nightly: flag,
      note: flag,
      keep: flag,
      again: flag,
    },
  });
  const whole = (
    name: 'start' | 'seconds' | 'minutes' | 'workers' | 'starts' | 'runs',
  ): number | null => {
    const given = values[name];
    if (given === undefined) return null;
    if (/^\d{1,12}$/.test(given)) return Number(given);
    throw new TypeError(`--${name} is ${JSON.stringify(given)}; a whole number is needed`);
  };
  const { ci = false, nightly = false } = values;
  return {
    only: values.only ?? null,
    trace: values.trace ?? null,
    start: whole('start'),
    seconds: whole('seconds') ?? SECONDS,
    minutes: whole('minutes') ?? (ci ? MINUTES_OF_CI : Infinity),
    workers: Math.max(1, whole('workers') ?? availableParallelism()),
    ci,
    starts: nightly ? Math.max(1, whole('starts') ?? STARTS) : 1,
    note: values.note ?? false,
    keep: values.keep ?? false,
    again: values.again ?? false,
    runs: whole('runs') ?? RUNS,
  };
}
