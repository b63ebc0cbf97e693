/**
 * A trial calls a student's function with one input, without a cluster. This file has its type,
 * and the parts that trials share.
 */
import type { Answer, Ask } from '../catalogue.js';

export interface Mistake {
  readonly args: readonly unknown[];
  readonly answer: Answer;
  /** The input and the harm, in sentences for a student. They do not state the right rule. */
  readonly explanation: string;
}

export type Trial = (ask: Ask) => Mistake | null;

export type Pair = readonly [number, number];

export const mustReturn =
  (expected: boolean, args: readonly unknown[], explanation: string): Trial =>
  (ask) => {
    const answer = ask([true, false], ...args);
    return answer === expected ? null : { args, answer, explanation };
  };

/** Both answers are safe, and make progress. The function must still return one of them. */
export const mayReturnEither =
  (args: readonly unknown[]): Trial =>
  (ask) => {
    ask([true, false], ...args);
    return null;
  };

/** Includes both ends. */
export const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

/**
 * Here a number gets another digit or bit. That breaks a comparison of texts, and two numbers that are packed into one.
 */
export const BOUNDARIES = [10, 100, 1_000, 2 ** 16, 1e6, 2 ** 31, 2 ** 32, 1e12];

/** Sorts by the largest number of each item, and then by the sum. So the first mistake is the easiest to understand. */
export function smallestFirst<Numbers extends readonly number[]>(
  items: readonly Numbers[],
): Numbers[] {
  return items
    .map((item) => ({ item, max: Math.max(...item), sum: item.reduce((a, b) => a + b) }))
    .sort((a, b) => a.max - b.max || a.sum - b.sum)
    .map(({ item }) => item);
}

/** Returns all pairs of 1 to `smallMax`, and then equal, close and distant pairs at each boundary. */
export function pairs(smallMax: number): Pair[] {
  const small = range(1, smallMax);
  const large = BOUNDARIES.filter((edge) => edge > smallMax).flatMap((edge): Pair[] => [
    [edge, edge],
    [edge - 1, edge],
    [edge, edge - 1],
    [1, edge + 1],
    [edge + 1, 1],
  ]);
  return smallestFirst([...small.flatMap((a) => small.map((b): Pair => [a, b])), ...large]);
}
