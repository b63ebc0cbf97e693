/** Binary searches in ordered lists. */

/** The place of the first number above `value` in an ascending list, from place `first` on. */
export function placeAfter(ascending: readonly number[], value: number, first = 0): number {
  return firstPlace(first, ascending.length, (at) => (ascending[at] as number) > value);
}

/** The first place from `low` on for which `isPast` is true, or `end`. It must be true for all places after that. */
export function firstPlace(low: number, end: number, isPast: (at: number) => boolean): number {
  let [from, to] = [low, end];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (isPast(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
