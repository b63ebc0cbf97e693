/** Divides the inputs of a run into tasks: ranges of seeds that take about the same time. Each target gets its share. */
import type { Target } from '../target.js';
import type { Task } from './worker.js';

/** Interleave the targets by their shares, so that all start early and the last task is short. */
const ROUNDS_MIN = 20;
const ROUND_MAX = 40_000;

export function* tasksOf(
  targets: readonly Target[],
  chosen: readonly number[],
  inputs: number,
  start: number,
  goesOn: (target: number) => boolean,
): Generator<Task, undefined> {
  const weights = chosen.reduce((sum, place) => sum + (targets[place]?.weight ?? 0), 0);
  const sharesOf = (all: number): Map<number, number> =>
    new Map(
      chosen.map((place) => [
        place,
        Math.max(1, Math.ceil((all * (targets[place]?.weight ?? 0)) / weights)),
      ]),
    );
  const left = sharesOf(inputs);
  const counts = sharesOf(Math.min(ROUND_MAX, inputs / ROUNDS_MIN));
  const next = new Map(chosen.map((place) => [place, start]));
  while (left.size > 0) {
    for (const [target, rest] of left) {
      const count = Math.min(rest, counts.get(target) ?? 1);
      const first = next.get(target) ?? start;
      next.set(target, first + count);
      if (rest === count || !goesOn(target)) left.delete(target);
      else left.set(target, rest - count);
      if (goesOn(target)) yield { target, first, count };
    }
  }
  return undefined;
}
