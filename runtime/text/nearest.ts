/** Suggests a known name for a misspelt one. */

/** The maximum number of typing errors: one for every LETTERS_A_SLIP letters, and never more than SLIPS_MAX. */
const SLIPS_MAX = 3;
const LETTERS_A_SLIP = 4;

/** Returns the most similar name of `known`; null if none is similar enough. */
export function nearest(word: string, known: readonly string[]): string | null {
  const most = Math.min(SLIPS_MAX, Math.floor(word.length / LETTERS_A_SLIP));
  let found: string | null = null;
  let least = most + 1;
  for (const each of known) {
    // The difference in length is a lower bound for the distance. This skips very long words quickly.
    if (Math.abs(word.length - each.length) >= least) continue;
    const slips = slipsBetween(word, each);
    if (slips >= least) continue;
    least = slips;
    found = each;
  }
  return found;
}

/** The edit distance: letters to delete, insert, replace, or swap with their neighbour (Damerau, 1964). */
function slipsBetween(one: string, other: string): number {
  let before: number[] = [];
  let above = Array.from({ length: other.length + 1 }, (_, at) => at);
  for (let row = 1; row <= one.length; row += 1) {
    const here = [row];
    for (let at = 1; at <= other.length; at += 1) {
      const same = one[row - 1] === other[at - 1];
      const isSwapped = one[row - 1] === other[at - 2] && one[row - 2] === other[at - 1];
      here[at] = Math.min(
        (above[at] ?? 0) + 1,
        (here[at - 1] ?? 0) + 1,
        (above[at - 1] ?? 0) + (same ? 0 : 1),
        isSwapped ? (before[at - 2] ?? Infinity) + 1 : Infinity,
      );
    }
    before = above;
    above = here;
  }
  return above[other.length] ?? 0;
}
