/** The command-line options of `npm run proof -- fuzz`. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';

export const USAGE = `npm run proof -- fuzz [options]
  --inputs N      the total number of inputs (default 1,000,000)
  --minutes M     starts no further input after M minutes
  --nightly       50,000,000
  --target NAME   only this target; several are separated by commas
  --start S       the first seed (default 1)
  --workers W     how many run in parallel (default: one for each core)
  --hang-ms M     the longest that one input may take (default 20,000)
  --list          lists the targets and their properties
one input:
  --target NAME --seed N --trace    prints it, and shrinks it if it fails`;

export interface Options {
  readonly inputs: number;
  /** Infinity: no time limit. */
  readonly minutes: number;
  readonly targets: readonly string[] | null;
  readonly start: number;
  readonly seed: number | null;
  readonly workers: number;
  readonly hangMs: number;
  readonly list: boolean;
}

const INPUTS = 1_000_000;
const NIGHTLY_INPUTS = 50_000_000;
const HANG_MS = 20_000;

/** Throws a TypeError that says what is wrong. */
export function readOptions(args: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      inputs: text,
      target: text,
      start: text,
      seed: text,
      workers: text,
      'hang-ms': text,
      minutes: text,
      nightly: flag,
      list: flag,
      trace: flag,
    },
  });
  const whole = (name: string, given: string | undefined): number | null => {
    if (given === undefined) return null;
    if (/^\d{1,15}$/.test(given)) return Number(given);
    throw new TypeError(`--${name} is ${JSON.stringify(given)}; a whole number is needed`);
  };
  return {
    inputs: whole('inputs', values.inputs) ?? (values.nightly === true ? NIGHTLY_INPUTS : INPUTS),
    minutes: whole('minutes', values.minutes) ?? Infinity,
    targets: values.target?.split(',') ?? null,
    start: whole('start', values.start) ?? 1,
    seed: whole('seed', values.seed),
    workers: Math.max(1, whole('workers', values.workers) ?? availableParallelism()),
    hangMs: whole('hang-ms', values['hang-ms']) ?? HANG_MS,
    list: values.list ?? false,
  };
}
