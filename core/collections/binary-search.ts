/**
 * Binary search in sorted sequences. It takes a predicate on positions, so it also works for sequences that are not
 * arrays.
 */

/**
 * Returns the position of the first number above `value` in an ascending list, or the list's length if there is no such
 * number.
 */
export function upperBound(ascending: readonly number[], value: number): number {
  return binarySearch(0, ascending.length, (at) => (ascending[at] as number) > value);
}

/**
 * Returns the first position in [low, end) for which `isPast` is true, or `end`. `isPast` must also be true for all
 * later positions.
 */
export function binarySearch(low: number, end: number, isPast: (at: number) => boolean): number {
  let [from, to] = [low, end];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (isPast(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
