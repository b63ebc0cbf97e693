/** Suggests a known name for a misspelt one, for the "did you mean" hints of the settings and of the client library. */
import leven from 'leven';

/**
 * A word may have one typo for every four letters, and three at most. With more typos, a suggestion would be a wild
 * guess.
 */
const LETTERS_PER_TYPO = 4;
const TYPOS_MAX = 3;

/** Returns the name in `known` that is most similar to `word`, or null if none is similar enough. */
export function nearest(word: string, known: readonly string[]): string | null {
  let best: string | null = null;
  let fewestTypos = Math.min(TYPOS_MAX, Math.floor(word.length / LETTERS_PER_TYPO)) + 1;
  for (const name of known) {
    // The difference in length is a lower bound for the distance. This skips very long words quickly.
    if (Math.abs(word.length - name.length) >= fewestTypos) continue;
    const typos = countTypos(word, name);
    if (typos >= fewestTypos) continue;
    fewestTypos = typos;
    best = name;
  }
  return best;
}

/**
 * The Levenshtein distance, except that one swap of neighbouring letters (PROT for PORT) counts as one typo, not two.
 */
function countTypos(word: string, name: string): number {
  let typos = leven(word, name);
  for (let at = 1; at < word.length; at += 1) {
    const swapped =
      word.slice(0, at - 1) + word.charAt(at) + word.charAt(at - 1) + word.slice(at + 1);
    typos = Math.min(typos, 1 + leven(swapped, name));
  }
  return typos;
}
