/** The measurements for each bug: how many attempts and how much time it takes to find it, and on which machine. */
import { readFileSync, writeFileSync } from 'node:fs';

export interface Median {
  /** The number of fresh hunts. Each ran until it found the bug, or its time was over. */
  readonly starts: number;
  readonly missed: number;
  readonly attempts: number;
  readonly attemptsMax: number;
  readonly seconds: number;
  readonly secondsMax: number;
}

export interface Medians {
  readonly machine: string;
  /** By the bug's name. */
  readonly bugs: Readonly<Record<string, Median>>;
}

const FILE = 'testing/mutants/medians.json';

export function readMedians(): Medians {
  return JSON.parse(readFileSync(FILE, 'utf8')) as Medians;
}

/** The measurements of other bugs stay. */
export function noteMedians(machine: string, bugs: Readonly<Record<string, Median>>): void {
  const all: Medians = { machine, bugs: { ...readMedians().bugs, ...bugs } };
  writeFileSync(FILE, `${JSON.stringify(all, null, 2)}\n`);
}

/** The lower median; 0 for an empty list. */
export function spread(values: readonly number[]): { median: number; most: number } {
  const sorted = [...values].sort((a, b) => a - b);
  return { median: sorted[Math.floor((sorted.length - 1) / 2)] ?? 0, most: sorted.at(-1) ?? 0 };
}

/** A bug with a longer median must be found only by its kept counter-example. Fresh seeds are still tried. */
const SECONDS_SWIFT = 2;
/**
 * If all attempts are equally likely to find the bug, one hunt in a million needs more than this factor times the
 * median.
 */
const MEDIANS = 20;

/** The number of attempts before a fresh hunt gives up, however slow the machine is; null: it need not find the bug. */
export function attemptsOwed(median: Median | undefined): number | null {
  if (median === undefined || median.missed > 0 || median.seconds > SECONDS_SWIFT) return null;
  return MEDIANS * median.attempts;
}
